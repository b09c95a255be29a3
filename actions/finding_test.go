package actions_test

import (
	"testing"

	"ringside/actions"
)

func TestFoldFindings(t *testing.T) {
	f := func(subject, text string) actions.Finding {
		return actions.Finding{Guard: "state", Level: actions.Note, Subject: subject, Text: text}
	}
	got := actions.Fold([]actions.Finding{f("sw1", "is on"), f("", "all"), f("sw3", "is off"), f("sw2", "is on"), f("", "all")})
	want := []actions.Finding{f("sw[1-2]", "is on"), f("", "all"), f("sw3", "is off"), f("", "all")}
	if len(got) != len(want) {
		t.Fatalf("%+v", got)
	}
	for i := range want {
		if got[i].Line() != want[i].Line() {
			t.Errorf("%+v, want %+v", got[i], want[i])
		}
	}
}
