package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// compares reports whether this execution is compared as it goes. For a rollback, see judgeRollback.
func (x *run) compares() bool {
	return x.plan.Compare != nil && x.r.env.Comparer != nil && !x.undo && !x.plan.Urgent
}

func (x *run) setComparison(p actions.Place, notes actions.Notes) actions.StepRecord {
	return x.change(p.Steps[0], func(s *actions.StepRecord) { s.Notes = s.Notes.WithComparisonOf(notes) })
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

// compareWave judges the places where steps have acted and have not waited for the judge themselves. A
// run that has failed is judged too, so that the next attempt knows what it broke.
func (x *run) compareWave(steps []int) {
	defer x.pauseForLosses()

	x.mu.Lock()
	hasFailed := x.stop == actions.Failed && x.plan.Waves && x.broken == nil
	goesOn := x.stop == "" && x.pausedFor == nil
	x.mu.Unlock()
	if !x.compares() || !(goesOn || hasFailed) {
		return
	}

	var places []actions.Place
	records := x.picture().Steps
	for _, p := range x.plan.Places(steps, records) {
		p.Failed = slices.ContainsFunc(p.Steps, func(i int) bool { return records[i].Status == actions.Failed })
		stayedDown := p.Failed && x.plan.Steps[p.Steps[0]].Expects.WasDown
		isOpen := p.Before != "" && !p.Passed && x.lastLookAt(p).at.IsZero()
		if isOpen && hasActed(p, records) && !stayedDown && x.stillOwns(p) {
			places = append(places, p)
		}
	}
	x.judgeBetweenSteps(places)
}

func hasActed(p actions.Place, records []actions.StepRecord) bool {
	return slices.ContainsFunc(p.Steps, func(i int) bool { return records[i].Ran() })
}

func (x *run) stillOwns(p actions.Place) bool { return x.ownershipOf(p.Steps[0]).ctx.Err() == nil }

// judgeBetweenSteps collects the losses that the run must pause for.
func (x *run) judgeBetweenSteps(places []actions.Place) {
	if len(places) == 0 {
		return
	}
	x.showComparing(places)
	defer x.showComparing(nil)

	ctx, cancel := context.WithCancel(x.ctx)
	defer cancel()
	defer context.AfterFunc(x.r.leaving, cancel)()
	first := places[0].Steps[0]
	var results []actions.Comparison
	x.readAcrossLosses(x.collecting(ctx, first), first, func(ctx context.Context) bool {
		results = x.r.env.Comparer.Compare(ctx, x.r.env, x.plan, places, x.consent)
		return slices.ContainsFunc(results, func(c actions.Comparison) bool { return c.Lost != nil })
	})
	if ctx.Err() != nil || x.recordComparisons(places, results) != nil { // the run has been stopped, and its notes say what is open
		return
	}
	if output := x.takeOutput(first, nil); output.Lines != nil && x.picture().Steps[first].Notes[actions.NoteLog] == nil {
		output.Lines = cleanLines(output.Lines)
		x.change(first, func(s *actions.StepRecord) {
			if s.Status == actions.Failed { // it had only its own notes to show
				s.Notes = s.Notes.With(actions.NoteLastLines, slices.Clone(lastLinesOf(output))...)
			}
		})
		x.saveOutput(first, output)
		x.recordLater(first)
	}

	for i, result := range results {
		p := places[i]
		if judged := x.plan.Compare.Judged; judged != nil {
			if err := judged(p.Target, result); err != nil {
				x.addLoss(p.Steps[0], fmt.Sprintf("%s: its result cannot be stored: %v", p.Target.Name, err))
			}
		}

		counted := p.Failed && (x.plan.Compare.Tolerant || x.stopped())
		if result.Lost != nil && !counted {
			x.addLoss(p.Steps[0], result.Report...)
		}
	}
}

// judge waits until the places have settled, and records how they differ from before.
func (x *run) judge(ctx context.Context, places []actions.Place) ([]actions.Comparison, error) {
	results := x.r.env.Comparer.Compare(ctx, x.r.env, x.plan, places, x.consent)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return results, x.recordComparisons(places, results)
}

func (x *run) recordComparisons(places []actions.Place, results []actions.Comparison) error {
	var changed []actions.StepRecord
	for i, p := range places {
		changed = append(changed, x.change(p.Steps[0], func(s *actions.StepRecord) {
			s.Notes = s.Notes.WithComparisonOf(notesAfter(p, results[i], s.Notes))
			x.looks[p.Steps[0]] = lookAtPlace{time.Now(), x.acts}
		}))
	}
	return x.record(changed...)
}

func notesAfter(p actions.Place, c actions.Comparison, earlier actions.Notes) actions.Notes {
	notes := actions.Notes{actions.NoteCompared: c.Compared, actions.NoteAsked: c.Asked, actions.NoteRemarks: c.Remarks, actions.NoteUncompared: c.Uncompared, actions.NoteMended: c.Mended}
	if p.Passed { // a second look adds to the first
		for key, now := range notes {
			news := slices.DeleteFunc(slices.Clone(now), func(text string) bool { return slices.Contains(earlier[key], text) })
			notes[key] = slices.Concat(earlier[key], news)
		}
	}

	notes[actions.NoteWorked] = []string{cmp.Or(c.Good, p.Before)}
	for _, f := range c.Lost {
		notes[actions.NoteLost] = append(notes[actions.NoteLost], f.Affects...)
	}
	if p.Passed || c.Lost == nil {
		notes[actions.NotePassed] = []string{"yes"}
	}
	return notes
}

// noteBreakage makes the run pause after this wave if step i has broken its target.
func (x *run) noteBreakage(i int, why error) {
	broken, isBroken := errors.AsType[*actions.BrokenError](why)
	switch {
	case !isBroken || !x.compares():
	case x.plan.Compare.Tolerant && !errors.Is(why, actions.ErrHalt):
	case broken.Report != nil:
		x.addLoss(i, broken.Report...)
	default:
		x.addLoss(i, sanitize.Line(x.plan.Steps[i].Target.Name+": "+broken.Why))
	}
}

func (x *run) addLoss(step int, report ...string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.losses = append(x.losses, report...)
	x.lostAt = step
}

func (x *run) hasLosses() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.losses != nil
}

func (x *run) pauseForLosses() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.losses != nil && !slices.Contains(x.pausedFor, x.losses[0]) {
		x.pausedFor = slices.Concat(x.losses, x.pausedFor)
		x.pausedAt = x.lostAt
	}
}

// AwaitHealth implements actions.Conductor.
func (c conductor) AwaitHealth(ctx context.Context, a actions.Awaiting) (actions.Comparison, error) {
	x := c.run
	lane := x.laneOf(c.index)

	x.mu.Lock()
	places := x.plan.Places(lane, x.rec.Steps)
	x.mu.Unlock()
	if !x.compares() || places == nil {
		return actions.Comparison{}, nil
	}

	if a.Waiting == nil {
		a.Waiting = c.ReportWait
		defer c.ReportWait("")
	}
	if l := x.pools.byStep[c.index]; l != nil {
		l.onlyAwaitsHealth = true
	}
	places[0].Awaiting = a
	results, err := x.judge(ctx, places)
	if err != nil {
		return actions.Comparison{}, err
	}
	return results[0], results[0].Err()
}
