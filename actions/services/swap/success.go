package swap

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// asked holds a proxy's counters of all requests to one colour, or their change.
type asked struct {
	Good       int64 `json:"good"`
	Refused    int64 `json:"refused"` // 4xx
	Errors     int64 `json:"errors"`
	Unanswered int64 `json:"unanswered"`
}

func askedOf(s traffic.Side) asked {
	return asked{s.Requests - s.Refused - s.Errors, s.Refused, s.Errors, s.Abandoned}
}

func (a asked) plus(b asked) asked {
	return asked{a.Good + b.Good, a.Refused + b.Refused, a.Errors + b.Errors, a.Unanswered + b.Unanswered}
}

// since returns the change since an earlier reading. ok is false if the counters were reset.
func (a asked) since(before asked) (change asked, ok bool) {
	change = asked{a.Good - before.Good, a.Refused - before.Refused, a.Errors - before.Errors, a.Unanswered - before.Unanswered}
	if min(change.Good, change.Refused, change.Errors, change.Unanswered) < 0 {
		return asked{}, false
	}
	return change, true
}

func (a asked) all() int64 { return a.Good + a.Refused + a.Errors + a.Unanswered }

// success returns the share of requests that succeeded, from 0 to 1.
func (a asked) success() float64 { return float64(a.Good) / float64(max(1, a.all())) }

// By how many percentage points the share of successful requests may fall. A canary compares the same
// moments. A watch compares with earlier ones, and a crawler may have arrived since.
const (
	canaryMargin = 10
	watchMargin  = 25
)

const (
	fewestFailures = 10   // that can count against a release
	fewestBaseline = 3    // requests to the old colour that say anything about it
	hopeless       = 0.05 // a share of successes that fails without any baseline
)

// fallsShort compares the share of successful requests with the old colour's. seems is set if it is
// lower by more than margin, and proven if chance does not explain that.
func (a asked) fallsShort(old asked, margin int) (seems, proven bool) {
	if a.Refused+a.Unanswered < fewestFailures { // 5xx have a stricter limit of their own
		return false, false
	}
	if old.all() < fewestBaseline {
		proven = old.Good == old.all() && a.all() >= enough && a.success() <= hopeless
		return proven, proven
	}

	seems = old.success()-a.success() > float64(margin)/100
	return seems, a.all() >= enough && a.failures().ExceedsSampleBy(old.failures(), float64(margin))
}

// failures counts every request that did not succeed as an error.
func (a asked) failures() sitecheck.Counts {
	return sitecheck.Counts{Responses: a.all(), Errors: a.all() - a.Good}
}

// comparedWith describes the requests to both colours.
func (a asked) comparedWith(old asked) string {
	return fmt.Sprintf("%d of %s succeeded (%d got 4xx, %d got 5xx, %d no response); in the old colour, %d of %d did",
		a.Good, human.Count(a.all(), "request"), a.Refused, a.Errors, a.Unanswered, old.Good, old.all())
}

// hangsAfter is how long requests must have been waiting to count as unanswered.
const hangsAfter = 2 * time.Second

// successMeter adds up the requests to one colour through one proxy.
type successMeter struct {
	sum     asked
	last    *traffic.Side
	waiting []backlog // of the last hangsAfter, and one reading before
}

// backlog is how many more requests were waiting than at the first reading.
type backlog struct {
	at       time.Time
	requests int64
}

func (m *successMeter) read(now traffic.Side, at time.Time) {
	if now.Requests < 0 {
		return
	}

	next := backlog{at: at}
	if m.last != nil {
		if change, ok := askedOf(now).since(askedOf(*m.last)); ok {
			m.sum = m.sum.plus(change)
			next.requests = m.waiting[len(m.waiting)-1].requests + now.Waiting - m.last.Waiting
		}
	}

	m.last, m.waiting = &now, append(m.waiting, next)
	for len(m.waiting) > 1 && at.Sub(m.waiting[1].at) >= hangsAfter {
		m.waiting = m.waiting[1:]
	}
}

// total returns the requests so far. usual is how many the old colour had open: long polls and slow
// pages move with the users, so twice as many may wait.
func (m *successMeter) total(usual int) asked {
	sum := m.sum
	if len(m.waiting) > 0 {
		least := slices.MinFunc(m.waiting, func(a, b backlog) int { return cmp.Compare(a.requests, b.requests) })
		sum.Unanswered += max(0, least.requests-2*int64(max(0, usual)))
	}
	return sum
}
