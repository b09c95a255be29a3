package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// moving is the state shared by the steps of a plan that moves users: which proxies were
// skipped because they were unreachable.
type moving struct {
	services.World
	env     *actions.Env
	s       fleet.Service
	p       Params
	proxies []*traffic.Proxy

	mu   sync.Mutex
	away map[string]bool

	hasGoneForward atomic.Bool // so an undo is automatic, and no person has asked for it

	watch *verifying // nil if the plan only follows a switch

	hasCompared atomic.Bool // tryWithUsers has seen both colours with users

	engines sync.Once // populates the seen field before the first switch is undone
	seen    deployed.Service

	tested  sync.Once // so that the users of all proxies go the same way
	whyStay string
}

// there returns the proxies that were not skipped.
func (m *moving) there() (out []*traffic.Proxy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.proxies {
		if !m.away[x.Spec().Name] {
			out = append(out, x)
		}
	}
	return out
}

// anyProxyAnswers reports whether users can be moved without the server that a step has lost.
func (m *moving) anyProxyAnswers(ctx context.Context) bool {
	return slices.ContainsFunc(livestate.ReadRoutes(ctx, m.proxies), func(v *traffic.View) bool { return v != nil })
}

// noteSwitched is for a proxy that may have been skipped before its connection returned.
func (m *moving) noteSwitched(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.away, name)
}

// switchStep returns a step that switches one proxy. It is done when both the running proxy
// and its saved config use the new colour, and undone when both use the old one.
//
// A swap switches all proxies or none, apart from those already known to be unreachable. In
// a rollback, or when undoing a swap, each proxy is switched independently: an unreachable
// one is added to the list of late proxies and does not delay the others.
func (m *moving) switchStep(x *traffic.Proxy) actions.Step {
	name := x.Spec().Name
	free := m.p.Back || slices.Contains(m.p.Silent, name)
	var silent error // error from the last check; used by a single lane, so no race
	at := func(want fleet.Colour, free bool) func(context.Context) (bool, error) {
		return func(ctx context.Context) (bool, error) {
			ctx, cancel := bound.Silence(ctx, x.Allow(livestate.AnswerLimit))
			defer cancel()
			v, err := m.lookAroundSwitch(ctx, x, want)
			switch silent = err; {
			case err != nil && free:
				return false, actions.Observed(name + " does not answer")
			case err != nil:
				return false, err
			case v.Only(want):
				m.noteSwitched(name)
				_ = services.RecordSwitch(m.env, m.s, x, want, nil) // on failure, the next plan removes it from the list
				return true, nil
			case v.Live == want && v.Splits():
				return false, actions.Observed(fmt.Sprintf("%s sends %d %% to %s", name, v.Canary.Percent, v.Canary.To))
			case v.Unknown():
				return false, actions.Observed(fmt.Sprintf("the live colour of %s is unknown: %s", name, v.Why))
			}
			return false, actions.Observed(fmt.Sprintf("%s sends users to %s; its saved config says %s", name, v.LiveName, v.KeptName))
		}
	}
	move := func(from, to fleet.Colour, free bool) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, pr actions.Progress) error {
			ctx, cancel := context.WithTimeout(ctx, x.Allow(switchLimit))
			defer cancel()

			err := silent
			if err == nil {
				err = x.Switch(ctx, from, to)
			} else if !slices.Contains(m.there(), x) {
				return actions.LeftOut(err) // already reported
			}
			var moved *traffic.MovedError
			switch {
			case err == nil:
				return nil
			case errors.As(err, &moved):
				err = actions.NothingDone(err)
			case free && m.force(ctx, x, to):
				_ = services.RecordSwitch(m.env, m.s, x, to, err)
				return actions.LeftOut(advice.Errorf("users are on %s, but reloading %s would switch them back; once that is fixed, run: %s: %w", to, name, advice.Action("service.settle", m.s.Target()), err))
			case free:
				m.late(pr, x, to, err)
			}
			if !free || ctx.Err() != nil {
				return err
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.away == nil {
				m.away = map[string]bool{}
			}
			m.away[name] = true
			return actions.LeftOut(err)
		}
	}
	do, undo := move(m.p.From, m.p.To, free), move(m.p.To, m.p.From, true)
	if m.p.Back {
		do = m.switchBack(do)
	}
	return actions.Step{
		Target: x.Target(m.s.Environment), Key: services.StepSwitch, Name: fmt.Sprintf("switch %s to %s", name, m.p.To), Together: together,
		Timeout: 5*x.Allow(switchLimit) + m.testLimit(), // see tryWithUsers
		Done:    at(m.p.To, free), Do: do,
		Undone: at(m.p.From, true),
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if silent != nil {
				return undo(ctx, pr)
			}
			return m.undoSwitch(ctx, pr, x, undo)
		},
	}
}

// lookAroundSwitch reads a proxy. Traefik's responses count for a colour only between two readings
// that show it live, so it is counted on both sides of a switch. A rollback does not wait for a
// distant proxy's count before it; see countInBackground.
func (m *moving) lookAroundSwitch(ctx context.Context, x *traffic.Proxy, want fleet.Colour) (*traffic.View, error) {
	v, err := x.LookAtRoute(ctx)
	if err != nil {
		return nil, err
	}

	if isUrgent := m.p.Back && !v.Only(want); !isUrgent || x.Spec().SSH == "" {
		x.Count(ctx, v)
	}
	return v, nil
}

// countInBackground counts distant proxies while a rollback asks the old colour. Any later, the
// count would take the connections that the switch needs.
func countInBackground(ctx context.Context, proxies []*traffic.Proxy, views []*traffic.View) {
	for i, x := range proxies {
		if views[i] != nil && x.Spec().SSH != "" {
			copied := *views[i]
			safe.Go("count "+x.Name(), func() { x.Count(context.WithoutCancel(ctx), &copied) })
		}
	}
}

// force switches a running proxy whose saved config is inaccessible.
func (m *moving) force(ctx context.Context, x *traffic.Proxy, to fleet.Colour) bool {
	ctx, cancel := bound.Silence(ctx, x.Allow(livestate.AnswerLimit))
	defer cancel()
	return x.Force(ctx, to) == nil
}

// late adds a proxy to the list of late proxies and logs what that means for its users.
func (m *moving) late(pr actions.Progress, x *traffic.Proxy, to fleet.Colour, why error) {
	name := x.Spec().Name
	if x.Leave(to) == nil {
		pr.Log("%s will start with %s: its saved config was updated", name, to)
	}
	if err := services.RecordSwitch(m.env, m.s, x, to, why); err != nil {
		pr.Log("users of %s may stay on %s; once it is back, run: %s. Could not record this: %v", name, to.Other(), advice.Action("service.settle", m.s.Target()), err)
		return
	}
	pr.Log("users of %s may stay on %s until it is back; a running console then switches it, or run: %s", name, to.Other(), advice.Action("service.settle", m.s.Target()))
}

// Follow returns steps that switch the named late proxies to the live colour. Rolling back
// the run does not switch them back.
func Follow(env *actions.Env, w services.World, s fleet.Service, names []string, live fleet.Colour) ([]actions.Step, error) {
	if len(names) == 0 {
		return nil, nil
	}
	p := Params{Service: s.Name, Proxies: names, From: live.Other(), To: live}
	proxies, err := find(w, p)
	m := &moving{World: w, env: env, s: s, p: p, proxies: proxies}
	var out []actions.Step
	for _, x := range proxies {
		st := m.switchStep(x)
		st.Key, st.Name, st.Together = services.StepFollow, fmt.Sprintf("switch %s to %s, like the others", x.Spec().Name, live), ""
		move := st.Do
		st.Do = func(ctx context.Context, pr actions.Progress) error {
			if err := m.checkWorthFollowing(ctx, x); err != nil {
				return actions.NothingDone(err)
			}
			return move(ctx, pr)
		}
		st.Undo = func(context.Context, actions.Progress) error { return nil }
		st.Undone = func(context.Context) (bool, error) { return true, nil }
		out = append(out, st)
	}
	return out, err
}

// checkWorthFollowing fails if a proxy's users would leave a running colour for a stopped one.
func (m *moving) checkWorthFollowing(ctx context.Context, x *traffic.Proxy) error {
	limited, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()
	if st := services.Look(limited, services.WithoutProxies(m.World), m.s); !isOnlyStoppedColour(&st, m.p.To) {
		return nil
	}

	if v := livestate.ReadRoutes(ctx, []*traffic.Proxy{x})[0]; v != nil && v.Live != m.p.From {
		return nil // no user is known to lose anything, and an unknown colour needs its reload
	}
	return fmt.Errorf("users of %s stay on %s, because %s is not running. Start %[3]s, or move all users to %[2]s", x.Spec().Name, m.p.From, m.p.To)
}

// isOnlyStoppedColour reports whether c is known not to run, while the other colour may.
func isOnlyStoppedColour(st *deployed.Service, c fleet.Colour) bool {
	return stopped(st.Colour(c)) && !stopped(st.Colour(c.Other()))
}

// upLimit is how long a rollback waits for the previous colour to be up.
const upLimit = 10 * time.Second

// testLimit is the time for comparing the colours, of which the old one may be starting.
func (m *moving) testLimit() time.Duration {
	return m.s.Gate.Within + 3*gate.SlowHomeLimit + gate.UsersLimit
}

// upStep is the gate for a rollback: at least one proxy must report a server of the colour
// as up. That is enough for a release that was live before, and unreachable proxies cannot
// block it.
func (m *moving) upStep() actions.Step {
	return services.Check(actions.Step{Target: m.s.Target(), Key: services.StepUp, Name: fmt.Sprintf("check that %s is up", m.p.To), Timeout: upLimit + m.testLimit()}, func(unlimited context.Context, pr actions.Progress) error {
		ctx, cancel := context.WithTimeout(unlimited, upLimit)
		defer cancel()
		sure := services.Without{World: m.World, Silent: m.p.Silent}.Proxies(m.s.Name)
		if len(sure) == 0 {
			pr.Log("not checked: no proxy answers")
			return nil
		}
		for {
			why := "no proxy answers"
			views := livestate.ReadRoutes(ctx, sure)
			for i, v := range views {
				if v == nil {
					continue
				}
				side := v.Side(m.p.To)
				ready, reason := side.Ready()
				if ready || side.Serves() {
					countInBackground(ctx, sure, views)
					return m.checkWorthReturning(unlimited, sure[i], v)
				}
				why = reason
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s is not up: %s; users stay on %s", m.p.To, why, m.p.From)
			case <-time.After(verifyPace):
			}
		}
	})
}

// drainStep waits, up to the drain timeout, for the old colour's sessions to finish.
// Remaining streams stay open until the colour stops.
func (m *moving) drainStep() actions.Step {
	return services.Check(actions.Step{Target: m.s.Target(), Key: services.StepDrain, Name: fmt.Sprintf("drain %s", m.p.From), Timeout: m.p.Drain + 15*time.Second},
		func(ctx context.Context, pr actions.Progress) error {
			return services.Drain(ctx, pr, m.there(), m.p.From, m.p.Drain)
		})
}
