package guards

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
)

// describeHeldParts returns the block that a hold on a service puts on those targets that are its containers.
func describeHeldParts(env *actions.Env, h actions.Hold, targets []fleet.Target) []actions.Finding {
	held := findHeldParts(env, h, targets)
	if held == nil {
		return nil
	}

	remedy := "remove the hold"
	if h.Account != "" {
		remedy = "ask that account to remove the hold"
	}
	text := fmt.Sprintf("put on hold by %s %s: %s; %s is part of it; skip it or %s", h.By, describeEnd(h, env.Now()), h.Why, held[0], remedy)
	return []actions.Finding{actions.NewFinding("hold/held", actions.Block, h.Target.String(), text).Affecting(h.Identity())}
}

// findHeldParts returns those targets that belong to the service of a hold.
func findHeldParts(env *actions.Env, h actions.Hold, targets []fleet.Target) (held []fleet.Target) {
	for _, s := range identity.ListHeldServices(env, h) {
		parts := deployed.ListParts(env.Fleet, env.State(), s)
		for _, t := range targets {
			if slices.ContainsFunc(parts, func(part deployed.Part) bool { return part.Key() == t.Key() }) {
				held = append(held, t)
			}
		}
	}
	return held
}

// isWayBack reports whether a plan is any kind of rollback. A hold on a service stops none for the sake of its containers.
func isWayBack(p *actions.Plan) bool {
	return p.Undo || p.Urgent || strings.HasSuffix(p.Kind, ".rollback")
}
