package swap

import (
	"math/rand/v2"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// takenBack feeds a watch n responses, a few at each reading, and reports whether it fails.
// The old colour had base percent errors.
func takenBack(rnd *rand.Rand, n int, base int64, fails func(i int) bool) bool {
	v := &verifying{s: fleet.Service{Gate: fleet.Gate{Errors: 1}}, meters: map[string]*meter{"edge": {}},
		p: Params{From: fleet.Blue, To: fleet.Green, Before: map[string]counted{"edge": {}}}}
	view := &traffic.View{Blue: traffic.Side{Requests: 100, Errors: base}, Green: traffic.Side{Requests: 900, Errors: 800}} // an earlier release's
	for i := 0; ; {
		if v.failures("edge", view, time.Now(), i == n) != nil {
			return true
		}
		if i == n {
			return false
		}
		for end := min(n, i+rnd.IntN(40)); i < end; i++ {
			if view.Green.Requests++; fails(i) {
				view.Green.Errors++
			}
		}
	}
}

// Promise (gate): Where the watch can see errors, a release that fails 30 % of its pages is rolled back; one with a single error never is.
func TestWatchDecides(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		for _, n := range []int{100, 100 + rnd.IntN(2000)} {
			if !takenBack(rnd, n, 0, func(int) bool { return rnd.IntN(100) < 30 }) {
				t.Errorf("seed %d: 30 %% errors in %d responses stay live", seed, n)
			}
			for _, at := range []int{0, rnd.IntN(n), n - 1} {
				if takenBack(rnd, n, 0, func(i int) bool { return i == at }) {
					t.Errorf("seed %d: rolled back for one error, at %d of %d", seed, at, n)
				}
			}
			if takenBack(rnd, n, 10, func(i int) bool { return i%10 == 0 }) {
				t.Errorf("seed %d: rolled back with the old colour's rate, in %d responses", seed, n)
			}
		}
		if !takenBack(rnd, 4, 0, func(int) bool { return true }) {
			t.Errorf("seed %d: a quiet service that fails every request stays live", seed)
		}
	}
}

// A reload that resets the proxy's counters loses nothing that was counted before it, and
// the watch's own requests are not users'.
func TestMeter(t *testing.T) {
	t.Parallel()
	m := meter{probes: 4}
	for _, c := range []counted{{50, 5}, {60, 7}, {-1, -1}, {70, 7}, {0, 0}, {10, 1}} {
		m.read(c)
	}
	if got := m.users(); got != (counted{26, 3}) {
		t.Errorf("%+v", got)
	}
}
