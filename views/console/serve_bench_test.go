//go:build linux

package console_test

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"ringside/actions/store/team/teamtest"
	"ringside/backends/lab/amtest"
	"ringside/views/console/ptytest"
)

// polls is a time in which every BMC is polled a few times.
const polls = time.Minute

func BenchmarkLargeFleet(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		measure := func(b *testing.B, s *ptytest.Session) {
			for b.Loop() {
				cpu := s.CPU()
				time.Sleep(polls)
				b.ReportMetric(100*(s.CPU()-cpu).Seconds()/polls.Seconds(), "%cpu")
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(s.PeakMemory())/1e6, "peak-MB")
		}
		b.Run(fmt.Sprintf("console/%d hosts", n), func(b *testing.B) { measure(b, showHosts(b, n)) })
		b.Run(fmt.Sprintf("serve/%d hosts", n), func(b *testing.B) {
			l, file := poweredHosts(b, n, "")
			s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file, "serve", "--listen", amtest.Address(b))
			for _, h := range l.Fleet().Hosts {
				for end := time.Now().Add(5 * time.Minute); l.BMC(h.Name).Counters().Commands["Get Chassis Status"] == 0; time.Sleep(time.Second) {
					if time.Now().After(end) {
						b.Fatalf("%s was not read: %s", h.Name, s.Screen())
					}
				}
			}
			measure(b, s)
		})
	}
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
	start("serve", "--listen", amtest.Address(b)).See("serving")
	time.Sleep(polls / 2) // its logins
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
