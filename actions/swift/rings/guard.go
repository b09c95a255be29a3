package rings

import (
	"context"
	"encoding/json"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Guard keeps a change of the rings apart from rolling maintenance and disk replacements, whichever
// comes first. A paused run has no locks, and so excludes nothing.
func Guard() actions.Guard { return actions.Guard{Name: "rings", Check: checkRivals} }

// disturbs reports whether an action takes copies away for long.
func disturbs(kind string) bool { return kind == "hosts.maintain" || kind == "swift.replace" }

func checkRivals(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
	concerned := Is(plan.Kind) || disturbs(plan.Kind)
	if !concerned || plan.Undo || env.Ledger == nil || len(env.Fleet.Clusters) == 0 {
		return actions.DoesNotApply
	}

	own := actions.RunRecord{Kind: plan.Kind, Params: plan.Params, Targets: plan.Targets}
	locks, _ := env.Ledger.Locks(ctx) // the guard of locks reports the error
	for _, l := range locks {
		if l.Run == plan.ID || l.Expired {
			continue
		}
		other, err := env.Ledger.Run(ctx, l.Run)
		if err != nil { // it is private to another account
			other = actions.RunRecord{Kind: l.Kind}
		}

		if excludes(own, other) || excludes(other, own) {
			f := block("moving", "too many copies could be away at once: %q is running, by %s; wait for it, or cancel it", l.Title, l.Holder())
			f.Run = l.Run
			return actions.Found(f)
		}
	}
	return actions.DoesNotApply
}

// excludes assumes the worst of a run whose details cannot be read.
func excludes(change, other actions.RunRecord) bool {
	if !Is(change.Kind) || !disturbs(other.Kind) {
		return false
	}
	var p params
	if json.Unmarshal(change.Params, &p) != nil || p.ID == "" || len(other.Targets) == 0 {
		return true
	}

	return slices.ContainsFunc(other.Targets, func(t fleet.Target) bool {
		if t.Kind == fleet.KindDevice {
			return t.Scope == p.Cluster.Name
		}
		return slices.Contains(p.Hosts, t.Name)
	})
}
