package cli

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

func TestAPausedMaintenanceSaysSoOnce(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h1"}
	run := actions.RunRecord{ID: "r1", Status: actions.Failed, Steps: []actions.StepRecord{
		{Target: actions.Turns, Status: actions.Failed, Ended: time.Now(), Error: "paused at h1. To retry: resume"},
		{Target: host, Status: actions.Failed, Error: "exit code 1"},
		{Target: host, Status: actions.NotStarted, Error: "an earlier step failed"},
	}}
	run.Steps[0].Notes = actions.Notes{unreverted.NoteWavesAhead: {"h1"}}
	run.Steps[0].Advice = append(run.Steps[0].Advice, advice.Command("runs resume", run.ID))

	if got := RunVerdict(run).Error(); !strings.HasPrefix(got, "run r1 paused at h1\nto retry: resume\n") {
		t.Errorf("got the verdict %q, want the pause and its advice", got)
	}

	var said strings.Builder
	out := &Output{Err: &said, flags: &Flags{Output: "table"}, getenv: func(string) string { return "" }}
	out.IsTerminal = func(any) bool { return false }
	if newFollower(out, nil, run.ID, nil).printSteps(run); said.Len() > 0 {
		t.Errorf("the pause is also printed as a step: %s", &said)
	}
	if rows := resultRows(Job{}, out.trimForTable(run)); len(rows) != 1 || rows[0].Error != "exit code 1" {
		t.Errorf("got the table %+v, want only the host's error", rows)
	}

	out.flags.Output = "json"
	if rows := resultRows(Job{}, out.trimForTable(run)); len(rows) != 2 {
		t.Errorf("got the JSON rows %+v, want the waves too", rows)
	}
}
