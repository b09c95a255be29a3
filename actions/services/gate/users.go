package gate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

const (
	countPace    = 300 * time.Millisecond
	enoughUsers  = 5
	strayErrors  = 2
	manyRequests = 10

	errorTime    = 3 * time.Second  // how long a count lasts at least, once it has seen an error
	observeLimit = 15 * time.Second // see ObserveUsers
	doubtLimit   = 30 * time.Second // for further users, if the few so far have failed

	// warmUp is how long users may get errors from a release that has just started, before that counts against it.
	warmUp = 10 * time.Second

	// UsersLimit is the longest that ObserveUsers and AwaitUsers take together.
	UsersLimit = warmUp + 2*doubtLimit
)

// Users is what a release's users have got.
type Users struct {
	Requests
	Before Baseline

	isUnread     bool // no proxy has given its counts
	hidesWaiting bool // requests that still hang may be missing
}

// MostFail reports whether counts fail a release. A lower rate may well fail a watch, but such a release is
// still better than one whose home page is gone.
func MostFail(users sitecheck.Counts) bool {
	return users.Errors > strayErrors && halfFail(users)
}

// halfFail is also true of too few requests for a verdict.
func halfFail(users sitecheck.Counts) bool {
	return users.Errors > 0 && 2*users.Errors >= users.Responses
}

// HadFailed reports whether the recorded counts of a release may be those of a fault. They do not tell errors from
// requests without an answer, so the lower limit applies.
func HadFailed(last sitecheck.Counts) bool {
	return Requests{Good: last.Responses - last.Errors, Unanswered: last.Errors}.failsUsers()
}

// failsUsers has a lower limit for requests without an answer, since the long polls that end beside them are no pages.
func (a Requests) failsUsers() bool {
	manyHang := a.Unanswered >= manyRequests && 4*a.Unanswered >= a.All()
	return manyHang || MostFail(a.Lost())
}

// Fault is like that of a Result.
func (u Users) Fault() string {
	lost := u.Lost()
	switch {
	case !u.failsUsers():
		return ""
	case u.Errors == 0:
		return fmt.Sprintf("%d of %d requests of its users have got no answer", lost.Errors, lost.Responses)
	}
	return fmt.Sprintf("%d of %d requests of its users have failed", lost.Errors, lost.Responses)
}

// Suspicion is like Fault, for many more requests without an answer than the site had before. By itself it moves no
// user, since the release may be the first that has streams or long polls.
func (u Users) Suspicion() string {
	worst := u.ifHanging()
	switch {
	case worst.Unanswered < manyRequests, u.failsUsers(), u.Before.explains(u.Requests):
		return ""
	case u.Undecided == 0:
		return fmt.Sprintf("%d of %d requests of its users have got no answer, far more than before", worst.Unanswered, worst.All())
	}
	return fmt.Sprintf("%d of %d requests of its users are still open; they hang, unless this release has brought streams or long polls", worst.Unanswered, worst.All())
}

// IfHanging returns what users have got if none of their open requests is a stream.
func (u Users) IfHanging() Users {
	u.Requests = u.ifHanging()
	return u
}

// FareBetterThan reports whether less than half as many of these users' requests have failed. That is also
// true if none was seen: a release that has passed the rest of the test is better than one that is seen to fail.
func (u Users) FareBetterThan(other Users) bool {
	fewerSucceed := u.Good*other.All() < other.Good*u.All() // as when it refuses the streams that the other holds
	return !fewerSucceed && 2*u.Lost().ErrorPercent() < other.Lost().ErrorPercent()
}

// describeDoubt says what a count that has found no fault leaves open, or returns "".
func (u Users) describeDoubt() string {
	lost := u.Lost()
	switch {
	case u.isUnread:
		return "Not checked: the pages that users request, since no proxy has given its counts."
	case lost.Responses == 0:
		return "Not checked: the pages that users request, since the proxy has counted none in the last moments."
	case halfFail(lost), u.failsUsers():
		return fmt.Sprintf("Not checked: the pages that users request. %d of their last %d requests failed or got no answer, which is no proof.", lost.Errors, lost.Responses)
	case u.hidesWaiting:
		return "Not checked: requests that still hang."
	case u.Undecided > strayErrors:
		return fmt.Sprintf("Not checked: %d open requests, which are streams or hang.", u.Undecided)
	}
	return ""
}

// window says how long users are counted.
type window struct {
	atLeast    time.Duration
	ifFew      time.Duration // if too few have come
	ifDoubtful time.Duration // if many requests have failed or still wait, but that is no verdict yet
}

var (
	glance   = window{ifDoubtful: errorTime}
	patience = window{ifFew: 2 * time.Second, ifDoubtful: doubtLimit}
)

func (w window) chooseLength(now, atWorst Requests) time.Duration {
	switch {
	case MostFail(sitecheck.Counts{Responses: now.All(), Errors: now.Errors}):
		return errorTime
	case now.failsUsers(): // a slow page has as long as "/"
		return min(SlowHomeLimit, w.ifDoubtful)
	case halfFail(atWorst.Lost()), atWorst.failsUsers():
		return w.ifDoubtful
	}

	length := w.atLeast
	if now.Lost().Errors > 0 {
		length = max(length, errorTime)
	}
	if now.All() < enoughUsers {
		length = max(length, w.ifFew)
	}
	return length
}

// count sends no request of its own.
func (w window) count(ctx context.Context, r Release) Users {
	isCounted := func(v *traffic.View) bool { return v != nil && v.Uncounted() == "" }
	first := livestate.ReadProxies(ctx, r.Proxies)
	users := Users{Before: Baseline{Lately: r.Before.Lately, Open: r.Before.Open}, isUnread: true}
	if !slices.ContainsFunc(first, isCounted) {
		return users
	}

	began := time.Now()
	meters := make([]Meter, len(first))
	for i, v := range first {
		if !isCounted(v) {
			continue
		}
		meters[i].Read(v.Side(r.Colour), began)
		waited := CountWaiting(v)
		if earlier, isKnown := r.BeforeUsers[r.Proxies[i].Spec().Name]; isKnown {
			meters[i].includeWaitingSince(earlier)
			if earlier.Requests >= 0 { // what has begun to wait since then is this release's own
				waited = max(0, earlier.Waiting)
			}
		}
		users.Before.Ever += waited
	}

	for retry.Sleep(ctx, countPace) == nil {
		var now, atWorst Requests
		for i, v := range livestate.ReadProxies(ctx, r.Proxies) {
			usual := r.Usual.At(r.Proxies[i].Spec().Name)
			if isCounted(v) {
				meters[i].Read(v.Side(r.Colour), time.Now())
				users.isUnread = false
				users.hidesWaiting = users.hidesWaiting || usual < 0 || v.Side(r.Colour).Open < 0
			}
			now = now.Plus(meters[i].Total(usual))
			atWorst = atWorst.Plus(meters[i].atWorst(usual))
		}
		users.Requests = now.Decide()
		if time.Since(began) >= w.chooseLength(users.Requests, atWorst.Decide()) {
			break
		}
	}
	return users
}

// ReadBeforeUsers returns the BeforeUsers of a release that is about to get them.
func ReadBeforeUsers(ctx context.Context, r Release) map[string]traffic.Side {
	sides := map[string]traffic.Side{}
	for i, v := range livestate.ReadProxies(ctx, r.Proxies) {
		if v != nil {
			sides[r.Proxies[i].Spec().Name] = v.Side(r.Colour)
		}
	}
	return sides
}

// CountUsers sends no request of its own. If they fail, it counts again while the release may be warming up.
func CountUsers(ctx context.Context, r Release) Users { return ObserveUsers(ctx, r, 0) }

// ObserveUsers is CountUsers for a way back that has no watch. It takes a part of a watch's time, since a quiet
// site has few users, and some proxies show a page that hangs only once they give up.
func ObserveUsers(ctx context.Context, r Release, watch time.Duration) Users {
	w := patience
	w.atLeast = min(watch, observeLimit)
	for began := time.Now(); ; {
		users := w.count(ctx, r)
		if users.Fault() == "" || time.Since(began) >= warmUp || r.IsStarting == nil || !r.IsStarting(ctx) {
			return users
		}
	}
}

// AwaitUsers is CountUsers for a site that is known to have some. They may still be waiting for another release.
func AwaitUsers(ctx context.Context, r Release) Users {
	return window{ifFew: doubtLimit, ifDoubtful: doubtLimit}.count(ctx, r)
}
