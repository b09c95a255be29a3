package runner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
)

// stepID identifies a step of a run in every version of Ringside.
type stepID struct {
	key, part, target string
	nth               int // among the steps that agree in all the rest
}

// stepIDs returns the identity of each step.
func stepIDs(steps []actions.StepRecord) []stepID {
	ids, count := make([]stepID, len(steps)), map[stepID]int{}
	for i, s := range steps {
		id := stepID{key: s.Key, part: s.Part, target: s.Target.Key()}
		ids[i] = id
		ids[i].nth = count[id]
		count[id]++
	}
	return ids
}

// positions returns the position of each identity.
func positions(ids []stepID) map[stepID]int {
	at := make(map[stepID]int, len(ids))
	for i, id := range ids {
		at[id] = i
	}
	return at
}

// wasReached reports whether a run got as far as the step, and has not been rolled back since.
func wasReached(s actions.StepRecord) bool {
	return s.Ran() || s.Status == actions.Succeeded || s.Status == actions.Skipped
}

// fitToRun adapts a rebuilt plan to the run that it continues, which another version may have
// started with other steps. A step that the run lacks stays in the plan only if it is still
// ahead. A step that the plan lacks gets a stand-in, so that its record is kept.
func fitToRun(p *actions.Plan, run actions.RunRecord) error {
	planned, recorded := stepIDs(p.PendingSteps()), stepIDs(run.Steps)
	inPlan, inRun := positions(planned), positions(recorded)

	standIns := map[int][]actions.Step{} // by the position in the plan that they follow
	after := -1
	for k, was := range run.Steps {
		if i, ok := inPlan[recorded[k]]; ok {
			after = i
			continue
		}
		if !p.Undo && was.Status != actions.Succeeded && was.Status != actions.Skipped {
			return fmt.Errorf("run %s cannot be resumed: its step %q is not part of a %s plan in this version and configuration; roll the run back, or make a new plan", run.ID, was.Name, run.Kind)
		}
		s := standIn(was)
		if len(p.Steps) > 0 {
			s.Stage = p.Steps[max(0, after)].Stage
		}
		standIns[after] = append(standIns[after], s)
	}

	// Backwards, so that each step knows what the run has done after it.
	var steps []actions.Step
	stages, lanes := map[int]bool{}, map[string]bool{} // those with a step that the run has passed
	for i, s := range slices.Backward(p.Steps) {
		for _, extra := range slices.Backward(standIns[i]) {
			steps = append(steps, extra)
		}
		k, known := inRun[planned[i]]
		switch behind := lanes[planned[i].target] || len(stages) > 1 || len(stages) == 1 && !stages[s.Stage]; {
		case known:
			if run.Elsewhere == "" { // another bastion may reach the same host at another address
				keepIdentities(s, run.Steps[k].Effects)
			}
			if steps = append(steps, s); wasReached(run.Steps[k]) {
				stages[s.Stage], lanes[planned[i].target] = true, true
			}
		case p.Undo: // it never ran
		case behind:
			p.Findings = append(p.Findings, actions.Finding{Guard: "upgrade", Key: "step-passed", Level: actions.Note, Subject: s.Target.String(),
				Text: fmt.Sprintf("skips the new step %q: the run has already passed that point", s.Name)})
		default:
			steps = append(steps, s)
		}
	}
	slices.Reverse(steps)
	p.Steps = append(standIns[-1], steps...)

	var err error
	if p.Recorded, err = matchRecords(p, run); err == nil {
		actions.Renumber(p.Recorded)
	}
	return err
}

// standIn returns a step for a record that the plan has no step for. It does nothing, and a
// rollback names it among the steps that cannot be undone.
func standIn(was actions.StepRecord) actions.Step {
	return actions.Step{Key: was.Key, Part: was.Part, Name: was.Name, Target: was.Target, Once: true,
		Final: "this version and configuration have no such step",
		Done:  func(context.Context) (bool, error) { return true, nil }}
}

// matchRecords returns the run's steps in the order and with the names that the plan has for
// them. Index is still the position in the run, or -1 for a step that is new to it.
func matchRecords(p *actions.Plan, run actions.RunRecord) ([]actions.StepRecord, error) {
	out, inRun := p.PendingSteps(), positions(stepIDs(run.Steps))
	for i, id := range stepIDs(out) {
		k, known := inRun[id]
		if !known {
			out[i].Index = -1
			continue
		}
		delete(inRun, id)
		was := run.Steps[k]
		was.Rename(out[i].Name)
		was.Stage, was.Final = out[i].Stage, cmp.Or(was.Final, out[i].Final)
		was.Effects = out[i].Effects
		was.Notes = was.Notes.Without(actions.NoteWaitsFor).Without(verdict.NoteMeasuredUsers).Without(verdict.NoteDoubtedUsers)
		if was.Notes[actions.NotePaused] != nil {
			was.Notes = maps.Clone(was.Notes)
			delete(was.Notes, actions.NotePaused)
			delete(was.Notes, actions.NoteBroke)
		}
		out[i] = was
	}
	if len(inRun) > 0 {
		return nil, fmt.Errorf("run %s has changed since its plan was made; nothing was started: try again", run.ID)
	}
	return out, nil
}

// keepIdentities makes a rebuilt step name the hosts that its run was planned for.
func keepIdentities(s actions.Step, recorded []actions.Effect) {
	for _, was := range recorded {
		if was.Identity == "" || was.Target.Kind != fleet.KindHost {
			continue
		}
		for _, effects := range [][]actions.Effect{s.Effects, s.UndoEffects} {
			for i, e := range effects {
				if e.Identity != "" && e.Target.Key() == was.Target.Key() {
					effects[i].Identity = was.Identity
				}
			}
		}
	}
}
