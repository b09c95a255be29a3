package gate

import (
	"context"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// How long the responses of a release's users are counted.
const (
	countPace    = 300 * time.Millisecond
	quietLimit   = 2 * time.Second  // if none has failed; see AwaitsUsers
	failingLimit = 3 * time.Second  // if some have
	fewLimit     = 10 * time.Second // if they are too few to tell how many
	enoughUsers  = 5
)

// countUsers returns the responses that a release's users get within a moment. It counts for longer if some are errors.
func (t Serving) countUsers(ctx context.Context, r Release) (users sitecheck.Counts, abandoned int64) {
	first := livestate.ReadProxies(ctx, r.Proxies)
	isCounted := func(v *traffic.View) bool { return v != nil && v.Uncounted() == "" }
	if !slices.ContainsFunc(first, isCounted) {
		return users, 0
	}

	for began := time.Now(); retry.Sleep(ctx, countPace) == nil; {
		users, abandoned = sitecheck.Counts{}, 0
		for i, v := range livestate.ReadProxies(ctx, r.Proxies) {
			if isCounted(first[i]) && isCounted(v) {
				before, now := first[i].Side(r.Colour), v.Side(r.Colour)
				users.Responses += max(0, now.Requests-before.Requests)
				users.Errors += max(0, now.Errors-before.Errors)
				abandoned += max(0, now.Abandoned-before.Abandoned)
			}
		}
		if time.Since(began) >= t.chooseCountLimit(users) {
			break
		}
	}
	return users, abandoned
}

func (t Serving) chooseCountLimit(users sitecheck.Counts) time.Duration {
	areFew := t.AwaitsUsers && users.Responses < enoughUsers
	switch {
	case users.Errors > 0 && areFew:
		return fewLimit
	case users.Errors > 0, t.countsLonger:
		return failingLimit
	case areFew:
		return quietLimit
	}
	return 0
}

// Users is what a release's users have got.
type Users struct {
	counts    sitecheck.Counts
	abandoned int64
}

// CountUsers sends no request of its own.
func CountUsers(ctx context.Context, proxies []*traffic.Proxy, c fleet.Colour) (u Users) {
	u.counts, u.abandoned = Serving{AwaitsUsers: true}.countUsers(ctx, Release{Proxies: proxies, Colour: c})
	return u
}

// Fault is like that of a Result.
func (u Users) Fault() string { return Result{users: u.counts}.otherFault() }

// FareBetterThan reports whether these users were seen, and at most half as many of their requests were lost.
func (u Users) FareBetterThan(other Users) bool {
	lost := u.counts.Plus(sitecheck.Counts{Responses: u.abandoned, Errors: u.abandoned})
	return u.counts.Responses > 0 && 2*lost.ErrorPercent() < other.counts.ErrorPercent()
}
