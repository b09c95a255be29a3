package waves

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/backends/traffic"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

func TestWhatUsersNoticed(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.Local)
	type reading struct {
		requests, errors int64 // -1 if the proxy is silent
		below, atMost    int
	}
	for want, c := range map[string]struct {
		began    time.Duration
		readings []reading
	}{
		"0 failed requests · 0 partitions below quorum|30 requests":                     {0, []reading{{100, 7, 0, 0}, {130, 7, 0, 0}}},
		"0 failed requests · 0 partitions below quorum|5 requests since 12:00":          {time.Hour, []reading{{0, 0, 0, 0}, {5, 0, 0, 0}}},
		"✗ 2 failed requests · ✗ 9 partitions fell below quorum|20 requests":            {0, []reading{{0, 0, 0, 0}, {10, 2, 9, 9}, {20, 2, 0, 0}}},
		"? user errors not fully checked · 0 partitions below quorum|4 requests":        {0, []reading{{100, 0, 0, 0}, {4, 0, 0, 0}}},
		"? user errors not fully checked · ? up to 3 partitions below quorum|1 request": {0, []reading{{0, 0, 0, 0}, {-1, -1, 0, 3}, {1, 0, 0, 0}}},
	} {
		var m meter
		for _, r := range c.readings {
			var proxy deployed.ProxyState
			if r.requests >= 0 {
				proxy.View = &traffic.View{Blue: traffic.Side{Requests: r.requests, Errors: r.errors}}
			}
			figures := swift.Figures{AtLeast: ring.Counts{BelowQuorum: r.below}, AtMost: ring.Counts{BelowQuorum: r.atMost}}
			m.take(actions.RunRecord{Created: noon.Add(-c.began)}, &screen.Snapshot{
				Now: noon, Services: []deployed.Service{{Proxies: []deployed.ProxyState{proxy}}},
				Clusters: []*swift.Overview{{Rings: &swift.Rings{}, Policies: []*swift.PolicyView{{Figures: figures}}}},
			})
		}
		left, right := m.line(kit.NewTheme(true, false))
		if got := kittest.Plain(left) + "|" + right; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
