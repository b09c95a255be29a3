package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestOnlyWhatCanHelpIsOffered(t *testing.T) {
	failedWith := func(note string) actions.StepRecord {
		return actions.StepRecord{Status: actions.Failed, Acted: true, Undoing: true, Notes: actions.Notes{note: {"1"}}}
	}
	left := actions.StepRecord{Status: actions.NotStarted}

	for name, c := range map[string]struct {
		steps       []actions.StepRecord
		back, helps bool
	}{
		"a lost connection":         {steps: []actions.StepRecord{failedWith("")}, helps: true},
		"a failed migration":        {steps: []actions.StepRecord{failedWith(actions.NoteStale), left}},
		"a failed command":          {steps: []actions.StepRecord{failedWith(actions.NoteExitCode)}},
		"a command with hosts left": {steps: []actions.StepRecord{failedWith(actions.NoteExitCode), left}, helps: true},
		"a rollback without backup": {steps: []actions.StepRecord{failedWith(actions.NoteStale)}, back: true},
		"and a silent host":         {steps: []actions.StepRecord{failedWith(actions.NoteStale), failedWith("")}, back: true, helps: true},
	} {
		if got := ContinuingHelps(&actions.RunRecord{Steps: c.steps, Back: c.back}); got != c.helps {
			t.Errorf("%s: got %t, want %t", name, got, c.helps)
		}
	}
}

func TestDowntimeIsNeverLeftOut(t *testing.T) {
	closes := actions.TakesDown.InManner(actions.WithService, fleet.Target{Name: "app"})
	opens := []actions.Effect{{Verb: actions.SendsUsers, Target: fleet.Target{Name: "web"}, Identity: "2"}}

	for status, want := range map[actions.Status]string{
		actions.NotStarted: "are still on 1.",
		actions.RolledBack: "are back on 1, after a downtime.",
		actions.Succeeded:  "may get no answer",
	} {
		r := &actions.RunRecord{Consent: actions.Consent{Moves: []actions.Move{{Service: "web", From: "1", To: "2"}}}}
		r.Steps = []actions.StepRecord{{Status: status, Acted: status != actions.NotStarted, Effects: closes}, {Status: actions.NotStarted, Effects: opens}}
		if got := strings.Join(describeUsers(r), " "); !strings.Contains(got, want) {
			t.Errorf("closing is %s: got %q, want %q", status, got, want)
		}
	}
}

func TestLimitsShareALineAndSilenceDoesNot(t *testing.T) {
	limits := []string{"hanging requests, which only HAProxy shows", "the configuration"}
	r := &actions.RunRecord{Ended: time.Now(), Consent: actions.Consent{Limits: limits, Unchecked: append(limits, "db1, which is silent")}}

	want := []string{"Not checked: db1, which is silent.", "Not checked: hanging requests (and 1 more)."}
	if got := Brief(r); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Lines(r); len(got) != 3 {
		t.Errorf("got %q, want all three", got)
	}
}

func TestAFailedWatchIsNamedOnce(t *testing.T) {
	r := &actions.RunRecord{Consent: actions.Consent{Moves: []actions.Move{{Service: "web", To: "2"}}}}
	r.Steps = []actions.StepRecord{{Key: "watch", Status: actions.Failed, Error: "blue failed after the switch: errors"}}

	if got, want := findCauses(r)[0].String(), "web 2 failed after the switch: errors"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	r.Steps[0].Error = "lost the connection"
	r.Steps[0].Notes = actions.Notes{actions.NoteInconclusive: {"true"}}
	if got, want := findCauses(r)[0].String(), "web 2 could not be judged: lost the connection"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStoppedUnitIsDownAndNeedsNoRollback(t *testing.T) {
	r := &actions.RunRecord{Status: actions.Failed, Steps: []actions.StepRecord{{
		Target:  fleet.Target{Kind: fleet.KindHost, Name: "web1"},
		Status:  actions.Failed,
		Acted:   true,
		Effects: actions.TakesDown.On(fleet.Target{Kind: fleet.KindUnit, Scope: "web1", Name: "app"}),
		Notes:   actions.Notes{actions.NoteDown: {"app"}, actions.NoteNothingToUndo: {"yes"}},
	}}}
	if got := FailureOf(r).State[0]; got != "Down: web1/app." || UndoingHelps(r) {
		t.Errorf("got %q and a rollback: %v, want it down and none", got, UndoingHelps(r))
	}
}

func TestARepeatedRollbackDoesNotReportWhatTheFirstOneFoundOut(t *testing.T) {
	ended := time.Now()
	drain := actions.StepRecord{Ended: ended, Notes: actions.Notes{actions.NoteTakenOut: {"web1 gets no visitors"}}}
	for workBegan, want := range map[time.Duration]int{-time.Second: 1, time.Minute: 0} {
		r := &actions.RunRecord{Back: true, Steps: []actions.StepRecord{drain, {Started: ended.Add(workBegan)}}}
		if got := describeDrained(r); len(got) != want {
			t.Errorf("with work %s after the drain's end: got %q, want %d lines", workBegan, got, want)
		}
	}
}

func TestASentenceAboutUsersReplacesTheListOfTargets(t *testing.T) {
	service := fleet.Target{Kind: fleet.KindService, Name: "web"}
	limits := []string{"hanging requests"}
	r := &actions.RunRecord{Status: actions.Failed, Ended: time.Now(), Targets: []fleet.Target{{Kind: fleet.KindBuild, Name: "web"}, service}}
	r.Consent = actions.Consent{Moves: []actions.Move{{Service: "web", From: "1", To: "2"}}, Limits: limits, Unchecked: limits}
	r.Steps = []actions.StepRecord{
		{Key: "healthy", Status: actions.Failed, Acted: true, Error: "it exited", Target: fleet.Target{Kind: fleet.KindContainer, Scope: "a", Name: "web-blue"}},
		{Status: actions.Skipped, Error: "no answer", Target: fleet.Target{Kind: fleet.KindEngine, Name: "b"}},
		{Status: actions.NotStarted, Target: service, Effects: []actions.Effect{{Verb: actions.SendsUsers, Target: service, Identity: "2"}}},
	}

	f := FailureOf(r)
	if want := []string{"Users of web are still on 1.", "Fix the cause and deploy again."}; !slices.Equal(f.State, want) {
		t.Errorf("got the state %q, want %q", f.State, want)
	}
	if want := []string{"Left out: b."}; !slices.Equal(f.Rest, want) {
		t.Errorf("got the rest %q, want %q", f.Rest, want)
	}
	if got := Lines(r); !slices.Contains(got, "Failed: a/web-blue.") {
		t.Errorf("got %q, want the whole verdict to keep the list", got)
	}
}

func TestADoubtIsSaidUnlessUsersWereMeasuredSince(t *testing.T) {
	doubted := actions.StepRecord{Status: actions.Succeeded, Notes: NoteUsersMayFail("web", "2", "requests are open")}
	r := &actions.RunRecord{Steps: []actions.StepRecord{doubted}}
	const want = "Users of web are on 2, which may not work: requests are open."
	if got := strings.Join(describeUsers(r), " "); got != want || FindUsersDoubt(r) == "" {
		t.Errorf("got %q and the doubt %q, want %q and a doubt", got, FindUsersDoubt(r), want)
	}

	r.Steps = append(r.Steps, actions.StepRecord{Notes: NoteUsersStay("web", "3")})
	if got := FindUsersDoubt(r); got != "" {
		t.Errorf("after users have left: got the doubt %q, want none", got)
	}
}
