package services

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/running/health"
	"ringside/backends/base/evidence"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// AwaitHealthy waits until package health finds that a container works. It adds the health check's output and
// the last log lines to a failure.
func AwaitHealthy(ctx context.Context, e *docker.Engine, name string, within time.Duration) error {
	return AwaitServing(ctx, e, name, within, nil)
}

// AwaitServing is AwaitHealthy for a way back. It does not wait for the first health check once serves, which may
// be nil, returns true.
func AwaitServing(ctx context.Context, e *docker.Engine, name string, within time.Duration, serves func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	err := health.AwaitStarts(ctx, e, health.Start{Container: name, Patient: true, Steady: steadyFor, SteadyAgain: min(steadyAgain, within/2), Serves: serves})

	switch failure, isJudged := errors.AsType[*health.StartError](err); {
	case err == nil:
		return nil
	case docker.IsNotFound(err):
		return fmt.Errorf("%s is gone", name)
	case !isJudged:
		return fmt.Errorf("the health of %s is unknown: %w", name, err)
	case failure.TimedOut:
		why := failure.How + QuoteHealthCheck(ctx, e, name) + LastWords(ctx, e, name)
		return fmt.Errorf("%s is not healthy after %s: it %s%s", name, human.Span(within), why, SlowStartHint)
	}
	return fmt.Errorf("%w%s", err, LastWords(ctx, e, name))
}

// AnswersEverywhere reports whether every server of a colour answers the gate's page as the gate wants. It is false
// if none can be asked, or if a proxy itself waits for their health checks.
func AnswersEverywhere(ctx context.Context, w World, s fleet.Service, c fleet.Colour) (isAnswered bool) {
	proxies := w.Proxies(s.Name)
	for i, v := range livestate.ReadRoutes(ctx, proxies) {
		if v == nil {
			continue
		}
		if needsLabels, _ := proxies[i].NeedsLabels(ctx); needsLabels {
			return false
		}
		for _, address := range proxies[i].Addresses(v, c) {
			response, err := proxies[i].Direct(address)(ctx, s.Gate.Path)
			if err != nil || !s.Gate.Accepts(response.Status) {
				return false
			}
			isAnswered = true
		}
	}
	return isAnswered
}

// Minimum uptime for a container without a health check. One that has restarted before
// needs ten seconds, after which Docker itself considers a crash loop to have ended.
const (
	steadyFor   = time.Second
	steadyAgain = 10 * time.Second
)

// LastWords keeps a failed container's log as evidence, and returns its last lines for an error.
func LastWords(ctx context.Context, e *docker.Engine, name string) string {
	const quotedLines = 4
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	log, err := e.FailureLog(ctx, name)
	log.Source = "the container"
	lines := log.Lines
	if err != nil || len(lines) == 0 {
		evidence.Keep(ctx, log)
		return ""
	}

	log.Quoted = "; last log lines: " + strings.Join(lines[max(0, len(lines)-quotedLines):], " | ")
	evidence.Keep(ctx, log)
	return log.Quoted
}

// QuoteHealthCheck returns the result of the last health check.
func QuoteHealthCheck(ctx context.Context, e *docker.Engine, name string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	d, err := e.Inspect(ctx, name)
	if err != nil || len(d.HealthLog) == 0 {
		return ""
	}
	last := d.HealthLog[len(d.HealthLog)-1]
	if out := strings.TrimSpace(sanitize.Line(last.Output)); out != "" {
		return fmt.Sprintf(": health check output %q", out)
	}
	return fmt.Sprintf(": health check exited with code %d", last.ExitCode)
}

// SlowStartHint is the advice for a release that ran out of time.
const SlowStartHint = "; if it needs longer to start, raise gate.within"

// healthPace is the interval for polling a health check.
const healthPace = 200 * time.Millisecond

// LongestStartPeriod caps a start_period. A step needs its timeout before the image, which may set one, is there.
const LongestStartPeriod = 2 * time.Hour

// StartPeriodOf returns what a release gets beyond gate.within: the longest start_period of its health checks.
func StartPeriodOf(containers ...*docker.Container) (period time.Duration) {
	for _, c := range containers {
		period = max(period, c.StartPeriod)
	}
	return min(period, LongestStartPeriod)
}
