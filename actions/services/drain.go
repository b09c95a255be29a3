package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// drainPace is the interval for polling open sessions.
const drainPace = 250 * time.Millisecond

// Drain waits up to limit for a colour's open requests and streams to finish on all
// proxies. Any that remain are logged rather than treated as a failure; they are cut off
// when the colour is removed. If sessions cannot be counted, Drain waits for the full
// limit.
func Drain(ctx context.Context, pr actions.Progress, proxies []*traffic.Proxy, c fleet.Colour, limit time.Duration) error {
	over := time.After(limit)
	most := int64(0)
	for {
		left, unseen := countSessions(ctx, proxies, c)
		if unseen == "" {
			most = max(most, left)
			pr.Amount(most-left, most, "sessions")
			if left == 0 {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-over:
			if unseen == "" {
				pr.Log("%s still open on %s after %s", human.Count(left, "session"), c, human.Span(limit))
			} else if limit > 0 {
				pr.Log("cannot count open streams on %s, so waited the full %s: %s", c, human.Span(limit), unseen)
			}
			return nil
		case <-time.After(drainPace):
		}
	}
}

// countSessions returns a colour's total open sessions. If the total is unknown, unseen says why.
func countSessions(ctx context.Context, proxies []*traffic.Proxy, c fleet.Colour) (sum int64, unseen string) {
	for _, x := range proxies {
		v, err := x.Look(ctx)
		switch {
		case err != nil:
			return 0, err.Error()
		case v.Side(c).Sessions < 0:
			return 0, cmp.Or(v.Unseen, x.Spec().Name+" does not report them")
		}
		sum += int64(v.Side(c).Sessions)
	}
	return sum, ""
}

// CheckOpenSessions warns about the requests and streams that removing a colour will cut off.
func CheckOpenSessions(st deployed.Service, c *deployed.ColourState) (found Findings) {
	runs := func(p deployed.EngineColour) bool { return p.Container != nil && p.Container.State == docker.Running }
	if c.Sessions == 0 || !slices.ContainsFunc(c.Engines, runs) {
		return found
	}
	if c.Sessions > 0 {
		found.Add("sessions/open", actions.Warn, st.Name, "%s still open on %s will be closed", human.Count(c.Sessions, "session"), c.Colour)
		return found
	}

	for _, p := range st.Proxies {
		why := fmt.Sprint(p.Err)
		if p.View != nil {
			if p.View.Side(c.Colour).Sessions >= 0 {
				continue
			}
			why = cmp.Or(p.View.Unseen, "the proxy does not report them")
		}
		found.Add("sessions/unknown", actions.Warn, st.Name+"/"+p.Name, "any streams still open on %s will be closed; cannot count them: %s", c.Colour, why)
	}
	return found
}
