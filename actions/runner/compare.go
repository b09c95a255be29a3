package runner

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// compares reports whether this execution is compared. The way back never waits for that.
func (x *run) compares() bool {
	return x.plan.Compare != nil && x.r.env.Comparer != nil && !x.undo && !x.plan.Urgent
}

// noteBefore stores what works where the steps are about to act. An earlier execution's note stays
// if it has acted there, since the present would already include its damage.
func (x *run) noteBefore(steps []int) {
	if !x.compares() || x.isPaused() || x.stopped() {
		return
	}

	records := x.picture().Steps
	places := slices.DeleteFunc(x.plan.Places(steps, records), func(p actions.Place) bool {
		begun := slices.ContainsFunc(p.Steps, func(i int) bool { return records[i].Ran() })
		ahead := slices.ContainsFunc(p.Steps, func(i int) bool { return x.phaseOf(i) == actions.Ahead })
		return !ahead || (begun && p.Before != "")
	})
	if len(places) == 0 {
		return
	}

	x.r.env.Comparer.Note(x.starting, x.r.env, x.plan, places)
	var changed []actions.StepRecord
	for _, p := range places {
		changed = append(changed, x.setComparison(p, actions.Notes{actions.NoteWorked: {p.Before}}))
	}
	_ = x.record(changed...) // a failure stops the run
}

func (x *run) setComparison(p actions.Place, notes actions.Notes) actions.StepRecord {
	return x.change(p.Steps[0], func(s *actions.StepRecord) { s.Notes = s.Notes.WithComparisonOf(notes) })
}

// compareWave pauses the run if the steps have broken something. Where a step has failed, the run's
// own limit on failures decides.
func (x *run) compareWave(steps []int) {
	if !x.compares() || x.isPaused() || x.stopped() {
		return
	}

	records := x.picture().Steps
	places := slices.DeleteFunc(x.plan.Places(steps, records), func(p actions.Place) bool {
		acted := slices.ContainsFunc(p.Steps, func(i int) bool { return records[i].Ran() })
		failed := slices.ContainsFunc(p.Steps, func(i int) bool {
			return records[i].Status == actions.Failed && len(records[i].Notes[actions.NoteOwed]) == 0
		})
		return p.Before == "" || !acted || failed
	})
	if len(places) == 0 {
		return
	}

	x.showComparing(places)
	defer x.showComparing(nil)
	_ = x.compare(x.starting, places) // the notes say how it ended
	x.pauseForLosses()
}

func (x *run) showComparing(places []actions.Place) {
	var names []string
	for _, p := range places {
		names = append(names, p.Target.Name)
	}

	x.mu.Lock()
	x.rec.Comparing, x.pic = fleet.Fold(names), nil
	x.mu.Unlock()
	x.r.changed()
}

// compare records how the places differ from before. It returns ErrPaused if something is lost.
func (x *run) compare(ctx context.Context, places []actions.Place) (verdict error) {
	results := x.r.env.Comparer.Compare(ctx, x.r.env, x.plan, places, x.consent)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	var changed []actions.StepRecord
	for i, c := range results {
		notes := actions.Notes{actions.NoteCompared: c.Compared, actions.NoteRemarks: c.Remarks, actions.NoteUncompared: c.Uncompared}
		for _, f := range c.Lost {
			notes[actions.NoteLost] = append(notes[actions.NoteLost], f.Affects...)
		}

		if c.Lost != nil {
			verdict, notes[actions.NoteWorked] = actions.ErrPaused, []string{places[i].Before}
			x.mu.Lock()
			x.losses, x.lostAt = append(x.losses, c.Report...), places[i].Steps[0]
			x.mu.Unlock()
		}
		changed = append(changed, x.setComparison(places[i], notes))
	}
	return cmp.Or(x.record(changed...), verdict)
}

func (x *run) pauseForLosses() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.losses != nil {
		x.pausedFor, x.pausedAt = slices.Concat(x.losses, x.pausedFor), x.lostAt
	}
}

// Compare implements actions.Conductor.
func (c conductor) Compare(ctx context.Context) error {
	x := c.run
	if !x.compares() {
		return nil
	}

	lane := slices.DeleteFunc(x.todo(), func(i int) bool { return x.plan.Steps[i].Target != x.plan.Steps[c.index].Target })
	places := x.plan.Places(lane, x.picture().Steps)
	if len(places) == 0 || places[0].Before == "" {
		return nil
	}
	return x.compare(ctx, places)
}
