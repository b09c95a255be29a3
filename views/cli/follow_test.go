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

func TestAFailedUndoPrintsItsLinesOnce(t *testing.T) {
	f := newFollower(&Output{flags: new(Flags)}, nil, "r1", nil)
	lines := []string{"changed /etc/app.conf", "restored /etc/app.conf"}
	step := actions.StepRecord{Status: actions.Failed, Undoing: true, Output: lines, ForwardLines: 1, Notes: actions.Notes{actions.NoteLastLines: lines}}
	if got := f.outputToShow(actions.RunRecord{}, step); len(got) != 1 || got[0] != lines[1] {
		t.Errorf("got %q, want only %q", got, lines[1])
	}
}
