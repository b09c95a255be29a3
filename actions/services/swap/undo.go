package swap

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/traffic"
)

// mayHaveMoved reports whether users may be on a run's new colour. Those of a proxy that does not
// answer may be, if the run has begun a switch that it has not undone.
func (p Params) mayHaveMoved(st services.Present, steps []actions.StepRecord) bool {
	switched := slices.ContainsFunc(steps, func(s actions.StepRecord) bool {
		switches := s.Target.Scope == p.Service && (s.Key == services.StepSwitch || s.Key == services.StepSwitchAgain)
		return switches && s.Acted && s.Status != actions.RolledBack
	})
	return p.Headless && st.Live == p.To || slices.ContainsFunc(st.Proxies, func(x deployed.ProxyState) bool {
		return x.View == nil && switched || x.View != nil && (x.View.Live == p.To || x.View.Unknown())
	})
}

// stopped reports whether every engine responded and none is running a replica of the
// colour.
func stopped(c *deployed.ColourState) bool {
	return known(c) && !slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		return slices.ContainsFunc(p.Replicas(), func(r deployed.Replica) bool { return r.Runs })
	})
}

// worseOff returns an error if undoing a switch would move a proxy's users from a colour
// that serves them to one that does not. Anything that cannot be read counts
// as alive, so an unreachable engine or proxy never blocks a rollback.
func (m *moving) worseOff(ctx context.Context, x *traffic.Proxy) error {
	if m.p.Was == (deployed.Release{}) {
		return nil // first release: there is no earlier one to check
	}
	m.engines.Do(func() {
		ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
		defer cancel()
		m.seen = services.Look(ctx, services.Without{World: m.World, Silent: m.p.Proxies, Deaf: m.p.Deaf}, m.s)
	})
	stay := func(why string) error {
		return services.NotRolledBack(labelled(m.p.To, m.p.Will), labelled(m.p.From, m.p.Was), why)
	}
	if stopped(m.seen.Colour(m.p.To)) {
		return nil
	}
	if old := m.seen.Colour(m.p.From); stopped(old) {
		_, why := old.Up()
		return stay(why)
	}
	for looks := 1; ; looks++ { // one failed health check is not enough
		v := livestate.ReadProxies(ctx, []*traffic.Proxy{x})[0]
		if v == nil || !v.Side(m.p.To).Serves() {
			return nil
		}
		ready, why := v.Side(m.p.From).Ready()
		if ready || v.Side(m.p.From).Serves() {
			m.tested.Do(func() {
				if !m.isForcedBack(ctx) {
					known := m.p
					known.LastUsers = listLastUsers(m.seen)
					m.whyStay = known.whyStay(ctx, m.p.servingTest(m.s), pageReader{m.p.reachable(m.World), m.s, x, v}, m.p.From)
				}
			})
			if m.whyStay != "" {
				return stay(m.whyStay)
			}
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

// notingForward returns a step's Do, which now sets hasGoneForward.
func (m *moving) notingForward(do func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		m.hasGoneForward.Store(true)
		return do(ctx, pr)
	}
}
