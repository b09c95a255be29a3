package swap

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// returnLimit is how long a person's rollback spends on asking the old colour.
const returnLimit = 2 * time.Second

// checkWorthReturning stops a rollback that would give users a server error where they now get a page.
func (m *moving) checkWorthReturning(ctx context.Context, x *traffic.Proxy, v *traffic.View) error {
	if actions.IsOverridden(ctx) || v.Live == m.p.To {
		return nil
	}
	if loss := findLossOnReturn(ctx, x, v, m.s.Gate.Path, m.p.To); loss != "" {
		anyway := advice.Action("service.rollback", m.s.Target())
		return actions.Stale(advice.Errorf("%s, so users are not moved. To go back anyway, run: %s --override REASON", loss, anyway))
	}
	return nil
}

// findLossOnReturn describes a page that every server of the old colour fails, and the live one does not. Silence proves nothing.
func findLossOnReturn(ctx context.Context, x *traffic.Proxy, v *traffic.View, gatePath string, old fleet.Colour) string {
	ctx, cancel := context.WithTimeout(ctx, returnLimit)
	defer cancel()

	paths := slices.Compact([]string{"/", gatePath})
	losses := make([]string, len(paths))
	safe.Each("ask "+string(old), paths, safe.AllAtOnce, func(i int, path string) {
		losses[i] = findLoss(old, path, func(c fleet.Colour) []sitecheck.Response { return visitServers(ctx, x, x.Addresses(v, c), path) })
	})
	return cmp.Or(losses...)
}

// visitServers returns the response of each. One that has given none has no status.
func visitServers(ctx context.Context, x *traffic.Proxy, addresses []string, path string) []sitecheck.Response {
	responses := make([]sitecheck.Response, len(addresses))
	safe.Each("ask a server of "+x.Name(), addresses, safe.AllAtOnce, func(i int, address string) {
		responses[i], _ = x.ServerAt(address).Visit(ctx, path)
	})
	return responses
}

// judgeReturn asks the same for the rollback of a run.
func (m move) judgeReturn(ctx context.Context, t *services.Findings, st services.Present) {
	proxies := m.world.Proxies(m.Service)
	for i, p := range st.Proxies {
		if p.View == nil || p.View.Live != m.To {
			continue
		}
		if loss := findLossOnReturn(ctx, proxies[i], p.View, st.Gate.Path, m.From); loss != "" {
			t.Add("back/failing", actions.Block, m.Service, "%s", loss)
		}
		return
	}
}

// readLocksAndVariables checks the locks. A rollback reads the variables beside it, so that they cost no round trip.
func (p Params) readLocksAndVariables(ctx context.Context, env *actions.Env, w services.World, t *services.Findings, st services.Present) (takeover []string) {
	var names []string
	var reading safe.Group
	if p.Back {
		reading.Go("compare the variables of "+st.Name, func() { names = findReturningVariables(ctx, w, st) })
	}
	takeover = lock.Lock{World: w, Service: st.Service.Service, Back: p.Back, Rival: p.Rival}.Check(ctx, t, env)
	reading.Wait()

	if names != nil {
		t.Lead("differs/variables-changed", st.Name, "these variables are rolled back too: %s", sanitize.Line(human.Few(names, 12)))
	}
	return takeover
}

// findReturningVariables names the variables of the Compose file that differ between the colours' web containers.
func findReturningVariables(ctx context.Context, w services.World, st services.Present) (names []string) {
	for _, live := range st.Colour(st.Live).Engines {
		old, _ := st.Colour(st.Live.Other()).On(live.Engine)
		e, isConfigured := w.Engine(live.Engine)
		if isConfigured && live.Container != nil && old.Container != nil {
			return compareVariables(ctx, e, live, old)
		}
	}
	return nil
}

func compareVariables(ctx context.Context, e *docker.Engine, sides ...deployed.EngineColour) []string {
	ctx, cancel := context.WithTimeout(ctx, returnLimit)
	defer cancel()

	specs, errs := make([]docker.Spec, len(sides)), make([]error, len(sides))
	safe.Each("read variables", sides, safe.AllAtOnce, func(i int, side deployed.EngineColour) {
		specs[i].Config.Env, errs[i] = e.VariablesOf(ctx, side.Container.ID)
		specs[i].Config.Env = slices.DeleteFunc(specs[i].Config.Env, func(variable string) bool { return isOfImage(variable, side.Record) })
	})
	if errors.Join(errs...) != nil {
		return nil
	}

	var v record.Variables
	v.Compare(specs[0], "", specs[1])
	return slices.Sorted(slices.Values(slices.Concat(v.Changed, v.Added, v.Removed)))
}

// isOfImage reports whether a variable is none of those that a release was recorded with.
func isOfImage(variable string, release *record.Release) bool {
	name, _, _ := strings.Cut(variable, "=")
	setsIt := func(p record.Part) bool {
		sealed, _ := p.Sealed()
		return slices.ContainsFunc(sealed.Config.Env, func(own string) bool { return strings.HasPrefix(own, name+"=") })
	}
	return release != nil && !slices.ContainsFunc(release.Parts, setsIt)
}
