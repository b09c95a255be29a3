package gate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// warmPace is the shortest pause after a failed request during the warm-up.
const warmPace = 50 * time.Millisecond

// briefSample is how long a Brief gate sends requests.
const briefSample = 300 * time.Millisecond

// sampleSize returns the number of test requests in the sample of each route.
func (g Gate) sampleSize() int { return max(g.Times, fleet.LeastSample) }

// sample tests the colour's responses. The warm-up lasts until every route has answered
// well, and ends with starting at the latest. After it, one failure fails the gate.
func (g Gate) sample(ctx, starting context.Context, p actions.Progress) error {
	askers := make([]asker, len(g.Ways))
	defer func() {
		for _, x := range askers {
			if x.close != nil {
				x.close()
			}
		}
	}()
	if err := g.openWays(starting, askers); err != nil {
		return err
	}

	if d := g.Service.Gate.Warmup; d > 0 && g.Fresh {
		p.Detail("warming up for %s", human.Span(d))
		g.sendWarmup(ctx, askers, d)
	}
	if g.Service.Gate.ToleratesLogin && len(askers) > 0 && !g.Service.InPlace {
		a, _ := askers[0].ask(ctx) // the sample judges a failure
		if line := DescribeLogin(g.Service.Gate, a.Status); line != "" {
			g.limits.Store(line, nil)
		}
	}

	var good atomic.Int64
	return g.forEachWay(func(i int, way Way) error {
		slowest, err := g.sendSample(ctx, askers[i], func() { p.Amount(good.Add(1), int64(len(g.Ways)*g.sampleSize()), "requests") })
		if err == nil && !g.Brief {
			p.Detail("%s %s: %s, slowest %s", g.Colour, way, human.Count(g.sampleSize(), "good test request"), human.Span(slowest))
		}
		return err
	})
}

// openWays fills in an asker for each route, and waits until each gets a good response.
func (g Gate) openWays(ctx context.Context, askers []asker) error {
	throughProxy := slices.ContainsFunc(g.Ways, func(w Way) bool { return w.Proxy != "" })

	// A proxy spreads its requests over all engines, so they warm up first.
	for _, isProxyRound := range []bool{false, true} {
		err := g.forEachWay(func(i int, way Way) (err error) {
			if (way.Proxy != "") != isProxyRound {
				return nil
			}
			if askers[i], err = way.open(ctx, g.World, g.Service, g.Colour); err != nil {
				return services.Inconclusive(fmt.Errorf("cannot send test requests: %w", err))
			}
			askers[i].ask = g.excusingLogins(askers[i].ask, way)
			if !isProxyRound && throughProxy { // a container may redirect all but its proxy
				askers[i].visit = nil
			}
			if isProxyRound { // some engines may be reachable only this way
				return g.awaitGoodAnswers(ctx, askers[i], g.countReplicas())
			}
			return g.awaitGoodAnswers(ctx, askers[i], 1)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sendWarmup sends requests for a while, and ignores the responses.
func (g Gate) sendWarmup(ctx context.Context, askers []asker, d time.Duration) {
	warming, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	_ = g.forEachWay(func(i int, _ Way) error {
		for retry.Rest(warming, max(warmPace, g.Service.Gate.Interval), nil) {
			_, _ = askers[i].ask(warming)
		}
		return nil
	})
}

// forEachWay calls f for all routes concurrently. Identical failures are reported once.
func (g Gate) forEachWay(f func(i int, way Way) error) error {
	var wg safe.Group
	errs := make([]error, len(g.Ways))
	for i, way := range g.Ways {
		wg.Go("ask "+way.String(), func() { errs[i] = f(i, way) })
	}
	wg.Wait()
	return g.joinFailures(errs)
}

// joinFailures makes one error of those of all routes, or nil.
func (g Gate) joinFailures(errs []error) error {
	var causes, hints []string
	ways := map[string][]string{}
	for i, err := range errs {
		if err == nil {
			continue
		}
		bad := wayFailure{why: err.Error()}
		errors.As(err, &bad)
		if !slices.Contains(hints, bad.hint) {
			hints = append(hints, bad.hint)
		}
		if ways[bad.why] == nil {
			causes = append(causes, bad.why)
		}
		ways[bad.why] = append(ways[bad.why], g.Ways[i].String())
	}

	if len(causes) == 0 {
		return nil
	}
	for i, c := range causes {
		causes[i] = fmt.Sprintf("%s (%s)", c, strings.Join(ways[c], ", "))
	}

	failure := fmt.Errorf("%s failed the gate: %s%s", g.Colour, strings.Join(causes, "; "), strings.Join(hints, ""))
	blamesRelease := func(err error) bool { return err != nil && !errors.As(err, new(services.InconclusiveError)) }
	if !slices.ContainsFunc(errs, blamesRelease) {
		return services.Inconclusive(failure)
	}
	return failure
}

// wayFailure is the failure of one route. hint starts with a semicolon.
type wayFailure struct{ why, hint string }

func (r wayFailure) Error() string { return r.why + r.hint }

// awaitGoodAnswers waits for need good responses in a row.
func (g Gate) awaitGoodAnswers(ctx context.Context, x asker, need int) error {
	last := "no response"
	hint := g.slowStartHint()
	for row := 0; row < need; {
		a, err := x.ask(ctx)
		why := sitecheck.CheckGate(g.Service.Gate, a, err)
		if why == "" {
			why = g.reachPage(ctx, x, a)
		}
		row++
		if why == "" {
			continue
		}
		row = 0
		if ctx.Err() == nil {
			last = why
			hint = strings.Replace(warmHint(a, err, x.inside), services.SlowStartHint, g.slowStartHint(), 1)
			actions.ReportWait(ctx, why)
		}
		if !retry.Rest(ctx, warmPace, nil) {
			return wayFailure{last, "; not ready after " + human.Span(g.Service.Gate.Within) + hint}
		}
	}
	return nil
}

// reachPage follows a redirect that the gate accepts, and returns what is wrong at its end, or "".
func (g Gate) reachPage(ctx context.Context, x asker, first sitecheck.Response) (why string) {
	if x.visit == nil || first.Status < http.StatusMultipleChoices {
		return ""
	}

	last := first
	path := g.Service.Gate.Path
	if first.IsSuccess() {
		var err error
		switch last, err = x.visit(ctx); {
		case errors.Is(err, sitecheck.ErrLoop):
			return fmt.Sprintf("GET %s %v", path, err)
		case err != nil:
			return fmt.Sprintf("GET %s redirects to a page that fails: %v", path, err)
		case sitecheck.Serving.Fails(last, nil):
			return fmt.Sprintf("GET %s redirects to a page that returned %d", path, last.Status)
		}
	}

	if last.Status >= http.StatusMultipleChoices {
		g.limits.Store(fmt.Sprintf("Not checked: the pages of %s, since GET %s only returns %d.", g.Service.Name, path, last.Status), true)
	}
	return ""
}

// warmHint returns the advice for a release whose last response was a, or err. inside is the
// container's port, or 0.
func warmHint(a sitecheck.Response, err error, inside uint16) string {
	switch {
	case err != nil && inside > 0:
		return fmt.Sprintf("%s; if it has started, check that it listens on port %d, and not only on 127.0.0.1", services.SlowStartHint, inside)
	case err == nil && a.Status >= 300 && a.Status < 500:
		return "; check gate.path, gate.host, gate.headers and gate.status"
	}
	return services.SlowStartHint
}

// sendSample sends the sample over one route, and calls good after each good response.
func (g Gate) sendSample(ctx context.Context, x asker, good func()) (slowest time.Duration, err error) {
	if x.ahead != nil {
		x.ahead.left.Store(int64(g.sampleSize()))
	}

	began := time.Now()
	for n := 1; n <= g.sampleSize() && (!g.Brief || time.Since(began) < briefSample); n++ {
		a, err := x.ask(ctx)
		// Each nginx worker shuns a server for a while after a failure, which may date from
		// before the release started.
		for end := time.Now().Add(g.Service.Gate.Within); a.Untried && time.Now().Before(end) && retry.Rest(ctx, warmPace, nil); {
			a, err = x.ask(ctx)
		}
		if why := sitecheck.CheckGate(g.Service.Gate, a, err); why != "" {
			return 0, wayFailure{why, "; it answered correctly before: if it needs time to warm up, set gate.warmup"}
		}
		good()
		slowest = max(slowest, a.Took)
		if err := retry.Sleep(ctx, g.Service.Gate.Interval); err != nil {
			return 0, err
		}
	}
	return slowest, nil
}
