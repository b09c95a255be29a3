package gate

import (
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Baseline is how a site's requests ended under the release that users have left.
type Baseline struct {
	Lately Requests // between the plan and the switch; Undecided is how many more were waiting at the end
	Open   int64    // requests and streams, at the time of the plan
	Ever   int64    // see CountWaiting
}

func (a Baseline) Plus(b Baseline) Baseline {
	return Baseline{a.Lately.Plus(b.Lately), a.Open + b.Open, a.Ever + b.Ever}
}

// CountWaiting returns how many requests wait for either colour. Behind Traefik, that includes every stream that a
// user has ever interrupted, so it shows whether the site has had streams.
func CountWaiting(v *traffic.View) int64 {
	return max(0, v.Side(fleet.Blue).Waiting) + max(0, v.Side(fleet.Green).Waiting)
}

// explains reports whether the site's streams, long polls and impatient users account for the requests without an answer.
func (a Baseline) explains(now Requests) bool {
	const everFactor, openFactor, latelyFactor = 4, 2, 3
	if now.Undecided >= manyRequests && now.Undecided > everFactor*a.Ever {
		return false
	}

	// One is added, so that a short baseline explains much.
	before, after := a.Lately.ifHanging(), now.ifHanging()
	expected := after.All() * (before.Unanswered + 1) / (before.All() + 1)
	return after.Unanswered <= openFactor*a.Open+latelyFactor*expected
}
