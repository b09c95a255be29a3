package swap

import (
	"context"
	"errors"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// tendPace is the interval for polling the list of late proxies.
const tendPace = 3 * time.Second

// Tend settles services whose proxies missed a switch as soon as those proxies are reachable
// again. It runs until ctx is done. The user agreed to this when confirming the switch, and
// the run is recorded like any other. Reachability comes from cached state, so Tend sends no
// extra requests.
func Tend(ctx context.Context, env *actions.Env, reg *actions.Registry, start func(context.Context, *actions.Plan, actions.Approval) (string, error)) {
	wait := map[string]*retry.Backoff{} // per-service backoff, to avoid constant retries
	next := map[string]time.Time{}
	for len(env.Fleet.Services) > 0 {
		late, _ := env.Ledger.MissedSwitches(ctx) // on error, retry at the next poll
		for _, l := range late {
			s, known := env.Fleet.Service(l.Proxy.Scope)
			if !known || !answers(env, l) || time.Now().Before(next[s.Name]) {
				continue
			}
			if wait[s.Name] == nil {
				wait[s.Name] = &retry.Backoff{Min: 2 * tendPace, Max: 10 * time.Minute}
			}
			next[s.Name] = time.Now().Add(wait[s.Name].Next())
			p, err := reg.Build(ctx, env, "service.settle", []fleet.Target{s.Target()}, nil)
			if errors.Is(err, actions.ErrNothingToDo) {
				delete(wait, s.Name)
			}
			if err == nil && !p.Blocked() && !actions.HasFinding(p.Findings, findingFutileSwitch) {
				_, _ = start(ctx, p, actions.Approval{Confirmed: true, Reason: l.Proxy.Name + " is back after missing a switch"}) // failures are recorded and retried
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(tendPace):
		}
	}
}

// answers reports whether a proxy has been read successfully since it missed the switch.
func answers(env *actions.Env, l actions.MissedSwitch) bool {
	_, e := traffic.Latest(env.State(), l.Proxy.Scope, l.Proxy.Name)
	return e.Heard && e.Err == nil && e.At.After(l.Since)
}
