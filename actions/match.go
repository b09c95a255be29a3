package actions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
)

// stepID identifies a step of a run in every version of Ringside.
type stepID struct {
	key, part, target string
	nth               int // among the steps that agree in all the rest
}

// stepIDs returns the identity of each step.
func stepIDs(steps []StepRecord) []stepID {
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

// PendingSteps returns the initial records for a plan's steps.
func (p *Plan) PendingSteps() []StepRecord {
	out := make([]StepRecord, len(p.Steps))
	for i, s := range p.Steps {
		out[i] = StepRecord{Index: i, Key: cmp.Or(s.Key, p.Kind), Part: s.Part, Stage: s.Stage, Name: s.Name, Target: s.Target, Status: Pending,
			Effects: s.recordedEffects(p.Undo)}
		if s.Undo == nil {
			out[i].Final = cmp.Or(s.Final, "this step cannot be undone")
		}
	}
	return out
}

// passed reports whether a run got as far as the step, and has not been rolled back since.
func (s StepRecord) passed() bool { return s.Ran() || s.Status == Succeeded || s.Status == Skipped }

// fit adapts a rebuilt plan to the run that it continues, which another version may have
// started with other steps. A step that the run lacks stays in the plan only if it is still
// ahead. A step that the plan lacks gets a stand-in, so that its record is kept.
func (p *Plan) fit(run RunRecord) error {
	planned, recorded := stepIDs(p.PendingSteps()), stepIDs(run.Steps)
	inPlan, inRun := positions(planned), positions(recorded)

	standIns := map[int][]Step{} // by the position in the plan that they follow
	after := -1
	for k, was := range run.Steps {
		if i, ok := inPlan[recorded[k]]; ok {
			after = i
			continue
		}
		if !p.Undo && was.Status != Succeeded && was.Status != Skipped {
			return fmt.Errorf("run %s cannot be resumed: its step %q is not part of a %s plan in this version and configuration; roll the run back, or make a new plan", run.ID, was.Name, run.Kind)
		}
		s := standIn(was)
		if len(p.Steps) > 0 {
			s.Stage = p.Steps[max(0, after)].Stage
		}
		standIns[after] = append(standIns[after], s)
	}

	// Backwards, so that each step knows what the run has done after it.
	var steps []Step
	stages, lanes := map[int]bool{}, map[string]bool{} // those with a step that the run has passed
	for i, s := range slices.Backward(p.Steps) {
		for _, extra := range slices.Backward(standIns[i]) {
			steps = append(steps, extra)
		}
		k, known := inRun[planned[i]]
		switch behind := lanes[planned[i].target] || len(stages) > 1 || len(stages) == 1 && !stages[s.Stage]; {
		case known:
			if run.Elsewhere == "" { // another bastion may reach the same host at another address
				s.keepIdentities(run.Steps[k].Effects)
			}
			if steps = append(steps, s); run.Steps[k].passed() {
				stages[s.Stage], lanes[planned[i].target] = true, true
			}
		case p.Undo: // it never ran
		case behind:
			p.Findings = append(p.Findings, Finding{Guard: "upgrade", Key: "step-passed", Level: Note, Subject: s.Target.String(),
				Text: fmt.Sprintf("skips the new step %q: the run is already past it", s.Name)})
		default:
			steps = append(steps, s)
		}
	}
	slices.Reverse(steps)
	p.Steps = append(standIns[-1], steps...)

	var err error
	if p.Recorded, err = p.records(run); err == nil {
		Renumber(p.Recorded)
	}
	return err
}

// standIn returns a step for a record that the plan has no step for. It does nothing, and a
// rollback names it among the steps that cannot be undone.
func standIn(was StepRecord) Step {
	return Step{Key: was.Key, Part: was.Part, Name: was.Name, Target: was.Target, Once: true,
		Final: "this version and configuration have no such step",
		Done:  func(context.Context) (bool, error) { return true, nil }}
}

// records returns the run's steps in the order and with the names that the plan has for
// them. Index is still the position in the run, or -1 for a step that is new to it.
func (p *Plan) records(run RunRecord) ([]StepRecord, error) {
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
		if was.Notes[NotePaused] != nil {
			was.Notes = maps.Clone(was.Notes)
			delete(was.Notes, NotePaused)
		}
		out[i] = was
	}
	if len(inRun) > 0 {
		return nil, fmt.Errorf("run %s has changed since its plan was made; nothing was started: try again", run.ID)
	}
	return out, nil
}

// Steps returns the steps that a run has once the approval adopts it. The Index of each is
// its position so far, or -1 if it is new; see Renumber.
func (a Approval) Steps(run RunRecord) ([]StepRecord, error) {
	if a.Plan == nil {
		return slices.Clone(run.Steps), nil
	}
	return a.Plan.records(run)
}

// Renumber sets the Index of each step to its position.
func Renumber(steps []StepRecord) {
	for i := range steps {
		steps[i].Index = i
	}
}

// ByTarget returns the steps that have the given key, by the name of their target.
func ByTarget(steps []StepRecord, key string) map[string]StepRecord {
	out := make(map[string]StepRecord, len(steps))
	for _, s := range steps {
		if s.Key == key {
			out[s.Target.Name] = s
		}
	}
	return out
}
