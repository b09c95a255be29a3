package crashloop

import (
	"testing"
	"time"
)

func TestFailuresCountBackToACleanExit(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		restarts int
		latest   []Exit
		want     int
	}{
		"a worker":          {900, []Exit{{0, true}, {20 * s, false}}, 0},
		"it begins to fail": {900, []Exit{{0, false}, {20 * s, true}, {40 * s, true}}, 2},
		"no journal":        {5, nil, 5},
		"started by hand":   {1, []Exit{{0, true}, {s, true}, {9 * s, true}}, 1},
		"it ends at once":   {2, []Exit{{0, false}, {s / 4, false}, {s / 2, false}}, 2},
	} {
		if got := CountFailures(c.restarts, c.latest); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
