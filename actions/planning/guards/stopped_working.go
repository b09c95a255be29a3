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
	notesOf := func(place actions.Place) actions.Notes { return p.Recorded[place.Steps[0]].Notes }

	var broken, unread []actions.Place
	for _, place := range p.Places(steps, p.Recorded) {
		switch acted := slices.ContainsFunc(place.Steps, func(i int) bool { return p.Recorded[i].Ran() }); {
		case acted && notesOf(place)[actions.NoteLost] != nil:
			broken = append(broken, place)
		case !acted && notesOf(place)[actions.NoteUnread] != nil:
			unread = append(unread, place)
		}
	}

	var found []actions.Finding
	if unread != nil {
		env.Comparer.Note(ctx, env, p, unread)
	}
	for _, place := range unread {
		if place.Unread != "" {
			found = append(found, actions.UnreadBefore(place.Target.Name, place.Unread))
		}
	}
	if broken == nil {
		return actions.FoundIfAny(found)
	}

	for i, c := range env.Comparer.Glance(ctx, env, p, broken) {
		outlook := "; if you resume, you accept that failure"
		if slices.ContainsFunc(broken[i].Steps, func(step int) bool { return p.Recorded[step].Status == actions.Failed }) {
			outlook = "; if you resume, you accept that failure, unless the failed step now fixes it"
		}

		for _, f := range c.Lost {
			if f.Text += outlook; f.About != nil {
				f.Text += " on all hosts of this run"
			}
			if slices.Contains(notesOf(broken[i])[actions.NoteLost], f.Affects[0]) {
				found = append(found, f)
			}
		}
	}
	return actions.FoundIfAny(found)
}
