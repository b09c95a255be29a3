package gate

import (
	"context"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// How long the responses of a release's users are counted.
const (
	countPace    = 300 * time.Millisecond
	quietLimit   = 2 * time.Second  // if none has failed; see AwaitsUsers
	failingLimit = 3 * time.Second  // if some have
	fewLimit     = 10 * time.Second // if they are too few to tell how many
	rareLimit    = 30 * time.Second // if all have failed, but are too few for a verdict
	observeLimit = 15 * time.Second // see ObserveUsers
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
		if time.Since(began) >= t.chooseCountLimit(users, abandoned) {
			break
		}
	}
	return users, abandoned
}

func (t Serving) chooseCountLimit(users sitecheck.Counts, abandoned int64) time.Duration {
	if t.AwaitsUsers {
		users = sitecheck.Counts(newUsers(users, abandoned))
	}
	areFew := t.AwaitsUsers && users.Responses < enoughUsers
	haveAllFailed := users.Errors > 0 && users.Errors == users.Responses

	switch {
	case MostFail(users):
		return failingLimit
	case areFew && haveAllFailed:
		return rareLimit
	case areFew && users.Errors > 0, t.expectsUsers && users.Responses == 0:
		return max(fewLimit, t.countsAtLeast)
	case users.Errors > 0, t.countsLonger:
		return max(failingLimit, t.countsAtLeast)
	case areFew:
		return max(quietLimit, t.countsAtLeast)
	}
	return t.countsAtLeast
}

// Users is what a release's users have got. A request that its user has given up counts as an error.
type Users sitecheck.Counts

// warmUp is how long users may get errors from a release that has just started, before that counts against it.
const warmUp = 10 * time.Second

// CountUsers sends no request of its own. If they fail, it counts again while the release may be warming up.
func CountUsers(ctx context.Context, r Release) Users { return ObserveUsers(ctx, r, 0) }

// ObserveUsers is CountUsers for a way back that has no watch. It takes a part of a watch's time, since a page
// that hangs shows only once its users give up, and a quiet site has few.
func ObserveUsers(ctx context.Context, r Release, watch time.Duration) Users {
	test := Serving{AwaitsUsers: true, countsAtLeast: min(watch, observeLimit)}
	for began := time.Now(); ; {
		users := newUsers(test.countUsers(ctx, r))
		if users.Fault() == "" || time.Since(began) >= warmUp || r.IsStarting == nil || !r.IsStarting(ctx) {
			return users
		}
	}
}

// AwaitUsers is CountUsers for a site that is known to have some, however few.
func AwaitUsers(ctx context.Context, r Release) Users {
	return newUsers(Serving{AwaitsUsers: true, expectsUsers: true}.countUsers(ctx, r))
}

func newUsers(counts sitecheck.Counts, abandoned int64) Users {
	return Users(counts.Plus(sitecheck.Counts{Responses: abandoned, Errors: abandoned}))
}

// Fault is like that of a Result.
func (u Users) Fault() string { return Result{users: sitecheck.Counts(u)}.otherFault() }

// FareBetterThan reports whether less than half as many of these users' requests have failed. That is also
// true if none was seen.
func (u Users) FareBetterThan(other Users) bool {
	return 2*sitecheck.Counts(u).ErrorPercent() < sitecheck.Counts(other).ErrorPercent()
}
