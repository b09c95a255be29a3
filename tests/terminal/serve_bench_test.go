//go:build linux

package terminal

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions/store/team/teamtest"
	"ringside/backends/lab"
	"ringside/backends/lab/amtest"
	"ringside/views/console/ptytest"
)

// polls is a time in which every BMC is polled a few times.
const polls = time.Minute

// BenchmarkLargeFleet runs from the start until the parts of every host have been read once. With
// 10,000 hosts, that takes 17 minutes.
func BenchmarkLargeFleet(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		b.Run(fmt.Sprintf("console/%d hosts", n), func(b *testing.B) {
			l, file := poweredHosts(b, n, "")
			s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file)
			seeHosts(s, n)
			measureUntilPartsAreRead(b, l, s)
		})
		b.Run(fmt.Sprintf("serve/%d hosts", n), func(b *testing.B) {
			l, file := poweredHosts(b, n, "")
			s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file, "serve", "--listen", amtest.Address(b))
			measureUntilPartsAreRead(b, l, s)
		})
	}
}

func awaitFirstReadingOfParts(b *testing.B, l *lab.Lab, s *ptytest.Session) {
	const patience = 5 * time.Minute // for one host

	for _, h := range l.Fleet().Hosts {
		end := time.Now().Add(patience)
		for l.BMC(h.Name).Counters().Commands["Get Sensor Reading"] == 0 {
			if time.Now().After(end) {
				b.Fatalf("the parts of %s were not read: %s", h.Name, s.Screen())
			}
			time.Sleep(time.Second)
		}
	}
	time.Sleep(polls / 2) // the last readings end, and reach the screen
}

func measureUntilPartsAreRead(b *testing.B, l *lab.Lab, s *ptytest.Session) {
	for b.Loop() {
		awaitFirstReadingOfParts(b, l, s)
	}

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(time.Since(s.Start).Seconds(), "s")
	b.ReportMetric(100*s.CPU().Seconds()/time.Since(s.Start).Seconds(), "%cpu")
	b.ReportMetric(float64(s.PeakMemory())/1e6, "peak-MB")
}

// BenchmarkHealthyEndpoints measures the CPU of a console that watches sites over HTTPS.
func BenchmarkHealthyEndpoints(b *testing.B) {
	for _, n := range []int{1, 50} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var requests atomic.Int64
			config, dir := "environment: production\nendpoints:\n", b.TempDir()
			var site *httptest.Server
			for i := range n {
				site = httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
				site.EnableHTTP2 = true
				site.StartTLS()
				b.Cleanup(site.Close)
				config += fmt.Sprintf("  - {name: site%d, url: %q}\n", i, site.URL)
			}

			trusted := filepath.Join(dir, "sites.pem") // they all have the same certificate
			if err := os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw}), 0o600); err != nil {
				b.Fatal(err)
			}
			s := ptytest.Open(b, ptytest.Options{Env: append(state(b), "SSL_CERT_FILE="+trusted)}, binary(b), "--config", write(b, dir, config))
			s.See("Attention")
			time.Sleep(5 * time.Second) // the first probes

			for b.Loop() {
				cpu, before, began := s.CPU(), requests.Load(), time.Now()
				time.Sleep(polls)
				if requests.Load()-before < int64(n) {
					b.Fatalf("some sites were not probed: %s", s.Screen())
				}
				b.ReportMetric(100*(s.CPU()-cpu).Seconds()/time.Since(began).Seconds(), "%cpu")
				b.ReportMetric(float64(requests.Load()-before), "requests")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkSiteFailure times how long Home and the pager take to report a production site that answers
// 502. The site fails soon after a probe, which is the worst moment. Alertmanager adds no group_wait.
func BenchmarkSiteFailure(b *testing.B) {
	var isBroken atomic.Bool
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if isBroken.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer site.Close()

	pages := make(chan time.Time, 100)
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if text, _ := io.ReadAll(r.Body); bytes.Contains(text, []byte("502")) {
			pages <- time.Now()
		}
	}))
	defer pager.Close()

	const config = "environment: production\nendpoints: [{name: shop, url: %q}]\nalertmanagers: [{name: lab, url: %q}]\n"
	file := write(b, b.TempDir(), fmt.Sprintf(config, site.URL, amtest.StartNotifying(b, pager.URL).URL))
	console := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file)
	ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file, "serve", "--listen", amtest.Address(b)).See("serving")
	console.See("Attention")
	time.Sleep(3 * time.Second) // the first probes

	for b.Loop() {
		failed := time.Now()
		isBroken.Store(true)

		shown := console.Until("the failure", 5*time.Minute, func(screen string) bool { return strings.Contains(screen, "502") })
		b.ReportMetric(shown.Sub(failed).Seconds(), "s-to-home")
		select {
		case paged := <-pages:
			b.ReportMetric(paged.Sub(failed).Seconds(), "s-to-page")
		case <-time.After(5 * time.Minute):
			b.Fatal("nobody was paged")
		}
	}
	b.ReportMetric(0, "ns/op")
}

// The BMCs count their datagrams under serve alone, and then from before the first of 20 consoles starts.
func BenchmarkTwentyConsoles(b *testing.B) {
	const hosts = 240
	db := teamtest.New(b)
	db.Member("mika", true)
	u, _ := url.Parse(db.URL("mika", db.Direct))
	password, _ := u.User.Password()
	u.User = url.User("mika")
	l, file := poweredHosts(b, hosts, fmt.Sprintf("team: {database: %q}\n", u))
	start := func(args ...string) *ptytest.Session {
		return ptytest.Open(b, ptytest.Options{Env: append(state(b), "PGPASSWORD="+password)}, append([]string{binary(b), "--config", file}, args...)...)
	}
	rate := func(during func()) float64 {
		n, began := 0, time.Now()
		for _, h := range l.Fleet().Hosts {
			n -= l.BMC(h.Name).Counters().Datagrams
		}
		during()
		time.Sleep(polls)
		for _, h := range l.Fleet().Hosts {
			n += l.BMC(h.Name).Counters().Datagrams
		}
		return float64(n) / time.Since(began).Seconds()
	}
	awaitFirstReadingOfParts(b, l, start("serve", "--listen", amtest.Address(b)))
	for b.Loop() {
		b.ReportMetric(rate(func() {}), "alone-datagrams/s")
		b.ReportMetric(rate(func() {
			for range 20 {
				seeHosts(start(), hosts)
			}
		}), "with-20-datagrams/s")
	}
	b.ReportMetric(0, "ns/op")
}
