package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/service"
	"ringside/backends/fleet"
	"ringside/backends/impact"
	"ringside/backends/traffic"
)

// moving is what the steps of one plan that move users know of one another: which
// proxies were left out, because they did not answer.
type moving struct {
	service.World
	env     *actions.Env
	s       fleet.Service
	p       Params
	proxies []*traffic.Proxy

	mu   sync.Mutex
	away map[string]bool

	engines sync.Once // reads seen, before the first switch is undone
	seen    impact.Service
}

// there are the proxies that were not left out.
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

// switchStep switches one proxy. It is done when users get the new colour and would
// after a reload too; it is undone when the same holds for the old one.
//
// Forward, all proxies switch or none, except those that were known to be silent. On the
// way back, a rollback or the undoing of a swap, each goes for itself: one that does not
// answer is put on the list of late proxies, and nobody waits for it.
func (m *moving) switchStep(x *traffic.Proxy) actions.Step {
	name := x.Spec().Name
	free := m.p.Back || slices.Contains(m.p.Silent, name)
	var silent error // how the last look ended; one lane, no race
	at := func(want fleet.Colour, free bool) func(context.Context) (bool, error) {
		return func(ctx context.Context) (bool, error) {
			ctx, cancel := context.WithTimeout(ctx, service.AnswerLimit)
			defer cancel()
			v, err := x.Look(ctx)
			switch silent = err; {
			case err != nil && free:
				return false, actions.Observed(name + " does not answer")
			case err != nil:
				return false, err
			case v.Live == want && v.Agrees():
				_ = service.Switched(m.env, m.s, x, want, nil) // else it is taken off the list by the next plan
				return true, nil
			}
			return false, actions.Observed(fmt.Sprintf("%s has %s live and keeps %s", name, v.LiveName, v.KeptName))
		}
	}
	move := func(from, to fleet.Colour, free bool) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, pr actions.Progress) error {
			err := silent
			if err == nil {
				err = x.Switch(ctx, from, to)
			} else if !slices.Contains(m.there(), x) {
				return actions.LeftOut(err) // told before
			}
			var moved *traffic.MovedError
			switch {
			case err == nil:
				return nil
			case errors.As(err, &moved):
				err = actions.NothingDone(err)
			case free && m.force(ctx, x, to):
				_ = service.Switched(m.env, m.s, x, to, err)
				return actions.LeftOut(fmt.Errorf("users have %s now, but a reload of %s would take them back; when that is mended, run: ringside services settle %s: %w", to, name, m.s.Name, err))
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
	return actions.Step{
		Target: x.Target(m.s.Environment), Name: fmt.Sprintf("switch %s to %s", name, m.p.To), Timeout: switchLimit, Together: together,
		Done: at(m.p.To, free), Do: move(m.p.From, m.p.To, free),
		Undone: at(m.p.From, true),
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if silent == nil {
				if err := m.worseOff(ctx, x); err != nil {
					return actions.NothingDone(err)
				}
			}
			return move(m.p.To, m.p.From, true)(ctx, pr)
		},
	}
}

// force switches a running proxy whose saved configuration is out of reach.
func (m *moving) force(ctx context.Context, x *traffic.Proxy, to fleet.Colour) bool {
	ctx, cancel := context.WithTimeout(ctx, service.AnswerLimit)
	defer cancel()
	return x.Force(ctx, to) == nil
}

// late puts a proxy on the list of late ones, and says what becomes of its users.
func (m *moving) late(pr actions.Progress, x *traffic.Proxy, to fleet.Colour, why error) {
	name := x.Spec().Name
	if x.Leave(to) == nil {
		pr.Log("%s has %s in its saved configuration now, and starts with it", name, to)
	}
	if err := service.Switched(m.env, m.s, x, to, why); err != nil {
		pr.Log("users who arrive at %s may stay on %s; when it answers again, run: ringside services settle %s. This could not be recorded: %v", name, to.Other(), m.s.Name, err)
		return
	}
	pr.Log("users who arrive at %s may stay on %s until it answers again; then an open console switches it, or run: ringside services settle %s", name, to.Other(), m.s.Name)
}

// Follow sends the users of proxies that missed a switch to the colour that all others
// have. Taking the run back leaves them there.
func Follow(env *actions.Env, w service.World, s fleet.Service, names []string, live fleet.Colour) ([]actions.Step, error) {
	if len(names) == 0 {
		return nil, nil
	}
	p := Params{Service: s.Name, Proxies: names, From: live.Other(), To: live}
	proxies, err := find(w, p)
	m := &moving{World: w, env: env, s: s, p: p, proxies: proxies}
	var out []actions.Step
	for _, x := range proxies {
		st := m.switchStep(x)
		st.Name, st.Together = fmt.Sprintf("switch %s to %s, as all others", x.Spec().Name, live), ""
		st.Undo = func(context.Context, actions.Progress) error { return nil }
		st.Undone = func(context.Context) (bool, error) { return true, nil }
		out = append(out, st)
	}
	return out, err
}

// upLimit is how long the colour that users go back to may take to be found up.
const upLimit = 10 * time.Second

// upStep is the gate of a way back: some proxy finds a server of the colour up. Users
// had it before, so more is not asked for, and nothing that is silent stands in the way.
func (m *moving) upStep() actions.Step {
	return service.Check(actions.Step{Target: m.s.Target(), Name: fmt.Sprintf("check that %s is up", m.p.To), Timeout: upLimit + 5*time.Second}, func(ctx context.Context, pr actions.Progress) error {
		ctx, cancel := context.WithTimeout(ctx, upLimit)
		defer cancel()
		sure := service.Without{World: m.World, Silent: m.p.Silent}.Proxies(m.s.Name)
		if len(sure) == 0 {
			pr.Log("not checked: no proxy answers")
			return nil
		}
		for {
			why := "no proxy answers"
			for _, v := range service.Views(ctx, sure) {
				if v == nil {
					continue
				}
				side := v.Side(m.p.To)
				if ok, reason := side.Ready(); ok || side.Serves() {
					return nil
				} else {
					why = reason
				}
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s is not up: %s; users stay on %s", m.p.To, why, m.p.From)
			case <-time.After(verifyPace):
			}
		}
	})
}

// drainStep waits until the old colour has no session left, for as long as it gets.
// Streams that go on stay until the colour is retired.
func (m *moving) drainStep() actions.Step {
	return service.Check(actions.Step{Target: m.s.Target(), Name: fmt.Sprintf("drain %s", m.p.From), Timeout: m.p.Drain + 15*time.Second},
		func(ctx context.Context, pr actions.Progress) error {
			return service.Drain(ctx, pr, m.there(), m.p.From, m.p.Drain)
		})
}
