package swap

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/service"
)

// markerGuard blocks a swap through a proxy if the marker on the proxy's host does not
// match the configuration. It never checks rollbacks.
func markerGuard(w service.World) actions.Guard {
	return actions.Guard{Name: "marker", Check: func(ctx context.Context, _ *actions.Env, plan *actions.Plan) []actions.Finding {
		p, ok := moveOf(plan)
		if !ok || plan.Undo || p.Back {
			return nil
		}
		var t service.Tell
		var asked []string
		for _, x := range (service.Without{World: w, Silent: p.Silent}).Proxies(p.Service) {
			if host := x.Spec().SSH; !slices.Contains(asked, host) {
				asked = append(asked, host)
				if conflict := x.MarkerConflict(ctx); conflict != "" {
					t.Add("marker/conflict", actions.Block, host, "this may not be the intended proxy: its %s", conflict)
				}
			}
		}
		return t.Findings
	}}
}
