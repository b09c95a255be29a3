package swap

import (
	"math/rand/v2"
	"testing"
	"time"

	"ringside/backends/traffic"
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
			ask := func(a *asked, percent int) {
				if rnd.IntN(100) < percent {
					a.Refused++
				} else {
					a.Good++
				}
			}

			for _, margin := range []int{canaryMargin, watchMargin} {
				var old, now asked
				for range c.baseline {
					ask(&old, c.was)
				}
				failed := false
				for i := 0; i < 200 && !failed; i++ {
					ask(&now, c.is)
					_, failed = now.fallsShort(old, margin)
				}
				if failed != c.fails {
					t.Errorf("%+v, seed %d, margin %d: failed is %v: %s", c, seed, margin, failed, now.comparedWith(old))
				}
			}
		}
	}
}

func TestWaitingRequests(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		waiting []int64 // each second
		usual   int
		want    int64
	}{
		"pages hang":              {[]int64{7, 17, 27, 37, 47}, 0, 20},
		"a burst":                 {[]int64{0, 0, 0, 90, 60}, 0, 0},
		"long polls follow users": {[]int64{0, 30, 55, 52, 54}, 50, 0},
	} {
		var m successMeter
		for second, n := range c.waiting {
			m.read(traffic.Side{Waiting: n}, time.Unix(int64(second), 0))
		}
		if got := m.total(c.usual).Unanswered; got != c.want {
			t.Errorf("%s: %d unanswered, want %d", name, got, c.want)
		}
	}
}
