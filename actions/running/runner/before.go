package runner

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// noteBefore stores what works where the steps are about to act, and pauses the run if a host does not
// say. An earlier execution's note stays if it has acted there, since the present would already include
// its damage.
func (x *run) noteBefore(steps []int) {
	x.noteBeforeRollback(steps)
	if !x.compares() || x.isPaused() || x.stopped() {
		return
	}

	var places []actions.Place
	records := x.picture().Steps
	for _, p := range x.plan.Places(steps, records) {
		p.Begun = hasActed(p, records)
		if x.hasStepAhead(p.Steps) && (!p.Begun || p.Before == "") {
			places = append(places, p)
		}
	}
	if len(places) == 0 || !x.addHistory(places) {
		return
	}

	if x.readPatiently(places); x.stopped() {
		return
	}

	var changed []actions.StepRecord
	for _, p := range places {
		notes := actions.Notes{actions.NoteWorked: {p.Before}}
		leftToItsStep := x.plan.Compare.Tolerant || x.plan.TakesTurns() // which fails there without acting
		if x.isUnread(p) && !leftToItsStep {
			notes = actions.Notes{actions.NoteUnread: {p.Unread}}
			x.pauseBefore(p.Steps[0], actions.UnreadBefore(p.Target.Name, p.Unread).Line())
		}
		changed = append(changed, x.setComparison(p, notes))
	}
	_ = x.record(changed...) // a failure stops the run
}

func (x *run) hasStepAhead(steps []int) bool {
	return slices.ContainsFunc(steps, func(i int) bool { return x.phaseOf(i) == actions.Ahead })
}

// addHistory tells hosts what earlier runs and waves have left there. It pauses the run if it cannot.
func (x *run) addHistory(places []actions.Place) (ok bool) {
	if places[0].Target.Kind != fleet.KindHost {
		return true
	}

	if x.earlierLosses == nil {
		ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
		defer cancel()
		losses, err := actions.ReadLosses(ctx, x.r.env.Ledger)
		if err != nil {
			x.pauseBefore(places[0].Steps[0], fmt.Sprintf("cannot read what earlier runs broke: %v", err))
			return false
		}
		x.earlierLosses = losses
	}

	previous := map[fleet.Target]string{}
	for _, p := range x.passedPlaces() {
		previous[p.Target] = p.Before
	}
	for i, p := range places {
		places[i].Previous = previous[p.Target]
		places[i].Losses = slices.DeleteFunc(slices.Clone(x.earlierLosses[p.Target.Name]), func(l actions.Loss) bool { return l.Run == x.id })
	}
	return true
}

// readPatiently asks again where a host does not answer, since one login may just have been dropped.
func (x *run) readPatiently(places []actions.Place) {
	giveUp := time.Now().Add(patienceInRun)
	x.r.env.Comparer.Note(x.starting, x.r.env, x.plan, places)

	safe.Each("read a host again", places, safe.AllAtOnce, func(i int, _ actions.Place) {
		for first := true; x.isUnread(places[i]) && (first || time.Now().Before(giveUp)); first = false {
			if retry.Sleep(x.starting, askAgainAfter) != nil {
				return
			}
			x.r.env.Comparer.Note(x.starting, x.r.env, x.plan, places[i:i+1])
		}
	})
}

func (x *run) isUnread(p actions.Place) bool {
	return p.Unread != "" && !p.Begun && !x.consent.Covers(actions.UnreadBefore(p.Target.Name, p.Unread))
}

func (x *run) pauseBefore(step int, why string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pausedFor = append(x.pausedFor, sanitize.Line(why))
	x.pausedAt = step
}
