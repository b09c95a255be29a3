package team

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/store/timeline"
)

func TestFreeTextIsRedactedForTheTeam(t *testing.T) {
	const said = "cannot reach postgres://shop:planted@db"
	step := actions.StepRecord{Error: said, Output: []string{said}, Log: []string{said}}
	run := actions.RunRecord{Reason: said, Override: said, Error: said, Findings: []actions.Finding{{Text: said}}}

	for _, stored := range []string{
		*rowOf(step).Body, *rowOf(step).Log, body(run), body(actions.Request{Run: run}),
		body(actions.Hold{Why: said}), body(actions.Ack{Text: said, Note: said}), body(timeline.Event{Text: said, Reason: said}),
	} {
		if strings.Contains(stored, "planted") || !strings.Contains(stored, "shop:********@db") {
			t.Errorf("the database gets %s, want only the password masked", stored)
		}
	}
}
