package sitecheck

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestWhichResponsesAreWorse(t *testing.T) {
	selfSigned := &Certificate{Current: true, Named: true}
	for _, c := range []struct {
		was, is Response
		want    string
	}{
		{Response{Status: 200, Digest: "a"}, Response{Status: 200, Digest: "b"}, ""},
		{Response{Status: 200}, Response{Status: 301}, ""},
		{Response{Status: 200, Forwarded: true}, Response{Status: 301, loopsDespiteHeader: true}, "redirects in a loop"},
		{Response{Status: 200}, Response{Status: 429}, ""},
		{Response{Status: 404}, Response{Status: 200}, ""},
		{Response{Status: 401}, Response{Status: 200, Redirected: true}, ""},
		{Response{Status: 200}, Response{Status: 404}, "answers 404"},
		{Response{Status: 404}, Response{Status: 502}, "answers 502"},
		{Response{Status: 401}, Response{Status: 200}, "no longer asks for a password"},
		{Response{Status: 200, Certificate: selfSigned}, Response{Status: 200, Certificate: selfSigned}, ""},
		{Response{Status: 200, Certificate: selfSigned}, Response{Status: 200, Certificate: &Certificate{Current: true}}, "has a certificate for another name"},
	} {
		if got := Compare(c.was, c.is, Unchanged); got != c.want {
			t.Errorf("%v after %v: got %q, want %q", c.is, c.was, got, c.want)
		}
	}
}

func TestRedirectsStayOnTheMachine(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		redirects := map[string]string{"loop.test": "/", "away.test": "https://elsewhere.test/", "www.test": "https://dead.test/"}
		if to := redirects[r.Host]; to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		} else if r.Host != "example.com" {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer server.Close()

	machine := Machine{Sites: []Site{{Name: "dead.test", Port: 443, TLS: true}}}
	machine.Dial = func(context.Context, Site) (net.Conn, error) { return net.Dial("tcp", server.Listener.Addr().String()) }
	for name, want := range map[string]string{
		"example.com": "answers 200 &{true true false}",
		"loop.test":   "redirects in a loop &{true false false}",
		"away.test":   "answers 302 &{true false false}",
		"www.test":    "answers 502 &{true false false}",
	} {
		answer := machine.Visit(t.Context(), Site{Name: name, Port: 443, TLS: true}, "/")
		if got := fmt.Sprint(answer, answer.Certificate); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// A stall of 200 ms lets one connect through, so this asks only that most go unseen. With an
// ordinary connect, none would.
func TestADaemonDoesNotSeeAQuietConnect(t *testing.T) {
	if !CanConnectQuietly {
		t.Skip("needs Linux")
	}
	daemon, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()

	const connects = 50
	port := daemon.Addr().(*net.TCPAddr).Port
	for range connects {
		if err := ConnectQuietly(t.Context(), "127.0.0.1", port); err != nil {
			t.Fatal(err)
		}
	}
	last, err := DialOutside(t.Context(), "127.0.0.1", port)
	if err != nil {
		t.Fatal(err)
	}
	defer last.Close()

	for seen := 0; seen < connects/2; seen++ {
		conn, err := daemon.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if conn.Close(); conn.RemoteAddr().String() == last.LocalAddr().String() {
			return
		}
	}
	t.Errorf("the daemon saw at least %d of %d connects", connects/2, connects)
}

func TestASiteBehindABalancerIsReached(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Forwarded-Proto") != "https" || r.Host == "strict.test" {
			http.Redirect(w, r, "https://"+r.Host, http.StatusMovedPermanently)
		} else {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer server.Close()

	machine := Machine{Dial: func(context.Context, Site) (net.Conn, error) { return net.Dial("tcp", server.Listener.Addr().String()) }}
	for name, want := range map[string]int{"shop.test": 502, "strict.test": 301} {
		if got := machine.Visit(t.Context(), Site{Name: name, Port: 80}, "/"); got.Status != want {
			t.Errorf("%s %v, want %d", name, got, want)
		}
	}

	machine.IsBalancer = true
	got := machine.Visit(t.Context(), Site{Name: "shop.test", Port: 80}, "/")
	for was, want := range map[bool]string{false: "now redirects to HTTPS, which this host does not serve", true: ""} {
		if move := DescribeMove(Response{Status: 200, Forwarded: was}, got); move != want {
			t.Errorf("on a balancer that redirected before (%v): got %q, want %q", was, move, want)
		}
	}
}
