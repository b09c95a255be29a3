package swap

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Promote and abort only change the share on the proxies. The swap that runs the canary sees
// that, wherever it runs, and goes on or back. So neither needs the lock of the service.
const (
	Promote = "service.promote"
	Abort   = "service.abort"
)

// followLimit is how long that swap may take to switch after a promotion.
const followLimit = 2 * time.Minute

// steered holds everything needed to rebuild a promote or abort plan.
type steered struct {
	Service string       `json:"service"`
	Colour  fleet.Colour `json:"colour"` // of the canary
	Percent int          `json:"percent"`
	Proxies []string     `json:"proxies"`
	StopOld bool         `json:"stop_old,omitempty"`
}

// steer returns the action Promote or Abort.
func steer(w services.World, a actions.Action) actions.Action {
	a.Takes, a.Urgent = fleet.KindService, a.ID == Abort
	a.Menu.Group = actions.GroupRelease
	a.Why = func(env *actions.Env, targets []fleet.Target) string {
		if st := watched(env, targets); st.Live != "" && st.Share().Percent == 0 {
			return st.Name + " has no canary"
		}
		return ""
	}
	a.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
		s, err := services.Find(env, targets[0])
		if err != nil {
			return nil, err
		}
		st := services.Now(ctx, env, services.Without{World: w, Deaf: s.Locations()}, s)
		switch {
		case st.Share().Percent == 0 && len(st.Silent) > 0:
			return nil, fmt.Errorf("%s: nothing was changed: no canary was found, and %s does not answer", a.Verb, st.Silent[0])
		case st.Share().Percent == 0:
			return nil, fmt.Errorf("%s: %w: %s has no canary", a.Verb, actions.ErrNoWay, s.Name)
		case a.ID == Abort:
			return buildAbort(env, w, st)
		}
		return buildPromote(ctx, env, w, st)
	}
	a.Rebuild = actions.Rebuilding(func(_ context.Context, env *actions.Env, p steered) (*actions.Plan, error) {
		return p.plan(env, w, a.ID)
	})
	return a
}

func buildAbort(env *actions.Env, w services.World, st services.Present) (*actions.Plan, error) {
	share := st.Share()
	p := steered{Service: st.Name, Colour: share.To, Percent: share.Percent, StopOld: st.StopOld}
	for _, x := range st.Proxies {
		if x.View != nil && x.View.Live != share.To {
			p.Proxies = append(p.Proxies, x.Name)
		}
	}
	p.Proxies = append(p.Proxies, st.Silent...)
	var t services.Findings
	t.Add("canary/abort", actions.Note, st.Name, "the %d %% of users on %s return to %s", share.Percent, share.To, share.To.Other())
	t.Include(services.CheckSilentProxies(st, actions.Note, fmt.Sprintf("some of its users may stay on %s until it is back", share.To)))
	for _, x := range st.Proxies {
		if x.View == nil {
			continue
		}
		if ready, why := x.View.Side(share.To.Other()).Ready(); !ready && !x.View.Side(share.To.Other()).Serves() {
			t.Add("health/not-ready", actions.Warn, st.Name, "users may get errors after they return: %s", why)
		}
	}
	plan, err := p.plan(env, w, Abort)
	if err == nil {
		plan.Findings = actions.Fold(t)
	}
	return plan, err
}

func buildPromote(ctx context.Context, env *actions.Env, w services.World, st services.Present) (*actions.Plan, error) {
	share := st.Share()
	if holder, err := lock.FindHolder(ctx, env, w, st.Service.Service); err == nil && holder == "" {
		return nil, advice.Errorf("promote: %w: no run is watching the canary of %s; resume its run on the machine that started it, or end it: %s", actions.ErrNoWay, st.Name, advice.Action("service.rollback", st.Target()))
	}
	p := steered{Service: st.Name, Colour: share.To, Percent: share.Percent}
	for _, x := range st.Proxies {
		if x.View != nil && x.View.Canary == share && p.Proxies == nil { // one is enough for the swap to see
			p.Proxies = []string{x.Name}
		}
	}
	var t services.Findings
	t.Add("canary/promote", actions.Note, st.Name, "all users move to %s without further stages; the swap still watches it, and rolls back if it fails", share.To)
	plan, err := p.plan(env, w, Promote)
	if err == nil {
		plan.Findings = t
	}
	return plan, err
}

func (p steered) plan(env *actions.Env, w services.World, kind string) (*actions.Plan, error) {
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	// As seen by an abort.
	m := &moving{World: w, env: env, s: s, p: Params{Service: s.Name, Proxies: p.Proxies, From: p.Colour, To: p.Colour.Other(), Back: true}}
	if m.proxies, err = find(w, m.p); err != nil {
		return nil, err
	}
	// Each kind has a lock of its own, so that a promotion cannot hold up an abort.
	target := fleet.Target{Kind: fleet.KindProxy, Scope: s.Name, Name: "canary", ID: kind + "/" + s.Name, Environment: s.Environment}
	plan := &actions.Plan{Kind: kind, Urgent: kind == Abort, Targets: []fleet.Target{target}, Parallel: len(p.Proxies)}
	if kind == Abort {
		plan.Title, plan.Steps = fmt.Sprintf("abort the canary of %s: %s has %d %%", s.Name, p.Colour, p.Percent), m.abortSteps()
		plan.Outcome = fmt.Sprintf("The %d %% of users on %s return to %s. No downtime.", p.Percent, p.Colour, p.Colour.Other())
		if p.StopOld {
			plan.Steps = append(plan.Steps, stopCanaryStep(env, w, s, p.Colour))
		}
	} else {
		plan.Title, plan.Steps = fmt.Sprintf("promote %s %s from %d %% to all users", s.Name, p.Colour, p.Percent), m.promoteSteps(p.Colour)
		plan.Outcome = fmt.Sprintf("All users move to %s now. No downtime.", p.Colour)
		DeclareWorkOn(env, s, plan.Steps)
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}

// abortSteps ends the canary on all proxies at once. They never switch colours: once the swap
// has done that, its workers have to move back too.
func (m *moving) abortSteps() (steps []actions.Step) {
	late := advice.Errorf("too late to abort: the swap has switched users to %s. If it was killed, roll back its run; otherwise let it end, and run: %s", m.p.From, advice.Action("service.rollback", m.s.Target()))
	for _, x := range m.proxies {
		st := m.switchStep(x)
		end := st.Do
		st.Key, st.Name, st.Together = services.StepEndCanary, "end the canary on "+x.Spec().Name, ""
		st.Do = func(ctx context.Context, pr actions.Progress) error {
			if v := livestate.ReadProxies(ctx, []*traffic.Proxy{x})[0]; v != nil && v.Live == m.p.From {
				return actions.LeftOut(late)
			}
			return end(ctx, pr)
		}
		steps = append(steps, services.Stays(st))
	}
	// The swap may have been about to raise the share, or to switch.
	return append(steps, services.Check(actions.Step{Target: m.s.Target(), Stage: 1, Key: services.StepStillLive, Name: fmt.Sprintf("check that users stay on %s", m.p.To)},
		func(ctx context.Context, _ actions.Progress) error {
			away := slices.DeleteFunc(slices.Clone(m.p.Proxies), func(name string) bool { return !m.away[name] })
			all := services.Without{World: m.World, Silent: away}.Proxies(m.s.Name)
			for range patience {
				if err := retry.Sleep(ctx, stagePace); err != nil {
					return err
				}
				for i, v := range livestate.ReadProxies(ctx, all) {
					if v != nil && v.Live == m.p.From {
						return late
					} else if v != nil && v.Splits() {
						return fmt.Errorf("%s sends %d %% to %s again; repeat the abort", all[i].Spec().Name, v.Canary.Percent, v.Canary.To)
					}
				}
			}
			return nil
		}))
}

func (m *moving) promoteSteps(to fleet.Colour) []actions.Step {
	x, all := m.proxies[0], traffic.Share{To: to, Percent: 100}
	return []actions.Step{{
		Target: x.Target(m.s.Environment), Key: services.StepShare, Name: fmt.Sprintf("send 100 %% to %s on %s", to, x.Spec().Name), Timeout: x.Allow(switchLimit),
		Final: "the swap continues by itself; roll the swap back instead", Done: reached(x, all),
		Do: func(ctx context.Context, _ actions.Progress) error { return raise(ctx, x, all, false) },
	}, services.Check(actions.Step{Target: m.s.Target(), Stage: 1, Key: services.StepStillLive, Name: fmt.Sprintf("wait for the swap to switch to %s", to), Timeout: followLimit},
		func(ctx context.Context, _ actions.Progress) error {
			for {
				switch v := livestate.ReadProxies(ctx, m.proxies)[0]; {
				case v == nil || v.Unknown():
				case v.Live == to:
					return nil
				case v.Canary.To != to:
					return fmt.Errorf("users are back on %s; see the swap's run for the reason", v.Live)
				}
				if !retry.Rest(ctx, stagePace, nil) {
					return advice.Errorf("%s gets all users of %s, but no run has switched to it; resume the swap, or run: %s", to, x.Spec().Name, advice.Action("service.rollback", m.s.Target()))
				}
			}
		})}
}
