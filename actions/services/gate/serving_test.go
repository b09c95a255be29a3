package gate

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// answering returns a release whose servers each give a status at the gate's page, and one at "/".
func answering(servers ...[2]int) Release {
	return Release{Read: func(_ context.Context, path string) (responses []sitecheck.Response) {
		for _, statuses := range servers {
			status := statuses[0]
			if path == "/" {
				status = statuses[1]
			}
			responses = append(responses, sitecheck.Response{Status: status})
		}
		return responses
	}}
}

var testedAtUp = Serving{Gate: fleet.Gate{Path: "/up", Within: time.Minute}}

func TestUsersStayOnlyOnAReleaseThatServesThem(t *testing.T) {
	good, noHome, broken, silent := [2]int{200, 200}, [2]int{200, 500}, [2]int{503, 503}, [2]int{}
	failedUsers := answering(good)
	failedUsers.LastUsers = sitecheck.Counts{Responses: 10, Errors: 9}
	failsSome := answering(good)
	failsSome.LastUsers = sitecheck.Counts{Responses: 30, Errors: 10}
	failsItsOnlyUser := answering(good)
	failsItsOnlyUser.LastUsers = sitecheck.Counts{Responses: 1, Errors: 1}
	hangs := answering([2]int{200, 0})
	hangs.HomeWorked = true

	for name, c := range map[string]struct {
		old, live Release
		want      string
	}{
		"both work":                  {answering(good), answering(good), ""},
		"the old home page fails":    {answering(noHome), answering(good), "GET / returns 500"},
		"the old gate fails":         {answering(broken), answering(good), "GET /up returns 503"},
		"the old one hangs":          {answering(silent), answering(good), "GET /up gets no answer"},
		"one old server works":       {answering(broken, silent, good), answering(good), ""},
		"both home pages fail":       {answering(noHome), answering(noHome), ""},
		"both fail in their own way": {answering(noHome), answering([2]int{500, 200}), ""},
		"no request arrives":         {answering(silent), answering(silent), ""},
		"the old home page hangs":    {hangs, answering(good), "GET / gets no answer"},
		"both home pages hang":       {hangs, hangs, ""},
		"it has always been slow":    {answering([2]int{200, 0}), answering(good), ""},
		"but nobody comes now":       {failedUsers, answering(good), ""},
		"it hangs, beside errors":    {hangs, failsItsOnlyUser, ""},
		"it fails, beside errors":    {answering(noHome), failsSome, "GET / returns 500"},
		"the old one failed users":   {failedUsers, failsSome, "9 of 10 requests of its users have failed"},
		"the old one wants a login":  {answering([2]int{401, 404}), answering(good), ""},
		"no home page ever worked":   {answering(broken), answering(noHome), "GET /up returns 503"},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := testedAtUp.Compare(t.Context(), c.old, c.live); got != c.want {
				t.Errorf("%s: users stay because %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestAStartingReleaseGetsItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile [2]int
		takes     time.Duration
		stays     bool
	}{
		"it starts":                   {takes: 40 * time.Second},
		"it takes too long":           {takes: 2 * time.Minute, stays: true},
		"its home page warms up":      {meanwhile: [2]int{200, 500}, takes: 3 * time.Second},
		"its home page keeps failing": {meanwhile: [2]int{200, 500}, takes: 40 * time.Second, stays: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			old := Release{IsStarting: func(context.Context) bool { return true }}
			old.Read = func(ctx context.Context, path string) []sitecheck.Response {
				if time.Since(began) < c.takes {
					return answering(c.meanwhile).Read(ctx, path)
				}
				return answering([2]int{200, 200}).Read(ctx, path)
			}
			if why := testedAtUp.Compare(t.Context(), old, answering([2]int{200, 200})); (why != "") != c.stays {
				t.Errorf("%s: users stay because %q, want that they stay: %t", name, why, c.stays)
			}
		})
	}
}

func TestOnlyErrorsForMostUsersFailARelease(t *testing.T) {
	for counts, want := range map[[2]int64]bool{{0, 0}: true, {2, 2}: true, {100, 20}: true, {100, 50}: false, {3, 3}: false} {
		r := Result{Gate: 200, users: Users{Requests: Requests{Good: counts[0] - counts[1], Errors: counts[1]}}}
		if got := r.Serves(); got != want {
			t.Errorf("%d errors in %d requests: serves is %t, want %t", counts[1], counts[0], got, want)
		}
	}
}

func TestRequestsThatUsersGiveUpOutweighTheOldCounts(t *testing.T) {
	old := Result{Gate: 200, users: Users{Requests: Requests{Good: 1, Errors: 9}}}
	live := Result{Gate: 200, users: Users{Requests: Requests{Good: 2, Unanswered: 8}, hidesWaiting: true}}
	if why := WhyStay(old, live); why != "" {
		t.Errorf("users stay because %q, want that they go back", why)
	}
}
