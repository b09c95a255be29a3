package unreverted

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Remedy is a command that puts right a part of what a run has left.
type Remedy struct {
	Purpose string // "roll the run back"
	Advice  *advice.Advice
}

func (r Remedy) String() string { return r.Purpose + ": " + r.Advice.String() }

// ExplainOtherVersion returns lines about a run that this version cannot resume: why, what its record says
// that it has left, and the commands that put that right. holds are those of the whole ledger.
func ExplainOtherVersion(run actions.RunRecord, holds []actions.Hold) []string {
	lines := []string{fmt.Sprintf("run %s cannot be resumed, because %s", run.ID, run.DescribeVersion())}

	var left []actions.Left
	if run.Status != actions.Succeeded {
		left = actions.LeftBy(&run)
	}
	if left != nil {
		lines = append(lines, "it may have left "+Describe(left))
	}

	var held []string
	for _, h := range holds {
		if wasPlacedBy(h, run) {
			held = append(held, h.Target.String())
		}
	}
	if held != nil {
		lines = append(lines, "it has left "+fleet.Fold(held)+" on hold")
	}

	for _, remedy := range ListRemedies(run, left) {
		lines = append(lines, remedy.String())
	}
	isIrreversible := func(s actions.StepRecord) bool { return s.Ran() && s.Final != "" }
	if run.CanUndo() && slices.ContainsFunc(run.Steps, isIrreversible) {
		lines = append(lines, "the rollback exits with 3 if it leaves a step that cannot be undone, such as a restart")
	}

	again := "then enter its command again"
	if run.Consent.Moves != nil {
		again += ", and accept the warning that its release was rolled back"
	}
	return append(lines, again)
}

// wasPlacedBy is true only for the holds that last as long as their run's work.
func wasPlacedBy(h actions.Hold, run actions.RunRecord) bool {
	isItsTarget := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Target.Key() == h.Target.Key() })
	isForItsDisk := run.Kind == "swift.replace" && isItsTarget && actions.IsReplacing(h.Purpose)
	return h.TurnIn() == run.ID || isForItsDisk
}

// ListRemedies returns the commands that end a run which cannot be resumed, in their order. What no rollback
// would start comes first, since only a host that works goes back into its pool.
func ListRemedies(run actions.RunRecord, left []actions.Left) (remedies []Remedy) {
	for _, l := range left {
		if start := startActions[l.Target.Kind]; l.Down && start != "" && isDownForGood(run, l.Target) {
			purpose := "start " + l.Target.String() + ", if it is still down"
			if l.Target.Kind == fleet.KindHost {
				purpose += " and has a BMC"
			}
			remedies = append(remedies, Remedy{purpose, advice.Action(start, l.Target)})
		}
	}

	rollback := advice.Command("runs rollback", run.ID)
	switch {
	case run.Back:
		return append(remedies, Remedy{"finish the rollback", rollback})
	case slices.ContainsFunc(left, actions.Left.IsOutOfPool):
		return append(remedies, Remedy{"roll the run back, which ends its drains", rollback})
	case run.CanUndo():
		return append(remedies, Remedy{"roll the run back", rollback})
	}
	return append(remedies, Remedy{"dismiss the run", advice.Command("runs dismiss", run.ID)})
}

// startActions has, by kind of target, the action that finishes an interrupted restart.
var startActions = map[string]string{
	fleet.KindContainer: "container.start",
	fleet.KindHost:      "power.on",
	fleet.KindInstance:  "instance.start",
	fleet.KindUnit:      "units.start",
}

// isDownForGood reports whether the step that has taken a target down cannot be undone.
func isDownForGood(run actions.RunRecord, t fleet.Target) bool {
	restartsIt := func(e actions.Effect) bool { return e.Restarts() && e.Target.Key() == t.Key() }
	return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
		return s.Ran() && s.Final != "" && slices.ContainsFunc(s.Effects, restartsIt)
	})
}

// adviseRemedy replaces the advice to resume a run of another version. Once that remedy has worked, the
// problem has the next.
func adviseRemedy(p *problem.Problem, run actions.RunRecord, left []actions.Left) {
	first := ListRemedies(run, left)[0]
	p.Advise("%s: %s", first.Purpose, first.Advice)
}
