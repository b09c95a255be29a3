package unreverted

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Remedy is a command that puts right a part of what a run has left.
type Remedy struct {
	Purpose string // "to undo its steps"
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
	return append(lines, "to do its work after that, enter its command again")
}

// wasPlacedBy is true only for the holds that last as long as their run's work.
func wasPlacedBy(h actions.Hold, run actions.RunRecord) bool {
	isItsTarget := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Target.Key() == h.Target.Key() })
	isForItsDisk := run.Kind == "swift.replace" && isItsTarget && actions.IsReplacing(h.Purpose)
	return h.TurnIn() == run.ID || isForItsDisk
}

// ListRemedies returns the commands that end a run which cannot be resumed, in their order. What is down
// comes first, since only a host that works goes back into its pool.
func ListRemedies(run actions.RunRecord, left []actions.Left) (remedies []Remedy) {
	for _, l := range left {
		if start := startActions[l.Target.Kind]; l.Down && start != "" && !wasReplacing(run, l.Target) {
			remedies = append(remedies, Remedy{"if " + l.Target.String() + " is still down", advice.Action(start, l.Target)})
		}
	}

	dismiss := advice.Command("runs dismiss", run.ID)
	rollback := advice.Command("runs rollback", run.ID)
	switch {
	case run.Back:
		return append(remedies, Remedy{"to finish its rollback", rollback})
	case run.Kind == "service.rollback": // undoing it would return users to the release that they were to leave
		again := advice.Action(run.Kind, run.Targets[0])
		return append(remedies, Remedy{"if users are not back yet", again}, Remedy{"to end the run", dismiss})
	case slices.ContainsFunc(left, actions.Left.IsOutOfPool):
		return append(remedies, Remedy{"to undo its steps, and put back what it has drained", rollback})
	case run.CanUndo():
		return append(remedies, Remedy{"to undo its steps", rollback})
	}
	return append(remedies, Remedy{"to end the run", dismiss})
}

// startActions has, by kind of target, the action that finishes an interrupted restart.
var startActions = map[string]string{
	fleet.KindContainer: "container.start",
	fleet.KindHost:      "power.on",
	fleet.KindInstance:  "instance.start",
	fleet.KindUnit:      "units.start",
}

// wasReplacing reports whether a target was down to make way for another, so that only a rollback may start it.
func wasReplacing(run actions.RunRecord, t fleet.Target) bool {
	replaces := func(e actions.Effect) bool { return e.Manner == actions.ByReplacement && e.Target.Key() == t.Key() }
	return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return slices.ContainsFunc(s.Effects, replaces) })
}

// adviseRemedies replaces the advice to resume a run of another version.
func adviseRemedies(p *problem.Problem, run actions.RunRecord, left []actions.Left) {
	remedies := ListRemedies(run, left)
	texts := make([]string, len(remedies))
	for i, remedy := range remedies {
		texts[i] = remedy.String()
	}
	p.Do = "it cannot be resumed, because " + run.DescribeVersion() + "; " + strings.Join(texts, "; ")
	p.Advice = remedies[0].Advice
}
