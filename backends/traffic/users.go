package traffic

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Usage counts what users have got from the colours that serve them now, without this process's own requests.
type Usage struct {
	sitecheck.Counts
	Since time.Time // the first reading with these colours; zero if the proxy has counted nothing
	At    time.Time // the last reading that had counts

	IsBrief bool // a command has read it, and will not look again
}

// EnoughErrors is how many server errors say something about a site.
const EnoughErrors = 20

// usageMeter derives a Usage from the counters of consecutive polls.
type usageMeter struct {
	mu      sync.Mutex
	usage   Usage
	serving []fleet.Colour
	counted sitecheck.Counts // by the proxy, at the last reading
	own     ownFilter
}

// next takes a reading. own has the responses that this process has got, if the proxy counts those.
func (m *usageMeter) next(at time.Time, v *View, own sitecheck.Counts) Usage {
	m.mu.Lock()
	defer m.mu.Unlock()

	serving := listServing(v)
	counted, isCounted := sumCounts(v, serving)
	if !isCounted || !at.After(m.usage.At) {
		return m.usage
	}

	added := counted.Minus(m.counted)
	wasReset := added.Responses < 0 || added.Errors < 0
	switch {
	case !slices.Equal(serving, m.serving):
		m.usage = Usage{Since: at}
		m.own = ownFilter{total: own}
	case !wasReset && at.Sub(m.usage.At) < time.Minute: // after a longer gap, their time is unknown
		m.usage.Counts = m.usage.Plus(m.own.subtract(added, own))
	}

	m.usage.At = at
	m.serving = serving
	m.counted = counted
	m.own.total = own
	return m.usage
}

// ownFilter takes this process's responses out of a proxy's counts.
type ownFilter struct {
	total sitecheck.Counts // this process's, at the last reading
	owed  sitecheck.Counts // those that the proxy had not counted yet
}

// subtract returns the users' part of what the proxy has added since the last reading. It carries own
// responses over to one more reading. Any that are still missing then did not pass this proxy.
func (f *ownFilter) subtract(added, total sitecheck.Counts) sitecheck.Counts {
	own := total.Minus(f.total)
	rest := atLeastZero(added.Minus(f.owed))
	f.total = total
	f.owed = atLeastZero(own.Minus(rest))
	return atLeastZero(rest.Minus(own))
}

func atLeastZero(c sitecheck.Counts) sitecheck.Counts {
	return sitecheck.Counts{Responses: max(0, c.Responses), Errors: max(0, c.Errors)}
}

// listServing returns the live colour first.
func listServing(v *View) []fleet.Colour {
	live := v.served()
	switch {
	case live == "":
		return nil
	case v.Splits():
		return []fleet.Colour{live, live.Other()}
	}
	return []fleet.Colour{live}
}

func sumCounts(v *View, colours []fleet.Colour) (sum sitecheck.Counts, isCounted bool) {
	for _, c := range colours {
		side := v.Side(c)
		if side.Requests < 0 {
			return sum, false
		}
		sum = sum.Plus(sitecheck.Counts{Responses: side.Requests, Errors: side.Errors})
	}
	return sum, colours != nil
}

// CountOwn returns those of this process's responses that are in the proxy's counters.
func (p *Proxy) CountOwn() sitecheck.Counts {
	if !p.CountsProbes() {
		return sitecheck.Counts{}
	}
	return p.ownRequests.Counts()
}

// How long a command reads a proxy whose users get errors.
const (
	shortestLook = 2 * time.Second
	longestLook  = 10 * time.Second
	lookPause    = 500 * time.Millisecond
	lookPatience = 3 * time.Second // for the next error
)

// ErrorSource is a Source whose single reading goes on while users get errors, until it can tell their share.
type ErrorSource struct{ Source }

// Read implements watch.Source. On a healthy site, it takes no longer than Source.Read.
func (s ErrorSource) Read(ctx context.Context, report func(fleet.Reading)) {
	var seen Usage
	var lastError time.Time
	note := func(r fleet.Reading) {
		if facts, isRead := r.Facts.(*Facts); isRead {
			if facts.Users.Errors > seen.Errors {
				lastError = r.At
			}
			facts.Users.IsBrief = true
			seen = facts.Users
		}
		report(r)
	}

	s.Source.Read(ctx, note)
	for ctx.Value(glanceKey{}) == nil && s.isInDoubt(seen, lastError) && retry.Sleep(ctx, lookPause) == nil {
		if r := s.Proxy.Read(ctx); r.Err == nil { // a failure may only be the end of ctx
			note(r)
		}
	}
}

type glanceKey struct{}

// WithGlance makes an ErrorSource read only once, for a command that learns of errors from a watcher's record.
func WithGlance(ctx context.Context) context.Context {
	return context.WithValue(ctx, glanceKey{}, true)
}

func (s ErrorSource) isInDoubt(seen Usage, lastError time.Time) bool {
	isFailing := s.errorLimit.IsReachedBy(seen.ErrorPercent()) && time.Since(lastError) < lookPatience
	hasSeenEnough := seen.Errors >= EnoughErrors && seen.At.Sub(seen.Since) >= shortestLook
	return isFailing && !hasSeenEnough && time.Since(seen.Since) < longestLook
}
