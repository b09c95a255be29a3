package runner

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// glanceLimit is all the time that a rollback's wave spends on noting what works.
const glanceLimit = 2 * time.Second

// planOfRollback returns the plan by which a rollback is judged, or nil. A stop is not compared, but its
// rollback starts containers.
func (x *run) planOfRollback() *actions.Plan {
	startsContainer := func(s actions.Step) bool {
		return slices.ContainsFunc(s.UndoEffects, func(e actions.Effect) bool { return e.Is(actions.Starts, fleet.KindContainer) })
	}

	switch {
	case !x.undo, x.r.env.Comparer == nil, x.plan.WhyUncompared != "":
	case x.plan.Compare != nil:
		return x.plan
	case slices.ContainsFunc(x.plan.Steps, startsContainer):
		judged := *x.plan
		judged.Compare = &actions.Comparing{Settle: 2 * time.Second}
		return &judged
	}
	return nil
}

// placesToUndo returns one place for each target of the steps: the one where the run lost something, or
// else its first. A rollback that moves users has a watch of its own, and a host that goes off has no health.
func (x *run) placesToUndo(steps []int) (places []actions.Place) {
	if x.planOfRollback() == nil {
		return nil
	}

	all := make([]int, len(x.plan.Steps))
	for i := range all {
		all[i] = i
	}
	isUndone := map[int]bool{}
	for _, i := range steps {
		isUndone[i] = x.plan.Steps[i].Undo != nil
	}
	needsNoJudge := func(i int) bool {
		return isUndone[i] && slices.ContainsFunc(x.plan.Steps[i].UndoEffects, func(e actions.Effect) bool {
			return e.Verb == actions.SendsUsers || e.Is(actions.TakesDown, fleet.KindHost)
		})
	}

	records := x.picture().Steps
	position := map[fleet.Target]int{}
	for _, p := range x.plan.Places(all, records) {
		if !slices.ContainsFunc(p.Steps, func(i int) bool { return isUndone[i] }) || slices.ContainsFunc(p.Steps, needsNoJudge) {
			continue
		}

		p.Passed = false
		if at, known := position[p.Target]; !known {
			position[p.Target] = len(places)
			places = append(places, p)
		} else if records[p.Steps[0]].Notes[actions.NoteLost] != nil {
			places[at] = p
		}
	}
	return places
}

// noteBeforeRollback is for a run that has succeeded, and so has kept no readings. What does not answer
// at once is not compared.
func (x *run) noteBeforeRollback(steps []int) {
	places := slices.DeleteFunc(x.placesToUndo(steps), func(p actions.Place) bool { return p.Before != "" })
	if len(places) == 0 || x.stopped() {
		return
	}

	ctx, cancel := context.WithTimeout(x.starting, glanceLimit)
	defer cancel()
	x.r.env.Comparer.Note(ctx, x.r.env, x.planOfRollback(), places)
	for _, p := range places {
		x.setComparison(p, actions.Notes{actions.NoteWorked: {p.Before}}) // it is recorded with the step
	}
}

// judgeRollback comes after the last wave, so that it holds nothing up. Where something is broken, it
// fails a step: the loss then stands, and the rollback can be tried again.
func (x *run) judgeRollback(undone []int) {
	records := x.picture().Steps
	places := slices.DeleteFunc(x.placesToUndo(undone), func(p actions.Place) bool { return hasActed(p, records) || !x.stillOwns(p) })

	ctx, cancel := context.WithCancel(x.ctx)
	defer cancel()
	defer context.AfterFunc(x.r.leaving, cancel)()

	for some := range slices.Chunk(places, actions.DefaultParallel) {
		x.showComparing(some)
		results := x.r.env.Comparer.Compare(ctx, x.r.env, x.planOfRollback(), some, x.consent)
		x.showComparing(nil)

		for i, p := range some {
			result := actions.Comparison{Uncompared: []string{"whether it works after the rollback"}}
			if ctx.Err() == nil {
				result = results[i]
				x.noteLookAt(p)
			}
			last := p.Steps[slices.IndexFunc(p.Steps, func(step int) bool { return slices.Contains(undone, step) })]
			x.recordRollback(p, last, result)
		}
	}
}

func (x *run) recordRollback(p actions.Place, lastUndone int, result actions.Comparison) {
	notes := notesAfter(p, result, nil)
	notes[actions.NoteJudgedBack] = []string{"yes"}
	delete(notes, actions.NotePassed)
	if result.Lost == nil {
		delete(notes, actions.NoteWorked)
	}
	_ = x.record(x.setComparison(p, notes)) // a failure ends the run

	if broken := result.Err(); broken != nil {
		x.result(lastUndone, actions.Failed, actions.Alone(fmt.Errorf("%s: rolled back, but %w", x.plan.Steps[lastUndone].Name, broken)))
	}
}
