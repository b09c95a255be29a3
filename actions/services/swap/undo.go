package swap

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Guards returns the checks for plans that move users. By the time a run is rolled back, the
// old colour may have died, been retired or received a new release, so it is checked like the
// target of any other rollback.
func Guards(w services.World) []actions.Guard {
	return []actions.Guard{{Name: "back", Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		p, ok := moveOf(plan)
		if !ok || !plan.Undo {
			return actions.DoesNotApply
		}
		s, err := services.Find(env, fleet.Target{Name: p.Service})
		if err != nil {
			return actions.Answer{} // unreachable: rebuilding the plan would have failed
		}
		st := services.Now(ctx, env, w, s)
		if !p.mayHaveMoved(st, plan.Recorded) {
			return actions.DoesNotApply // no users would be moved
		}
		st.Live = p.To
		var t services.Tell
		if now, _ := st.Colour(p.From).Release(); now.Digest != "" && now.Digest != p.Was.Digest {
			t.Add("back/replaced", actions.Block, s.Name, "users would not get their old release back: %s now has %s, not %s. Roll back the later deploy first: ringside runs rollback %s",
				p.From, version(now), cmp.Or(version(p.Was), "nothing"), now.Run)
		}
		judge(ctx, w, &t, st, true)
		contractOnRecord(ctx, env, &t, st, p.Contract)
		return actions.Found(unblocked(t.Findings)...)
	}}, resumed(w), {Name: "hold", Check: heldAround}, markerGuard(w)}
}

// mayHaveMoved reports whether users may be on a run's new colour. Those of a proxy that does not
// answer may be, if the run has begun a switch that it has not undone.
func (p Params) mayHaveMoved(st services.Present, steps []actions.StepRecord) bool {
	switched := slices.ContainsFunc(steps, func(s actions.StepRecord) bool {
		return (s.Key == services.StepSwitch || s.Key == services.StepSwitchAgain) && s.Acted && s.Status != actions.RolledBack
	})
	return p.Headless && st.Live == p.To || slices.ContainsFunc(st.Proxies, func(x impact.ProxyState) bool {
		return x.View == nil && switched || x.View != nil && (x.View.Live == p.To || x.View.Unknown())
	})
}

// resumed blocks the resume of a run that would move users to a colour that is stopped, or away from
// a contract migration that its plan did not know of, be it by its switch or by undoing it.
func resumed(w services.World) actions.Guard {
	return actions.Guard{Name: "resume", Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		p, ok := moveOf(plan)
		if !ok || plan.Undo || plan.Recorded == nil {
			return actions.DoesNotApply
		}
		s, err := services.Find(env, fleet.Target{Name: p.Service})
		if err != nil {
			return actions.Answer{} // unreachable: rebuilding the plan would have failed
		}
		st := services.Now(ctx, env, w, s)
		var t services.Tell
		leaves := func(c fleet.Colour, planned impact.Release) {
			if now, _ := st.Colour(c).Release(); now.Run == planned.Run {
				return
			}
			st := st
			st.Live = c
			Migrations(&t, st.Service, false, false)
			if c == p.To || plan.Kind != "service.deploy" { // its migration job brings the data forward
				contractOnRecord(ctx, env, &t, st, false)
			}
		}
		if !p.Contract && p.mayHaveMoved(st, plan.Recorded) { // a failure would undo the switch
			leaves(p.To, p.Will)
		}
		if from, to := st.Colour(p.From), st.Colour(p.To); st.Live != p.To {
			leaves(p.From, p.Was)
			if _, why := to.Up(); plan.Kind != "service.deploy" && !p.Headless && stopped(to) && !stopped(from) { // a deploy starts its colour
				t.Add("health/not-ready", actions.Block, s.Name, "%s is not ready for users: %s", p.To, why)
			}
		}
		if t.Findings == nil {
			return actions.DoesNotApply
		}
		return actions.Found(t.Findings...)
	}}
}

// heldAround reports the holds on a service's engines that a plan has not found by itself: those
// placed while it waited for confirmation, and all of them when a run is resumed or rolled back.
func heldAround(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
	if !slices.Contains([]string{"service.deploy", "service.swap", "service.rollback", "service.retire"}, plan.Kind) {
		return actions.DoesNotApply
	}
	var engines []fleet.Target
	for _, t := range plan.Targets {
		if s, err := services.Find(env, t); t.Kind == fleet.KindService && err == nil {
			engines = append(engines, Around(env, s)...)
		}
	}
	found := slices.DeleteFunc(actions.Held(ctx, env, engines), func(f actions.Finding) bool {
		return f.Unchecked || slices.Contains(plan.Findings, f) // the general guard reports unreadable holds
	})
	if len(found) == 0 {
		return actions.DoesNotApply // the general guard says that nothing is on hold
	}
	return actions.Found(found...)
}

// moveOf returns the parameters with which a plan moves users, whether as a swap, a
// rollback or the last part of a deploy.
func moveOf(plan *actions.Plan) (p Params, ok bool) {
	var into any = &p
	switch plan.Kind {
	case "service.swap", "service.rollback":
	case "service.deploy":
		into = &struct{ Swap *Params }{&p}
	default:
		return p, false
	}
	err := json.Unmarshal(plan.Params, into)
	return p, err == nil && p.To != ""
}

// stopped reports whether every engine responded and none is running a container of the
// colour.
func stopped(c *impact.ColourState) bool {
	return known(c) && !slices.ContainsFunc(c.Engines, func(p impact.EngineColour) bool {
		return p.Container != nil && p.Container.State == docker.Running
	})
}

// worseOff returns an error if undoing a switch would move a proxy's users from a colour
// that still responds to one that is known to be dead. Anything that cannot be read counts
// as alive, so an unreachable engine or proxy never blocks a rollback.
func (m *moving) worseOff(ctx context.Context, x *traffic.Proxy) error {
	if m.p.Was == (impact.Release{}) {
		return nil // first release: there is no earlier one to check
	}
	m.engines.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, services.AnswerLimit)
		defer cancel()
		m.seen = services.Look(ctx, services.Without{World: m.World, Silent: m.p.Proxies, Deaf: m.p.Deaf}, m.s)
	})
	stay := func(why string) error {
		return fmt.Errorf("users stay on %s, because %s cannot serve them: %s. Start %[2]s again or deploy a good release", m.p.To, m.p.From, why)
	}
	if stopped(m.seen.Colour(m.p.To)) {
		return nil
	}
	if old := m.seen.Colour(m.p.From); stopped(old) {
		_, why := old.Up()
		return stay(why)
	}
	for looks := 1; ; looks++ { // one failed health check is not enough
		v := services.Views(ctx, []*traffic.Proxy{x})[0]
		if v == nil || !v.Side(m.p.To).Serves() {
			return nil
		}
		ready, why := v.Side(m.p.From).Ready()
		if ready || v.Side(m.p.From).Serves() {
			return nil
		}
		if looks == patience {
			return stay(why)
		}
		select {
		case <-ctx.Done():
			return stay(why)
		case <-time.After(verifyPace):
		}
	}
}
