package ledger

import (
	"testing"
	"time"

	"ringside/actions"
)

func TestARunThatEndsWhileItIsReadWasNotKilled(t *testing.T) {
	l, run := fresh(t), record("restart", 1)
	run.Actor = deadActor()
	if err := l.Begin(t.Context(), run); err != nil {
		t.Fatal(err)
	}
	read, err := l.loadOnce(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := l.hasSeemingKill(t.Context(), read); got || err != nil {
		t.Errorf("a killed run: got %v, %v; want no second reading", got, err)
	}

	if err := l.End(t.Context(), run.ID, actions.Succeeded, "", time.Now()); err != nil {
		t.Fatal(err)
	}
	if got, err := l.hasSeemingKill(t.Context(), read); !got || err != nil {
		t.Errorf("a run that has ended: got %v, %v; want a second reading", got, err)
	}
}
