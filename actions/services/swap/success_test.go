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

func TestAWatchFailsIfUsersGetNoAnswer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		now, old gate.Requests
		allowed  float64
		fails    bool
	}{
		"without a baseline":        {now: gate.Requests{Unanswered: 87}, allowed: 1, fails: true},
		"on a quiet site":           {now: gate.Requests{Unanswered: 14}, old: gate.Requests{Good: 25}, allowed: 1, fails: true},
		"beside long polls":         {now: gate.Requests{Good: 24, Unanswered: 21}, allowed: 1, fails: true},
		"two open a stream":         {now: gate.Requests{Unanswered: 2}, allowed: 1},
		"some users give up":        {now: gate.Requests{Good: 200, Unanswered: 20}, allowed: 1},
		"as many gave up before":    {now: gate.Requests{Good: 60, Unanswered: 40}, old: gate.Requests{Good: 7, Unanswered: 3}, allowed: 1},
		"gate.errors allows it all": {now: gate.Requests{Unanswered: 87}, allowed: 100},
	} {
		if got := hangsForUsers(c.now, c.old, c.allowed); got != c.fails {
			t.Errorf("%s: fails is %t, want %t", name, got, c.fails)
		}
	}
}

func TestASteadyShareOfErrorsMayVary(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		base  float64
		now   counted
		fails bool
	}{
		"by chance":         {10, counted{60, 9}, false},
		"beyond chance":     {10, counted{1000, 150}, true},
		"more than doubled": {10, counted{20, 5}, true},
		"there were none":   {0, counted{100, 3}, true},
	} {
		v := verifying{base: c.base}
		v.s.Gate.Errors = 1
		if got := c.now.exceeds(v.allowed(), !v.mayErrByChance(c.now)); got != c.fails {
			t.Errorf("%s: fails is %t, want %t", name, got, c.fails)
		}
	}
}
