package cli

import (
	"testing"

	"ringside/actions"
)

func TestFollowingALargeRunKeepsItsWarnings(t *testing.T) {
	f := newFollower(&Output{flags: new(Flags)}, nil, "r1", nil)
	run := actions.RunRecord{Steps: make([]actions.StepRecord, actions.ManyTargets+1)}
	step := actions.StepRecord{Status: actions.Succeeded, Output: []string{"a line"}}
	if got := f.outputToShow(run, step); got != nil {
		t.Errorf("a routine step prints %q", got)
	}

	step.Notes = actions.Notes{actions.NoteRemarked: {"yes"}}
	if got := f.outputToShow(run, step); len(got) != 1 {
		t.Errorf("a step with a warning prints %q, want its output", got)
	}
}
