package endpoint

import (
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/lab/ports"
	"ringside/backends/lab/web"
)

// site describes how app.test is served at one address. The zero value is healthy.
type site struct {
	down, noUDP, silentUDP, noHTTP2, tls12 bool
	name, nameOnUDP                        string // name in the certificate; default app.test
	left                                   time.Duration
	altPort                                int // offset from the real port; -1 for no header
	page, pageOnUDP                        func() string
	status                                 int
	length                                 string // Content-Length header, regardless of the actual body
}

// rig serves app.test on IPv4 and IPv6, along with its DNS records.
type rig struct {
	four, six site
	alpn      []string // default h3, h2
	hint      string
	oldECH    bool
	canonical string
}

func says(text string) func() string { return func() string { return text } }

// echKey returns a server's ECH key and the config list to publish for it.
func echKey(id byte) (tls.EncryptedClientHelloKey, []byte) {
	key, _ := ecdh.X25519().GenerateKey(rand.Reader)
	b := append([]byte{id, 0, 0x20, 0, 32}, key.PublicKey().Bytes()...)
	b = append(append(b, 0, 4, 0, 1, 0, 1, 0, 8), "app.test\x00\x00"...)
	config := append(binary.BigEndian.AppendUint16([]byte{0xfe, 0x0d}, uint16(len(b))), b...)
	return tls.EncryptedClientHelloKey{Config: config, PrivateKey: key.Bytes(), SendAsRetry: true}, append(binary.BigEndian.AppendUint16(nil, uint16(len(config))), config...)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stage returns a reserved port, a CA and the CA's file. It skips the test if IPv6 is
// unavailable.
func stage(t testing.TB) (port int, ca *web.Authority, file string) {
	ln, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6 loopback address")
	}
	ln.Close()
	var reserved ports.Set
	t.Cleanup(reserved.Close)
	port, err = reserved.Free()
	check(t, err)
	ca, file = web.NewAuthority(), filepath.Join(t.TempDir(), "ca.pem")
	check(t, os.WriteFile(file, ca.PEM, 0o600))
	return port, ca, file
}

var four, six = netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()

// start returns the target and its servers' ECH keys.
func (g rig) start(t testing.TB) (Target, []byte) {
	port, ca, file := stage(t)
	var servers web.Servers
	t.Cleanup(servers.Close)
	key, keys := echKey(1)
	for ip, s := range map[netip.Addr]site{four: g.four, six: g.six} {
		at := netip.AddrPortFrom(ip, uint16(port))
		conf := func(name string) *tls.Config {
			c := ca.Issue(cmp.Or(s.left, 60*day), cmp.Or(name, s.name, "app.test"))
			if c.EncryptedClientHelloKeys = []tls.EncryptedClientHelloKey{key}; s.tls12 {
				c.MaxVersion, c.EncryptedClientHelloKeys = tls.VersionTLS12, nil
			}
			if s.noHTTP2 {
				c.NextProtos = []string{"http/1.1"}
			}
			return c
		}
		h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if s.altPort >= 0 {
				w.Header().Set("Alt-Svc", fmt.Sprintf(`h3=":%d"; ma=60`, port+s.altPort))
			}
			if s.length != "" {
				w.Header().Set("Content-Length", s.length)
			}
			w.WriteHeader(cmp.Or(s.status, 200))
			switch {
			case r.ProtoMajor == 3 && s.pageOnUDP != nil:
				fmt.Fprint(w, s.pageOnUDP())
			case s.page != nil:
				fmt.Fprint(w, s.page())
			default:
				fmt.Fprint(w, "hello over ", r.Proto, " at ", time.Now().UnixNano())
			}
		})
		if s.down {
			continue
		}
		check(t, servers.TCP(at, conf(""), h))
		if s.silentUDP {
			c, err := net.ListenPacket("udp", at.String())
			check(t, err)
			t.Cleanup(func() { c.Close() })
		} else if !s.noUDP {
			check(t, servers.QUIC(at, conf(s.nameOnUDP), h))
		}
	}
	records := web.Records{Addresses: []netip.Addr{four, six}, ALPN: g.alpn, Hint: netip.MustParseAddr(cmp.Or(g.hint, "127.0.0.1")), ECH: keys, Canonical: g.canonical}
	if g.alpn == nil {
		records.ALPN = []string{"h3", "h2"}
	}
	if g.oldECH {
		_, records.ECH = echKey(2)
	} else if g.four.tls12 || g.four.name != "" {
		records.ECH = nil
	}
	nameserver, err := servers.DNS(map[string]web.Records{"app.test": records})
	check(t, err)
	return Target{Endpoint: fleet.Endpoint{Name: "app", URL: fmt.Sprintf("https://app.test:%d/", port), Nameserver: nameserver, CA: file}}, keys
}

func both(s site) rig { return rig{four: s, six: s} }

// settled probes repeatedly until the wrong function returns "". It raises the time limit
// on each attempt, since any leg can time out on a busy machine.
func settled(t *testing.T, target Target, wrong func(*Report) string) *Report {
	t.Helper()
	target.Limit = 500 * time.Millisecond
	for end := time.Now().Add(time.Minute); ; target.Limit = min(2*target.Limit, 10*time.Second) {
		r, err := Probe(t.Context(), target)
		why := fmt.Sprint(err)
		if err == nil {
			why = wrong(r)
		}
		if why == "" {
			return r
		} else if time.Now().After(end) {
			t.Fatal(why)
		}
		time.Sleep(target.Limit / 10)
	}
}

func finds(want string) func(*Report) string {
	return func(r *Report) string {
		var got []string
		for _, f := range r.Findings {
			got = append(got, strings.ReplaceAll(fmt.Sprintf("%s: %s", f.Level, f.Text), fmt.Sprint(r.Port+1), "N"))
		}
		if strings.Join(got, "; ") != want {
			return fmt.Sprintf("want %q, got %+v", want, r.Findings)
		}
		return ""
	}
}

func TestEachFaultIsNamedOnce(t *testing.T) {
	t.Parallel()
	var n atomic.Int64
	changing := func() string { return "server " + string(rune('a'+n.Add(1)%26)) }
	for _, c := range []struct {
		name      string
		rig       rig
		want, fix string
	}{
		{"healthy", rig{}, "", ""},
		{"every page differs", both(site{page: changing}), "", ""},
		{"not found", both(site{status: 404}), "note: returns status 404", "path"},
		{"cut off", rig{four: site{length: "5000", noUDP: true}}, "critical: connections fail on IPv4", "log"},
		{"no HTTP/3, none promised", rig{four: site{noUDP: true, altPort: -1}, six: site{noUDP: true, altPort: -1}, alpn: []string{"h2"}}, "note: HTTP/3 is not offered", "turn on HTTP/3"},
		{"no listener on IPv6", rig{six: site{down: true}}, "critical: no answer on IPv6", "remove the AAAA record"},
		{"dead IPv4", rig{four: site{down: true}}, "critical: no answer on IPv4", "remove its A record"},
		{"down", both(site{down: true}), "critical: no answer", "fix the server"},
		{"UDP closed", both(site{noUDP: true}), "warning: HTTP/3 fails", "stop announcing"},
		{"UDP dropped", rig{four: site{silentUDP: true}}, "warning: HTTP/3 fails on IPv4", "firewall"},
		{"stale ECH key", rig{oldECH: true}, "warning: the ECH key in DNS is rejected", "publish ech=KEYS"},
		{"stale hint", rig{hint: "192.0.2.1"}, "warning: the HTTPS record has a hint for an address that is not in DNS", "ipv4hint"},
		{"promise behind a CNAME", rig{alpn: []string{"h2"}, canonical: "edge.test"}, "warning: HTTP/3 works, but the HTTPS record omits it", "publish alpn=h3,h2"},
		{"Alt-Svc port", both(site{altPort: 1}), "warning: Alt-Svc sends browsers to dead port N", "HTTP/3 works on port"},
		{"unannounced", rig{alpn: []string{"h2"}}, "warning: HTTP/3 works, but the HTTPS record omits it", "publish alpn=h3,h2"},
		{"12 hours", both(site{left: 12*time.Hour + 20*time.Minute}), "critical: certificate expires in 12 hours", "renew"},
		{"10 days", both(site{left: 10*day + time.Hour}), "warning: certificate expires in 10 days", "renew"},
		{"expired", both(site{left: -time.Hour}), "critical: certificate has expired", "renew"},
		{"wrong name", rig{four: site{name: "other.test"}}, "critical: certificate for the wrong name on IPv4", "for app.test"},
		{"wrong name on UDP", both(site{nameOnUDP: "other.test"}), "warning: HTTP/3 fails", "a different certificate"},
		{"TLS 1.2", rig{four: site{tls12: true, noUDP: true, altPort: -1}, six: site{tls12: true, noUDP: true, altPort: -1}, alpn: []string{"h2"}}, "warning: only TLS 1.2; note: HTTP/3 is not offered", "TLS 1.3"},
		{"no HTTP/2", both(site{noHTTP2: true}), "warning: HTTP/2 is off", "remove h2"},
		{"a different site", both(site{page: says("<title>App</title>"), pageOnUDP: says("<title>Shop\x1b[2J</title>")}), "critical: HTTP/3 serves another site", "same server"},
		{"503", rig{six: site{status: 503}}, "critical: returns status 503 on IPv6", "service"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			target, keys := c.rig.start(t)
			fix := strings.Replace(c.fix, "KEYS", base64.StdEncoding.EncodeToString(keys), 1)
			r := settled(t, target, func(r *Report) string {
				if why := finds(c.want)(r); why != "" || fix == "" || strings.Contains(r.Findings[0].Fix, fix) {
					return why
				}
				return fmt.Sprintf("the fix is %q, want %q", r.Findings[0].Fix, fix)
			})
			if text := fmt.Sprint(r.Findings); strings.Contains(text, "\x1b") {
				t.Errorf("raw text from the server: %q", text)
			}
		})
	}
}

func TestFactsOfLegs(t *testing.T) {
	t.Parallel()
	target, _ := rig{}.start(t)
	settled(t, target, func(r *Report) string {
		got := ""
		for a, l := range r.Legs() {
			if a.At.Addr() == six && l.Certificate != nil {
				got += fmt.Sprintln(l.Protocol, l.Status, l.TLS, l.KeyExchange, l.PostQuantum, l.Certificate.Names, l.RoundTrips, l.Resumes, l.EarlyData, l.Migrates, a.ECH)
			}
		}
		if got != "HTTP/1.1 200 1.3 X25519MLKEM768 true [app.test] 3 yes   yes\nHTTP/2 200 1.3 X25519MLKEM768 true [app.test] 3 yes   yes\nHTTP/3 200 1.3 X25519MLKEM768 true [app.test] 2 yes yes yes yes\n" {
			return got
		}
		return ""
	})
}

func TestUntrustedAndUnknownNames(t *testing.T) {
	t.Parallel()
	target, _ := rig{}.start(t)
	_, _, target.CA = stage(t)
	settled(t, target, finds("critical: certificate is not trusted"))
	target.URL = "https://nobody.test/"
	settled(t, target, finds("critical: the name has no address in DNS"))
}

func TestAProbeThatIsCutShortIsNoResult(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	target := Target{Endpoint: fleet.Endpoint{URL: "https://app.test/", Addresses: []string{"192.0.2.1"}}}
	target.Dial = func(context.Context) (net.Conn, error) { cancel(); return nil, context.Canceled }
	if r, err := Probe(ctx, target); err == nil {
		t.Errorf("%+v", r)
	}
}

// mute returns an endpoint whose packets are dropped.
func mute(url string, addresses ...string) Target {
	return Target{Endpoint: fleet.Endpoint{URL: url, Addresses: addresses}, Dial: func(ctx context.Context) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }}
}

func TestTheWaitForATurnIsNotATimeOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		targets := slices.Repeat([]Target{mute("https://app.test/", "192.0.2.1")}, atOnce*int(readLimit/usualLimit+1))
		var g safe.Group
		var unread atomic.Int64
		for _, s := range Sources(targets) {
			g.Go("probe an endpoint", func() {
				if s.read(t.Context(), newMonitor(s.target)).Err != nil {
					unread.Add(1)
				}
			})
		}
		if g.Wait(); unread.Load() > 0 {
			t.Errorf("%d of %d endpoints were not probed", unread.Load(), len(targets))
		}
	})
}

func TestNamesInAReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, err := Probe(t.Context(), mute("https://bücher.test:8443/?token=hunter2hunter2", "192.0.2.1:81", "192.0.2.1:82", "192.0.2.2"))
		check(t, err)
		if got := fmt.Sprint(r.Host, r.Addresses); got != "xn--bcher-kva.test[IPv4 192.0.2.1:81 IPv4 192.0.2.1:82 IPv4 192.0.2.2]" || strings.Contains(r.URL, "hunter2") {
			t.Error(got, r.URL)
		}
	})
}

// A recipe that omitted IPv6 would advertise HTTP/3 on an address where nothing is
// listening.
func TestRecipesCoverEachFamily(t *testing.T) {
	t.Parallel()
	r := report(same)
	for _, want := range []bool{true, false} {
		if got := fmt.Sprint(r.recipes(forHTTP3)); strings.Contains(got, "quic6@:443") != want || strings.Contains(got, "[::]:443 quic") != want {
			t.Errorf("%v: %s", r.Addresses, got)
		}
		r.Addresses = r.Addresses[1:]
	}
}

// BenchmarkProbe includes the work of the servers, which run in the same process.
func BenchmarkProbe(b *testing.B) {
	target, _ := rig{}.start(b)
	for b.Loop() {
		_, err := Probe(b.Context(), target)
		check(b, err)
	}
}
