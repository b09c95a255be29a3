package gate

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

const (
	// PageLimit is how long a page may take, unless users are waiting for a rollback.
	PageLimit = 5 * time.Second

	// SlowHomeLimit is for a second request to a "/" that has been fast, and is slow now, as after a cold start.
	SlowHomeLimit = sitecheck.Timeout

	servingTries = 3 // so that a page which fails now and then does not count
	servingPace  = 100 * time.Millisecond
	homeWarmUp   = 5 * time.Second // for a release that has started, but gives 500 at "/"
)

// Serving is the test of whether a release serves users: the gate's page, "/" if that has worked before,
// and the proxies' counts. Every way back goes by it, under both strategies.
type Serving struct {
	Gate      fleet.Gate
	SkipsHome bool
	Limit     time.Duration // for the first request to a release; PageLimit if zero

	// AwaitsUsers is for a release that users have just been given. On a quiet site, a moment has no request.
	AwaitsUsers bool

	countsAtLeast time.Duration
}

// Release is how that test reaches one release.
type Release struct {
	// Read returns the response of each of its servers. One that has given none has no status.
	Read func(ctx context.Context, path string) []sitecheck.Response
	// IsStarting reports whether it has started only lately. It may be nil.
	IsStarting func(context.Context) bool

	Proxies []*traffic.Proxy // those that send users to it
	Colour  fleet.Colour

	// Without Usual, requests that still wait do not count against it. BeforeUsers holds its side at each proxy just
	// before it got them, so that those count who hang before the count begins. Either may be nil.
	Usual       Open
	BeforeUsers map[string]traffic.Side
	Before      Baseline // may be zero

	HomeWorked bool
	LastUsers  sitecheck.Counts // what its users got just before they left it, if it has none now
}

// Result is what the test has found. Plans store it.
type Result struct {
	Path       string `json:"path,omitempty"` // the gate's
	Gate       int    `json:"gate,omitempty"` // the best status among the servers, or 0 for no answer
	Home       int    `json:"home,omitempty"`
	HomeWorked bool   `json:"home_worked,omitempty"`

	homeHangs bool // twice, while the gate's page answered
	users     Users
}

func works(status int) bool { return status != 0 && !fails(status) }
func fails(status int) bool { return status >= http.StatusInternalServerError }

// HomeWorks reports whether "/" has answered without a server error.
func (r Result) HomeWorks() bool { return works(r.Home) }

// HomeFails is also true of a page that has never worked, which is no Fault.
func (r Result) HomeFails() bool { return fails(r.Home) }

// Serves reports whether the release has passed. Without a Fault, false means that no request has reached it.
func (r Result) Serves() bool { return r.Gate != 0 && r.Fault() == "" }

// WithUsers returns the result with a later count.
func (r Result) WithUsers(users Users) Result {
	r.users = users
	return r
}

// IsUnreached reports whether no request has reached the release, and nothing else speaks against it.
func (r Result) IsUnreached() bool { return r.Gate == 0 && r.Fault() == "" }

// DescribeUnreached returns the verdict's sentence on a release that no request has reached, or "".
func (r Result) DescribeUnreached(release string) string {
	if !r.IsUnreached() {
		return ""
	}
	return fmt.Sprintf("Not checked whether %s serves users: no request from here gets an answer.", release)
}

// DescribeUnseen returns the verdict's sentence on a release that has passed, but whose users were not seen to be served, or "".
func (r Result) DescribeUnseen() string {
	if !r.Serves() {
		return ""
	}
	return r.users.describeDoubt()
}

// Suspicion is that of its Users.
func (r Result) Suspicion() string { return r.users.Suspicion() }

// Fault says how the release fails its users, or returns "". No answer proves nothing by itself: the way there may be at fault.
func (r Result) Fault() string { return cmp.Or(r.serverError(), r.otherFault()) }

func (r Result) serverError() string {
	switch {
	case fails(r.Gate):
		return fmt.Sprintf("GET %s returns %d", r.Path, r.Gate)
	case r.HomeFails() && r.HomeWorked:
		return fmt.Sprintf("GET / returns %d", r.Home)
	}
	return ""
}

// otherFault is weaker evidence: the page may only be slow, and the users' trouble may be over.
func (r Result) otherFault() string {
	if r.homeHangs {
		return "GET / gets no answer"
	}
	users := r.users
	if users.hidesWaiting { // those who give up now may have waited for another release
		users.Unanswered = 0
	}
	return users.Fault()
}

// WhyStay returns how the old release fails, if the live one passes. In any other case users go back, and it returns "".
func WhyStay(old, live Result) string {
	homeWorked := old.HomeWorked || live.HomeWorked || old.HomeWorks() || live.HomeWorks()
	old.HomeWorked = homeWorked
	live.HomeWorked = homeWorked

	switch {
	case !live.Serves():
		return ""
	case old.Gate == 0:
		return fmt.Sprintf("GET %s gets no answer", old.Path)
	case old.serverError() != "":
		return old.serverError()
	case halfFail(live.users.Lost()): // no proof, but it outweighs the weaker evidence against the old release
		return ""
	case live.users.All() == 0 && !old.homeHangs: // the old release's counts have nothing to compare with
		return ""
	}
	return old.otherFault()
}

// servesSome is also true of a release that fails most users, as long as others get their pages.
func (r Result) servesSome() bool {
	return works(r.Gate) && r.serverError() == "" && r.users.Good+r.users.Refused > 0
}

// Test tests a release as it is now.
func (t Serving) Test(ctx context.Context, r Release) Result {
	users := t.countUsers(ctx, r) // first, since a proxy counts the test's own requests too
	result := t.ask(ctx, r)
	result.users = users
	if isHomeSilent := result.Gate != 0 && result.Home == 0 && t.asksHome(); isHomeSilent && r.HomeWorked {
		t.Limit = SlowHomeLimit
		result.Home = t.ask(ctx, r).Home
		result.homeHangs = result.Home == 0 && ctx.Err() == nil
	}
	for tries := 1; tries < servingTries && (fails(result.Gate) || result.HomeFails()); tries++ {
		if retry.Sleep(ctx, servingPace) != nil {
			break
		}
		again := t.ask(ctx, r)
		result.Gate = bestStatus(result.Gate, again.Gate)
		result.Home = bestStatus(result.Home, again.Home)
	}
	return result
}

func (t Serving) countUsers(ctx context.Context, r Release) Users {
	if r.Proxies == nil {
		return Users{Requests: Requests{Good: r.LastUsers.Responses - r.LastUsers.Errors, Errors: r.LastUsers.Errors}}
	}
	w := glance
	if t.AwaitsUsers {
		w = patience
	}
	w.atLeast = t.countsAtLeast
	return w.count(ctx, r)
}

// Await is Test, but gives a starting release its time.
func (t Serving) Await(ctx context.Context, r Release) Result {
	for began := time.Now(); ; {
		result := t.Test(ctx, r)
		if result.Serves() || !t.waitsFor(ctx, r, result, began) {
			return result
		}
	}
}

// Compare is WhyStay for two releases that run at once. It waits for a starting old one only while the live one serves somebody.
func (t Serving) Compare(ctx context.Context, old, live Release) (whyStay string) {
	began := time.Now()
	for isConfirming := false; ; isConfirming = true {
		found := t.Test(ctx, old)
		if found.Serves() && !found.HomeFails() {
			return ""
		}
		if found.Gate != 0 { // the way there works, so a slow page is the release's own
			t.Limit = 0
		}

		if countsDecide := found.serverError() == "" && found.otherFault() != ""; countsDecide {
			t.countsAtLeast = errorTime
		}
		foundLive := t.Test(ctx, live)
		why := WhyStay(found, foundLive)
		isLesserHarm := found.serverError() != "" && foundLive.servesSome()
		if why == "" && isLesserHarm && t.waitsFor(ctx, old, found, began) {
			continue
		}
		if why == "" || ctx.Err() != nil {
			return ""
		}
		t.Limit = 0
		isProven := found.Gate != 0 || isConfirming
		if isProven && !t.waitsFor(ctx, old, found, began) {
			return why
		}
	}
}

// waitsFor pauses, and returns true, if a release that has failed may still be starting.
func (t Serving) waitsFor(ctx context.Context, r Release, found Result, began time.Time) bool {
	limit := t.Gate.Within
	if works(found.Gate) && found.Home <= http.StatusInternalServerError && !found.homeHangs {
		if found.HomeFails() {
			limit = min(limit, homeWarmUp)
		} else {
			limit = min(limit, warmUp)
		}
	}
	if time.Since(began) >= limit || r.IsStarting == nil || !r.IsStarting(ctx) {
		return false
	}
	actions.ReportWait(ctx, "the release may still be starting: "+cmp.Or(found.Fault(), "it does not serve yet"))
	return retry.Sleep(ctx, gatePace) == nil
}

func (t Serving) asksHome() bool { return !t.SkipsHome && t.Gate.Path != "/" }

// ask requests both pages at once. As in any rollback, one working server is enough.
func (t Serving) ask(ctx context.Context, r Release) Result {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(t.Limit, PageLimit))
	defer cancel()

	paths := []string{t.Gate.Path}
	if t.asksHome() {
		paths = append(paths, "/")
	}
	var statuses [2]int
	safe.Each("test a release", paths, safe.AllAtOnce, func(i int, path string) {
		for _, response := range r.Read(ctx, path) {
			statuses[i] = bestStatus(statuses[i], response.Status)
		}
	})
	return Result{Path: t.Gate.Path, Gate: statuses[0], Home: statuses[1], HomeWorked: r.HomeWorked}
}

func bestStatus(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// VisitAsUser returns the response of each proxy that takes test requests, and has given one.
func VisitAsUser(ctx context.Context, proxies []*traffic.Proxy, path string) []sitecheck.Response {
	responses := make([]sitecheck.Response, len(proxies))
	safe.Each("visit a site", proxies, safe.AllAtOnce, func(i int, x *traffic.Proxy) {
		if x.Asks() {
			responses[i], _ = x.Visit(ctx, "", path)
		}
	})
	return slices.DeleteFunc(responses, func(r sitecheck.Response) bool { return r.Status == 0 })
}
