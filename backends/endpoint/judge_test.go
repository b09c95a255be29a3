package endpoint

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	dns "golang.org/x/net/dns/dnsmessage"

	"ringside/backends/fleet"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// report returns a healthy endpoint on IPv6 and IPv4, as modified by change.
func report(change func(*Report)) *Report {
	r := &Report{Host: "app.test", Port: 443, At: noon}
	for _, at := range []string{"[2001:db8::1]:443", "192.0.2.1:443"} {
		a := &Address{At: netip.MustParseAddrPort(at), AltSvc: []uint16{443}}
		for i, p := range Protocols {
			a.Legs[i] = Leg{Protocol: p, Port: 443, Status: 200, TLS: "1.3", PostQuantum: true, Resumes: Yes, FirstByte: 30,
				Certificate: &Certificate{Names: []string{"app.test", "www.app.test"}, Issuer: "CN=A", NotBefore: noon.Add(-30 * day), NotAfter: noon.Add(60 * day)}}
		}
		a.Legs[h3].EarlyData, a.Legs[h3].Migrates = No, Yes
		r.Addresses = append(r.Addresses, a)
	}
	change(r)
	r.judge()
	return r
}

func same(*Report) {}

func one(i int, change func(*Leg)) func(*Report) {
	return func(r *Report) { change(&r.Addresses[0].Legs[i]) }
}

func silence(l *Leg) { *l = Leg{Protocol: l.Protocol, Port: l.Port, Failure: Silent, Why: "no answer"} }

func certificate(change func(*Certificate)) func(*Report) {
	return one(h1, func(l *Leg) { l.Certificate.SHA256 = "new"; change(l.Certificate) })
}

func status(n int) func(*Report) { return one(h1, func(l *Leg) { l.Status = n }) }

func TestCompare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		was, is  func(*Report)
		noReplay bool
		want     string // "!" marks differences that trigger a rollback after the switch
	}{
		{"same", same, same, false, ""},
		{"lost", same, one(h2, silence), false, "critical lost!"},
		{"gained", one(h2, silence), same, false, "note gained"},
		{"broken on both sides", one(h3, silence), one(h3, silence), false, ""},
		{"not measurable", same, one(h3, func(l *Leg) { l.unmeasured("no route") }), false, ""},
		{"stalled", same, func(r *Report) { one(h2, silence)(r); r.excuse() }, false, ""},
		{"no IPv6", same, func(r *Report) { r.Addresses = r.Addresses[1:] }, false, "critical family!"},
		{"lower TLS", same, one(h1, func(l *Leg) { l.TLS, l.PostQuantum = "1.2", false }), false, "critical tls!"},
		{"not post-quantum", same, one(h1, func(l *Leg) { l.PostQuantum = false }), false, "warning post-quantum"},
		{"another status", same, status(302), false, "critical status!"},
		{"repaired", status(503), same, false, "note status"},
		{"still broken", status(503), status(502), false, "warning status"},
		{"short certificate", same, certificate(func(c *Certificate) { c.NotAfter = noon.Add(day) }), false, "critical expiring"},
		{"fewer names", same, certificate(func(c *Certificate) { c.Names = c.Names[:1] }), false, "critical names"},
		{"wildcard", same, certificate(func(c *Certificate) { c.Names[1] = "*.app.test" }), false, ""},
		{"issuer", same, certificate(func(c *Certificate) { c.Issuer = "CN=B" }), false, "warning issuer"},
		{"0-RTT", same, one(h3, func(l *Leg) { l.EarlyData = Yes }), false, "warning 0-rtt"},
		{"0-RTT and no replay", same, one(h3, func(l *Leg) { l.EarlyData = Yes }), true, "critical 0-rtt"},
		{"migration", same, one(h3, func(l *Leg) { l.Migrates = No }), false, "warning feature"},
		{"Alt-Svc", same, func(r *Report) {
			r.Addresses[0].AltSvc, r.Addresses[0].Others = []uint16{8443}, []Leg{{Protocol: HTTP3, Port: 8443, Failure: Refused}}
		}, false, "critical alt-svc"},
		{"slower", same, func(r *Report) {
			for _, l := range r.Legs() {
				l.FirstByte = 90
			}
		}, false, "warning slower"},
		{"slower than an error page", func(r *Report) {
			for _, l := range r.Legs() {
				l.Status, l.FirstByte = 502, 1
			}
		}, same, false, "note status"},
	} {
		var got []string
		for _, d := range Compare(report(c.was), report(c.is), c.noReplay) {
			got = append(got, fmt.Sprint(d.Level, " ", d.Kind, map[bool]string{true: "!"}[d.Lost]))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNotMeasurableIsNeverBroken(t *testing.T) {
	t.Parallel()
	r := report(func(r *Report) {
		for i := range Protocols {
			r.Addresses[0].Legs[i].unmeasured("this machine has no IPv6 route to it")
		}
	})
	if why := finds("note: not measurable from here on IPv6: this machine has no IPv6 route to it")(r); why != "" || r.Blind() {
		t.Error(why)
	}
	ip := netip.MustParseAddr
	for _, c := range []struct{ from, to, want string }{
		{"2001:db8::2", "2001:db8::1", ""},
		{"fd00::2", "fd00::1", ""},
		{"fe80::2", "2001:db8::1", "no IPv6 address"},
		{"fd00::2", "2001:db8::1", "only a private IPv6 address"},
		{"192.0.0.4", "192.0.2.1", "through 464XLAT"},
	} {
		way := routeBetween(ip(c.from), ip(c.to))
		if got := way.none + way.doubt(&Address{Translated: way.translation}); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v: %q", c, got)
		}
	}
}

func TestNAT64IsNotIPv6(t *testing.T) {
	t.Parallel()
	ip := netip.MustParseAddr
	invented := []netip.Addr{ip("2001:db8:64::192.0.0.170")}
	for address, want := range map[string]string{"64:ff9b::192.0.2.1": "NAT64", "2001:db8:64::192.0.2.1": "NAT64", "2001:db8::192.0.2.1": "", "192.0.2.1": ""} {
		if got := translation(ip(address), invented); got != want {
			t.Errorf("%s: %q", address, got)
		}
	}
	r := report(func(r *Report) { r.Addresses[0].Translated = "NAT64" })
	if why := finds("note: IPv6 is not offered: it answers only through this network's NAT64")(r); why != "" {
		t.Error(why)
	}
}

func TestShortLivedCertificatesAreHealthy(t *testing.T) {
	t.Parallel()
	c := Certificate{NotBefore: noon.Add(-7 * time.Hour), NotAfter: noon.Add(5 * time.Hour)}
	if c.urgency(noon) != Note || c.urgency(c.NotAfter.Add(-time.Minute)) != Critical {
		t.Error("a 12-hour certificate is judged like a long one")
	}
}

func TestTargets(t *testing.T) {
	t.Parallel()
	f := &fleet.Fleet{File: "/etc/ringside/ringside.yaml", Services: []fleet.Service{
		{Name: "web", Gate: fleet.Gate{Path: "/healthz"}, Traffic: []fleet.Traffic{{Name: "a", URL: "https://10.0.0.1:8443", Host: "web.example"}, {Name: "b", URL: "http://10.0.0.2"}}},
		{Name: "api", Traffic: []fleet.Traffic{{URL: "https://10.0.0.1"}}},
	}}
	fleet.Endpoints.Set(f, fleet.Endpoint{Name: "public", URL: "https://api.example/", Service: "api", CA: "ca.pem"})
	known := Of(f)
	for text, want := range map[string]string{
		"public":                    "public https://api.example/ [] /etc/ringside/ca.pem",
		"web/a":                     "web/a https://web.example/healthz []10.0.0.1:8443",
		"public@[2001:db8::1]:8443": "public@[2001:db8::1]:8443 https://api.example/ [[2001:db8::1]:8443] /etc/ringside/ca.pem",
		"x.example/@me":             "x.example/@me https://x.example/@me []",
		"https://me:pw@x.example":   "the URL of x.example must not contain a login",
		"ftp://x.example":           "an endpoint needs a URL that starts with https:// or http:// and a host name",
	} {
		x, err := Parse(text, known)
		got := strings.TrimSpace(fmt.Sprintf("%s %s %v%s %s", x.Name, x.URL, x.Addresses, x.Via, x.CA))
		if err != nil {
			got = err.Error()
		}
		if got != want || len(known) != 2 {
			t.Errorf("%s: %s (%d known)", text, got, len(known))
		}
	}
}

func TestAltSvc(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		`h3=":443"; ma=60,h3=":443"`: "[443]", `h3-29=":1", h2=":2", h3="App.test:8443"`: "[8443]", `h3="cdn.test:443"`: "[]", "clear": "[]", `h3=":99999"`: "[]",
	} {
		if got := fmt.Sprint(altPorts(header, "app.test")); got != want {
			t.Errorf("%s: %s", header, got)
		}
	}
}

func FuzzPromises(f *testing.F) {
	f.Add([]byte("\x02h3\x02h2"), uint16(1))
	f.Add([]byte("\xff\x1b[2J"), uint16(1))
	f.Add([]byte(`h3=":443"<title>`), uint16(6))
	f.Fuzz(func(t *testing.T, b []byte, key uint16) {
		h := &dns.HTTPSResource{SVCBResource: dns.SVCBResource{Priority: 1, Target: dns.MustNewName("."), Params: []dns.SVCParam{{Key: dns.SVCParamKey(key), Value: b}}}}
		text := recordOf(&dns.Message{Answers: []dns.Resource{{Body: h}}}, "app.test.", 443).String() + pageOf(200, "", b).says
		if strings.ContainsAny(text, "\x1b\n") || len(altPorts(string(b), "app.test")) > 3 {
			t.Errorf("%q", text)
		}
	})
}
