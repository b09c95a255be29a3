package install

import (
	"path/filepath"
	"testing"
	"time"

	"ringside/backends/fleet"
)

// The logs in testdata were written by Debian 12's Kea 2.2, Caddy 2.6, nginx 1.22 and
// Apache 2.4. One machine leased the only address, then fetched its kernel, got a 404 and
// fetched its answer file. kea-short.log uses the log pattern from Debian's own
// configuration.
func TestRealLogs(t *testing.T) {
	t.Parallel()
	for _, logs := range [][2]string{{"caddy", "kea"}, {"kea", "nginx"}, {"kea-short", "apache"}} {
		p := newProfile(&fleet.Fleet{}, fleet.Profile{Logs: []string{filepath.Join("testdata", logs[0]+".log"), filepath.Join("testdata", logs[1]+".log")}}, "")
		evidence := NewEvidence(p, Machines{mac: "h1", "52:54:00:77:00:02": "h2"}, nil)
		events, err := evidence.Of("h1", time.Time{})
		r := &Record{Stage: DHCP}
		if p.Advance(r, events); err != nil || len(events) != 5 || r.Stage != Installed || r.Address != "10.77.0.101" {
			t.Errorf("%s: at %s after %s (%v)", logs, r.Stage, events, err)
		}
		for _, e := range events {
			if e.At.Year() != 2026 && (logs[0] != "kea-short" || e.Kind == Fetched) {
				t.Errorf("%s: %s at %s", logs, e, e.At)
			}
		}
		events, _ = evidence.Of("h2", time.Time{})
		if _, cause := p.Explain(&Record{Stage: DHCP}, events, nil); cause != "the DHCP server received its request, but offered no address: no address available" {
			t.Errorf("%s: %s", logs, cause)
		}
	}
}
