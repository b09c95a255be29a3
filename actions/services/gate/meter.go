package gate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Requests holds a proxy's counters of all requests to one colour, or their change. Plans store it.
type Requests struct {
	Good       int64 `json:"good"`
	Refused    int64 `json:"refused"` // 4xx
	Errors     int64 `json:"errors"`
	Unanswered int64 `json:"unanswered"`

	Undecided int64 `json:"-"` // further requests, which may be streams or pages that hang
}

// RequestsOf returns the counters since the proxy has started.
func RequestsOf(s traffic.Side) Requests {
	return Requests{s.Requests - s.Refused - s.Errors, s.Refused, s.Errors, s.Abandoned, 0}
}

func (a Requests) Plus(b Requests) Requests {
	return Requests{a.Good + b.Good, a.Refused + b.Refused, a.Errors + b.Errors, a.Unanswered + b.Unanswered, a.Undecided + b.Undecided}
}

// Since returns the change since an earlier reading. ok is false if the counters were reset.
func (a Requests) Since(before Requests) (change Requests, ok bool) {
	change = Requests{a.Good - before.Good, a.Refused - before.Refused, a.Errors - before.Errors, a.Unanswered - before.Unanswered, 0}
	if min(change.Good, change.Refused, change.Errors, change.Unanswered) < 0 {
		return Requests{}, false
	}
	return change, true
}

func (a Requests) All() int64 { return a.Good + a.Refused + a.Errors + a.Unanswered }

// Decide takes the undecided requests for unanswered if next to no user has got an answer. Pages open
// streams, so those alone are no healthy site.
func (a Requests) Decide() Requests {
	const waitingPerAnswer = 20
	if a.Undecided > waitingPerAnswer*(a.Good+a.Refused) {
		return a.ifHanging()
	}
	return a
}

// ifHanging takes all undecided requests for unanswered.
func (a Requests) ifHanging() Requests {
	a.Unanswered += a.Undecided
	a.Undecided = 0
	return a
}

// Lost counts a request without an answer as an error.
func (a Requests) Lost() sitecheck.Counts {
	return sitecheck.Counts{Responses: a.All(), Errors: a.Errors + a.Unanswered}
}

// hangsAfter is how long requests must have been waiting to count as unanswered.
const hangsAfter = 2 * time.Second

// Meter adds up the requests to one colour through one proxy, across resets of its counters.
type Meter struct {
	// MayBeLongPolls leaves waiting requests undecided, also where the proxy tells them from streams.
	MayBeLongPolls bool

	sum       Requests
	last      *traffic.Side
	inherited int64     // requests that were open at the first reading
	waiting   []backlog // of the last hangsAfter, and one reading before
	history   []int64   // the backlog of every reading
}

// backlog is how many more requests were waiting than at the first reading.
type backlog struct {
	at       time.Time
	requests int64
}

// Read takes a reading.
func (m *Meter) Read(now traffic.Side, at time.Time) {
	if now.Requests < 0 {
		return
	}

	next := backlog{at: at}
	if m.last == nil {
		m.inherited = int64(max(0, now.Open))
	} else if change, ok := RequestsOf(now).Since(RequestsOf(*m.last)); ok {
		m.sum = m.sum.Plus(change)
		next.requests = m.waiting[len(m.waiting)-1].requests + now.Waiting - m.last.Waiting
	}

	m.last = &now
	m.history = append(m.history, next.requests)
	m.waiting = append(m.waiting, next)
	for len(m.waiting) > 1 && at.Sub(m.waiting[1].at) >= hangsAfter {
		m.waiting = m.waiting[1:]
	}
}

// IsPilingUp reports whether the waiting requests have kept growing in the later half of the readings. Those for a
// page that hangs do, while long polls stop at one for each user.
func (m *Meter) IsPilingUp() bool {
	if len(m.history) == 0 {
		return false
	}
	halfway, now := m.history[(len(m.history)-1)/2], m.history[len(m.history)-1]
	return now-halfway > max(strayErrors, now/4)
}

// includeWaitingSince follows the first reading. It includes the requests that have begun to wait since an earlier one.
func (m *Meter) includeWaitingSince(earlier traffic.Side) {
	if m.last == nil || earlier.Requests < 0 {
		return
	}
	own := max(0, min(m.inherited, m.last.Waiting-earlier.Waiting))
	m.inherited -= own
	m.waiting[0].requests = own
}

// Total returns the requests so far. usual is how many the site has open while it works: streams, long polls and
// slow pages move with the users, and their number varies. If it is negative, waiting requests do not count.
func (m *Meter) Total(usual int) Requests {
	if len(m.waiting) == 0 {
		return m.sum
	}
	least := slices.MinFunc(m.waiting, func(a, b backlog) int { return cmp.Compare(a.requests, b.requests) })
	variation := 2 * math.Sqrt(float64(max(0, usual))) // of users who come and go at random
	return m.sumWith(least.requests, usual, int64(variation))
}

// atWorst is Total if the requests that have only just begun to wait should hang too, and none is chance.
func (m *Meter) atWorst(usual int) Requests {
	if len(m.waiting) == 0 {
		return m.sum
	}
	return m.sumWith(m.waiting[len(m.waiting)-1].requests, usual, 0)
}

func (m *Meter) sumWith(backlog int64, usual int, variation int64) Requests {
	sum := m.sum
	if backlog > 0 && usual >= 0 {
		yetToMove := max(0, int64(usual)-m.inherited)
		unusual := max(0, backlog-yetToMove-variation)
		if m.last.StreamsWait || m.MayBeLongPolls {
			sum.Undecided = unusual
		} else {
			sum.Unanswered += unusual
		}
	}

	// Requests from before the first reading may have hung in another release, and only end now.
	ended := min(m.inherited, max(0, -backlog))
	abandoned := min(ended, sum.Unanswered)
	sum.Unanswered -= abandoned
	sum.Errors -= min(ended-abandoned, sum.Errors)
	return sum
}

// Open holds how many requests a site has open while it works, by proxy. Plans store it.
type Open map[string]int

// ListOpen is for the live colour of a site that works. One that is down has lost its streams, which return at once.
func ListOpen(proxies []deployed.ProxyState, live fleet.Colour) Open {
	open := Open{}
	for _, x := range proxies {
		if x.View != nil && x.View.Side(live).Open >= 0 {
			open[x.Name] = x.View.Side(live).Open
		}
	}
	return open
}

// At returns a negative number if that is unknown.
func (o Open) At(proxy string) int {
	if n, isKnown := o[proxy]; isKnown {
		return n
	}
	return -1
}
