package gate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// sampled runs the warm-up and the sample against a release whose nth response has the given
// status, or is refused if that is 0. It returns the number of requests.
func sampled(t *testing.T, status func(n int) int) (asked int, err error) {
	synctest.Test(t, func(t *testing.T) {
		g := Gate{Times: 3, Service: fleet.Service{Gate: fleet.Gate{Path: "/", Status: 200, StatusTo: 204, Within: time.Minute, Interval: 50 * time.Millisecond}}}
		x := asker{inside: 8080, ask: func(context.Context) (sitecheck.Response, error) {
			asked++
			if s := status(asked); s != 0 {
				return sitecheck.Response{Status: s}, nil
			}
			return sitecheck.Response{}, errors.New("connection refused")
		}}
		starting, cancel := context.WithTimeout(t.Context(), g.Service.Gate.Within)
		defer cancel()
		if err = g.awaitGoodAnswers(starting, x, 1); err == nil {
			_, err = g.sendSample(t.Context(), x, func() {})
		}
	})
	return asked, err
}

func TestSample(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status func(n int) int
		asked  int
		want   string
	}{
		"good":             {func(n int) int { return 200 + n%5 }, 36, "<nil>"},
		"slow start":       {func(n int) int { return map[bool]int{true: 200}[n > 1190] }, 1226, "<nil>"},
		"last one fails":   {func(n int) int { return map[bool]int{true: 200, false: 500}[n < 36] }, 36, "GET / returned 500, expected 200-204; it answered correctly before"},
		"never starts":     {func(int) int { return 0 }, 0, "connection refused; not ready after 1 min; if it needs longer to start, raise gate.within; if it has started, check that it listens on port 8080"},
		"insists on https": {func(int) int { return 301 }, 0, "returned 301, expected 200-204; not ready after 1 min; check gate.path, gate.host, gate.headers"},
	} {
		if asked, err := sampled(t, c.status); c.asked > 0 && asked != c.asked || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %d requests, %v", name, asked, err)
		}
	}
}

// Promise (gate): A release that fails a third of its test requests does not pass the gate.
func TestFlakyReleaseNeverPasses(t *testing.T) {
	t.Parallel()
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		if _, err := sampled(t, func(int) int { return []int{200, 200, 500}[r.IntN(3)] }); err == nil {
			t.Errorf("it passed with seed %d", seed)
		}
	}
}
