package swap

import (
	"math/rand/v2"
	"testing"

	"ringside/actions/services/gate"
)

// Promise (gate): A flood of 404s fails a canary and a watch; a site whose ordinary traffic has many does not.
func TestShareOfSuccess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		was, is, baseline int // percent of 404s in both colours; requests to the old one
		fails             bool
	}{{0, 100, 10, true}, {0, 100, 0, true}, {0, 70, 100, true}, {40, 100, 100, true}, {0, 3, 100, false}, {60, 60, 10, false}, {60, 60, 0, false}, {90, 90, 100, false}, {100, 100, 20, false}} {
		for seed := range uint64(100) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			ask := func(a *gate.Requests, percent int) {
				if rnd.IntN(100) < percent {
					a.Refused++
				} else {
					a.Good++
				}
			}

			for _, margin := range []int{canaryMargin, watchMargin} {
				var old, now gate.Requests
				for range c.baseline {
					ask(&old, c.was)
				}
				failed := false
				for i := 0; i < 200 && !failed; i++ {
					ask(&now, c.is)
					_, failed = fallsShort(now, old, margin)
				}
				if failed != c.fails {
					t.Errorf("%+v, seed %d, margin %d: failed is %v: %s", c, seed, margin, failed, describeRequests(now, old))
				}
			}
		}
	}
}
