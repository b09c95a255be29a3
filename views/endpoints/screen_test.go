package endpoints_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/endpoints"
	"ringside/views/screen"
	"ringside/views/screen/screentest"
)

type robot struct{ screentest.Robot[*robot] }

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func address(at string, h3 endpoint.State) *endpoint.Address {
	a := &endpoint.Address{At: netip.MustParseAddrPort(at)}
	for i, p := range endpoint.Protocols {
		a.Legs[i] = endpoint.Leg{Protocol: p, Port: 443, State: endpoint.Works, Status: 200, TLS: "1.3", Cipher: "TLS_AES_128_GCM_SHA256", KeyExchange: "X25519MLKEM768", PostQuantum: true,
			Resumes: endpoint.Yes, RoundTrips: 3, Connect: 4, Handshake: 9, FirstByte: 14,
			Certificate: &endpoint.Certificate{Names: []string{"*.example"}, Issuer: "CN=R11", NotAfter: now.Add(61 * 24 * time.Hour)}}
	}
	if h3 != endpoint.Works {
		a.Legs[2] = endpoint.Leg{Protocol: endpoint.HTTP3, Port: 443, State: h3, Failure: endpoint.Refused, Why: "UDP port 443 is closed"}
	}
	return a
}

// world returns four endpoints: one healthy, one with a warning, one that can no longer be
// probed, and one that has not been probed yet.
func world() ([]endpoint.Target, screen.Snapshot) {
	f, store := &fleet.Fleet{}, watch.NewStore()
	var list []fleet.Endpoint
	for _, name := range []string{"search", "web", "docs", "new"} {
		list = append(list, fleet.Endpoint{Name: name + ".example", URL: "https://" + name + ".example/", Service: name})
	}
	fleet.Endpoints.Set(f, list...)
	put := func(name string, r endpoint.Report) {
		r.At = now.Add(-2 * time.Minute)
		store.Put(fleet.Reading{Source: "endpoint/" + name + ".example", At: r.At, Facts: &r})
	}
	six := address("[2001:db8::10]:443", endpoint.Fails)
	put("search", endpoint.Report{Addresses: []*endpoint.Address{address("203.0.113.20:443", endpoint.NotOffered)}, Findings: []endpoint.Finding{{Text: "HTTP/3 is not offered"}}})
	put("web", endpoint.Report{Addresses: []*endpoint.Address{six, address("203.0.113.10:443", endpoint.Works)}, Findings: []endpoint.Finding{{
		Kind: "h3-fails", Level: endpoint.Warning, At: []netip.AddrPort{six.At}, Text: "HTTP/3 fails on IPv6", Users: "browsers try HTTP/3 first and lose time before falling back",
		Promised: "DNS and the Alt-Svc header both announce HTTP/3 on port 443", Answered: "UDP port 443 is closed", Fix: "listen for HTTP/3 on IPv6 too",
		Recipes: []endpoint.Recipe{{Server: "HAProxy", Lines: []string{"bind quic6@:443 ssl crt CERT alpn h3"}}}}}})
	put("docs", endpoint.Report{Addresses: []*endpoint.Address{address("203.0.113.30:443", endpoint.Works)}})
	store.Put(fleet.Reading{Source: "endpoint/docs.example", At: now, Err: errors.New("cannot look up docs.example")})
	return endpoint.Of(f), screen.Snapshot{Fleet: f, State: store.State(), Now: now}
}

func start(t *testing.T, w, h int) *robot {
	targets, snap := world()
	r := &robot{}
	r.Start(t, r, endpoints.New(targets), func() screen.Snapshot { return snap }, w, h)
	return r
}

func TestPage(t *testing.T) {
	t.Parallel()
	for _, size := range [][2]int{{80, 20}, {140, 36}} {
		t.Run(fmt.Sprint(size[0]), func(t *testing.T) {
			r := start(t, size[0], size[1])
			r.Looks("grid").ASCII()
			r.Press("enter").Looks("details")
		})
	}
	for _, size := range [][2]int{{1, 1}, {20, 3}, {20, 6}, {140, 2}} {
		r := start(t, size[0], size[1])
		r.Frame()
		r.Press("enter").Frame()
	}
	start(t, 80, 20).Press("down").Miss("to fix").Press("down").See("cannot look up docs.example")
	start(t, 80, 20).Press("/").Text("search").Press("enter").See("HTTP/3 is not offered").Miss("web.example").Press("esc").See("web.example")
	if c, _ := start(t, 80, 20).Press("c").Last().(screen.Copy); !strings.Contains(c.Text, "bind quic6@:443") {
		t.Errorf("copied %q", c.Text)
	}
}

func TestNewAddress(t *testing.T) {
	t.Parallel()
	start(t, 80, 20).Press("ctrl+n").Text("ftp://x").Press("enter").See("needs a URL")
	start(t, 80, 20).Press("ctrl+n").Text("127.0.0.1:9").Press("enter").Await("its result", "127.0.0.1:9, IPv4 127.0.0.1")
}

func TestProblems(t *testing.T) {
	t.Parallel()
	targets, snap := world()
	var got []string
	for _, p := range endpointrules.Problems(snap.Fleet, targets, snap.State) {
		got = append(got, string(p.ID)+": "+p.Text)
	}
	if want := "endpoint/web.example/h3-fails: HTTP/3 fails on IPv6, endpoint/docs.example/unread: cannot be probed"; strings.Join(got, ", ") != want {
		t.Error(got)
	}
}
