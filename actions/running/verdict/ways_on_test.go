package verdict

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestAnOvertakenRunGetsNoAdvice(t *testing.T) {
	shop := fleet.Target{Kind: fleet.KindService, Name: "shop"}
	for _, inPlace := range []bool{true, false} {
		r := &actions.RunRecord{Status: actions.Failed, Steps: []actions.StepRecord{
			{Status: actions.Succeeded, Acted: true, Effects: actions.TakesDown.InManner(actions.WithService, shop)},
			{Status: actions.NotStarted},
		}}
		r.Consent.Moves = []actions.Move{{Service: "shop", From: "1", To: "2", InPlace: inPlace}}
		if !ContinuingHelps(r) || !UndoingHelps(r) {
			t.Fatal("a run that has only failed lacks advice")
		}

		r.MarkOvertaken()
		if ContinuingHelps(r) || UndoingHelps(r) {
			t.Errorf("in place: %v; a resume or a rollback is advised", inPlace)
		}
		if got := describeUsers(r); !strings.Contains(got[0], "took over decides") {
			t.Errorf("got %q, want no guess about the site", got)
		}
	}
}
