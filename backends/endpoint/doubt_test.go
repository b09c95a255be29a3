package endpoint

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/web"
)

// chained serves app.test over TCP, with an RSA key and an intermediate that has the given time left.
func chained(t *testing.T, left time.Duration, change func(*tls.Config)) Target {
	port, _, file := stage(t)
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	var chain [][]byte
	var parent *x509.Certificate
	for _, c := range []*x509.Certificate{
		{Subject: pkix.Name{CommonName: "root"}, NotAfter: time.Now().Add(900 * day), IsCA: true},
		{Subject: pkix.Name{CommonName: "middle"}, NotAfter: time.Now().Add(left), IsCA: true},
		{DNSNames: []string{"app.test"}, NotAfter: time.Now().Add(80 * day)},
	} {
		c.NotBefore, c.BasicConstraintsValid = time.Now().Add(-300*day), true
		var public any = &caKey.PublicKey
		if !c.IsCA {
			public = &key.PublicKey
		} else if parent == nil {
			parent = c
		}
		der, err := x509.CreateCertificate(rand.Reader, c, parent, public, caKey)
		check(t, err)
		chain, parent = append([][]byte{der}, chain...), c
	}
	check(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[2]}), 0o600))
	conf := &tls.Config{Certificates: []tls.Certificate{{Certificate: chain[:2], PrivateKey: key}}, NextProtos: []string{"h2", "http/1.1"}}
	change(conf)
	var servers web.Servers
	t.Cleanup(servers.Close)
	check(t, servers.TCP(netip.AddrPortFrom(four, uint16(port)), conf, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	return Target{Endpoint: fleet.Endpoint{Name: "app", URL: fmt.Sprintf("https://app.test:%d/", port), Addresses: []string{four.String()}, CA: file}}
}

func TestChainsAndHandshakes(t *testing.T) {
	t.Parallel()
	const noH3, unseen = "note: HTTP/3 is not offered", "note: not measurable from here: the server requires a client certificate"
	plain, mutual := func(*tls.Config) {}, func(c *tls.Config) { c.ClientAuth = tls.RequireAnyClientCert }
	for name, c := range map[string]struct {
		left   time.Duration
		change func(*tls.Config)
		want   string
	}{
		"long chain":                  {500 * day, plain, noH3},
		"chain ends tomorrow":         {day + 10*time.Minute, plain, "critical: certificate chain expires in 24 hours; " + noH3},
		"chain has ended":             {-day, plain, "critical: certificate chain has expired"},
		"client certificate":          {500 * day, mutual, unseen},
		"the same, and expiring":      {10*day + time.Hour, mutual, "warning: certificate chain expires in 10 days; " + unseen},
		"the same with TLS 1.2":       {500 * day, func(c *tls.Config) { mutual(c); c.MaxVersion = tls.VersionTLS12 }, unseen},
		"optional client certificate": {500 * day, func(c *tls.Config) { c.ClientAuth = tls.RequestClientCert }, noH3},
		"RSA key exchange": {500 * day, func(c *tls.Config) {
			c.MaxVersion, c.CipherSuites, c.NextProtos = tls.VersionTLS12, []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256}, []string{"http/1.1"}
		}, "warning: only TLS 1.2; note: HTTP/2 is not offered; " + noH3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := settled(t, chained(t, c.left, c.change), finds(c.want)); r.Blind() != (c.want == unseen) {
				t.Errorf("blind: %t", r.Blind())
			}
		})
	}
}

// oneAddress returns the verdict on an address whose legs all ended like l.
func oneAddress(proxied bool, l Leg) *Report {
	a := &Address{At: netip.MustParseAddrPort("203.0.113.10:443")}
	for i, p := range Protocols {
		a.Legs[i], a.Legs[i].Protocol = l, p
	}
	r := &Report{Port: 443, Addresses: []*Address{a}, proxied: proxied, pinned: true}
	r.doubt()
	r.judge()
	return r
}

func TestOnlyAProxyLeadsOut(t *testing.T) {
	t.Parallel()
	nameless := &Report{proxied: true}
	nameless.judge()
	silent := oneAddress(true, Leg{Failure: Silent})
	for _, r := range []*Report{nameless, silent, oneAddress(true, Leg{Failure: Refused})} {
		if !r.Blind() || !strings.Contains(r.Findings[0].Text, "HTTPS_PROXY") {
			t.Errorf("%+v", r.Findings)
		}
	}
	for _, r := range []*Report{oneAddress(false, Leg{Failure: Silent}), oneAddress(true, Leg{Failure: Silent, Connect: 1})} {
		if r.Level() != Critical {
			t.Errorf("this was measured: %+v", r.Findings)
		}
	}
	if d := Compare(oneAddress(true, Leg{Status: 200, Connect: 1}), silent, false); len(d) == 0 || !d[0].Lost {
		t.Errorf("a leg that worked from here is lost: %+v", d)
	}
}

func TestTimeLimits(t *testing.T) {
	t.Parallel()
	const usual, slow = "https://app.test/", 30 * time.Second
	for _, c := range []struct {
		timeout, flag, caller time.Duration
		want                  string
	}{
		{0, 0, time.Hour, "3s 10s false"},
		{slow, 0, time.Hour, "30s 30s false"},
		{slow, time.Second, time.Hour, "1s 1s false"},
		{slow, 0, 10 * time.Second, "9s 9s true"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, err := newProber(Target{Endpoint: fleet.Endpoint{URL: usual, Timeout: c.timeout}, Limit: c.flag})
			check(t, err)
			ctx, stop := context.WithTimeout(t.Context(), c.caller)
			defer stop()
			var l Leg
			request, opening, cancel := p.deadlines(ctx, &l)
			defer cancel()
			left := func(ctx context.Context) time.Duration { end, _ := ctx.Deadline(); return time.Until(end) }
			if got := fmt.Sprint(left(opening), left(request), l.hurried); got != c.want {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
	if r := oneAddress(false, Leg{Failure: Silent, Handshake: 1, hurried: true}); r.Level() != Warning || r.Findings[0].Kind != "slow" {
		t.Errorf("%+v", r.Findings)
	}
}

func TestWithdrawnAltSvc(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]int{`h3=":443", clear`: 0, `h3=":443"; ma=0`: 0, `h3=":443"; persist=1; ma="0"`: 0, `h3=":443"; ma=0, h3=":8443"; ma=60`: 1, `h3=":443"; ma=010`: 1} {
		if got := altPorts(header, "app.test"); len(got) != want {
			t.Errorf("%s: %v", header, got)
		}
	}
}

func TestHintsAreComparedWithDNSNotWithTheHostsFile(t *testing.T) {
	t.Parallel()
	target, _ := rig{}.start(t)
	target.Limit = 2 * time.Minute
	p, err := newProber(target)
	check(t, err)
	for hint, stale := range map[string]bool{"127.0.0.1": false, "192.0.2.1": true} {
		r := &Report{Record: &Record{Hints: []netip.Addr{netip.MustParseAddr(hint)}}, Addresses: []*Address{{At: netip.MustParseAddrPort("127.0.0.9:443")}}}
		p.lookUpHints(t.Context(), r)
		if got := fmt.Sprint(r.aboutDNS()); strings.Contains(got, "stale-hint") != stale {
			t.Errorf("%s: %s", hint, got)
		}
	}
}
