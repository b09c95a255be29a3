package guards

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// SafeTargets finds a subset of a blocked plan's targets that the action can safely run on
// together. If only some can be included, earlier targets take priority. It returns nil if
// there are none.
//
// The search uses only the guards, to avoid querying each target repeatedly. It then builds
// a full plan to confirm the result.
func SafeTargets(ctx context.Context, env *actions.Env, r *actions.Registry, blocked *actions.Plan, args actions.Args) []fleet.Target {
	var kept []fleet.Target
	var try func([]fleet.Target)
	try = func(more []fleet.Target) {
		if len(more) == 0 || ctx.Err() != nil {
			return
		}
		targets := slices.Concat(kept, more)
		var steps []int
		for i, s := range blocked.Steps {
			if slices.Contains(targets, s.Target) || !slices.Contains(blocked.Targets, s.Target) {
				steps = append(steps, i)
			}
		}

		part := blocked.Only(steps...)
		part.Targets = targets
		part.Findings, _ = r.Ask(ctx, env, part, actions.EveryStep|actions.WhileNarrowing)
		switch {
		case !part.Blocked():
			kept = part.Targets
		case len(more) > 1:
			try(more[:len(more)/2])
			try(more[len(more)/2:])
		}
	}
	try(blocked.Targets)
	if len(kept) == 0 || len(kept) == len(blocked.Targets) {
		return nil
	}
	if p, err := r.Build(ctx, env, blocked.Kind, kept, args); err != nil || p.Blocked() {
		return nil
	}
	return kept
}
