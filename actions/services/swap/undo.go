package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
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

// stopped reports whether every engine responded and none is running a container of the
// colour.
func stopped(c *deployed.ColourState) bool {
	return known(c) && !slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		return p.Container != nil && p.Container.State == docker.Running
	})
}

// worseOff returns an error if undoing a switch would move a proxy's users from a colour
// that still responds to one that is known to be dead. Anything that cannot be read counts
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
		v := livestate.ReadProxies(ctx, []*traffic.Proxy{x})[0]
		if v == nil || !v.Side(m.p.To).Serves() {
			return nil
		}
		ready, why := v.Side(m.p.From).Ready()
		if ready || v.Side(m.p.From).Serves() {
			if why := m.whyOnlyNewAnswers(ctx, x, v); why != "" {
				return stay(why)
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

// whyOnlyNewAnswers returns how the old colour fails, if it does so twice where the new one answers. A
// proxy without health checks cannot tell that a release hangs.
func (m *moving) whyOnlyNewAnswers(ctx context.Context, x *traffic.Proxy, v *traffic.View) string {
	failure := func(c fleet.Colour) string {
		ctx, cancel := bound.Silence(ctx, x.Allow(livestate.AnswerLimit))
		defer cancel()

		addresses := x.Addresses(v, c)
		whys := make([]string, len(addresses))
		safe.Each("ask a colour", addresses, safe.AllAtOnce, func(i int, address string) {
			switch a, err := x.Direct(address)(ctx, m.s.Gate.Path); {
			case err != nil:
				whys[i] = "GET " + m.s.Gate.Path + " gets no answer"
			case sitecheck.Serving.Fails(a, nil):
				whys[i] = fmt.Sprintf("GET %s returns %d", m.s.Gate.Path, a.Status)
			default:
				cancel()
			}
		})
		if len(whys) == 0 {
			return ""
		}
		return slices.Min(whys) // "" if any server answers
	}

	if failure(m.p.From) == "" || failure(m.p.To) != "" {
		return ""
	}
	return failure(m.p.From)
}
