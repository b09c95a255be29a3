package swap

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/safe"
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
