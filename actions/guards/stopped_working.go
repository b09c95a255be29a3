package guards

import (
	"context"
	"slices"

	"ringside/actions"
)

// checkStoppedWorking shows a resume what its run paused for, as far as that is still broken.
// Confirming the plan accepts it. What nobody has been told of yet is left to the runner, which pauses.
func checkStoppedWorking(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if !p.Continues() || p.Undo || p.Compare == nil || env.Comparer == nil {
		return actions.DoesNotApply
	}

	steps := make([]int, len(p.Steps))
	for i := range steps {
		steps[i] = i
	}
	pausedFor := func(place actions.Place) []string { return p.Recorded[place.Steps[0]].Notes[actions.NoteLost] }
	places := slices.DeleteFunc(p.Places(steps, p.Recorded), func(place actions.Place) bool {
		return pausedFor(place) == nil || !slices.ContainsFunc(place.Steps, func(i int) bool { return p.Recorded[i].Ran() })
	})
	if len(places) == 0 {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	for i, c := range env.Comparer.Glance(ctx, env, p, places) {
		for _, f := range c.Lost {
			if slices.Contains(pausedFor(places[i]), f.Affects[0]) {
				f.Text += "; resuming accepts that"
				found = append(found, f)
			}
		}
	}
	return actions.FoundIfAny(found)
}
