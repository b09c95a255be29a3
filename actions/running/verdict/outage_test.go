package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
)

const stopJob = "ringside containers stop server/shop-migrate"

// deployInOutage returns a run whose job has been failing the live site for 20 s.
func deployInOutage() *actions.RunRecord {
	began := time.Unix(1000, 0)
	early := verdict.Outage{Service: "shop", Session: "a", Began: began, Since: began, Updated: began.Add(2 * time.Second), Why: "GET / returned 500"}
	late := early
	late.Updated = began.Add(20 * time.Second)
	late.Lasted = 20 * time.Second
	late.Job = "migrate"
	late.Errors = 96

	return &actions.RunRecord{Status: actions.Running, Alive: true, Actor: actions.Actor{Session: "a"}, Steps: []actions.StepRecord{
		{Key: "create", Status: actions.Succeeded, Notes: early.AddTo(nil)},
		{Key: "job/migrate", Status: actions.Running, Started: began, Notes: late.AddTo(early.AddTo(actions.Notes{verdict.NoteJobRuns: {"migrate", stopJob}}))},
	}}
}

func TestAnOutageIsInTheVerdictHoweverTheRunEnds(t *testing.T) {
	const want = "Outage: shop failed for at least 20 s during the job migrate: GET / returned 500. Users got 96 server errors. The old release was not seen to recover."
	for _, status := range []actions.Status{actions.Succeeded, actions.Failed, actions.Cancelled, actions.Interrupted, actions.RolledBack, actions.Running} {
		r := deployInOutage()
		r.Status = status
		r.Alive = false
		r.Back = status == actions.RolledBack
		if wasKilled := status == actions.Running; !wasKilled {
			r.Ended = time.Unix(2000, 0)
		}

		got := verdict.Brief(r)
		if text := strings.Join(got, "\n"); !slices.Contains(got, want) || strings.Count(text, "Outage") != 1 || !strings.Contains(text, stopJob) {
			t.Errorf("%s: got %q, want %q once, and the command that stops the job", status, got, want)
		}
	}
}

func TestAnAlarmIsOnlyAboutThePresent(t *testing.T) {
	r := deployInOutage()
	if got := verdict.Alarms(r); len(got) != 2 || !strings.HasSuffix(got[1], stopJob) {
		t.Errorf("got %q, want the outage and the command that stops the job", got)
	}

	r.Actor.Session = "b"
	if got := verdict.Alarms(r); got != nil {
		t.Errorf("after a resume: got %q, want none", got)
	}
}
