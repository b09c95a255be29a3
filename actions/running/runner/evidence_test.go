package runner_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/base/evidence"
)

func TestAFailureKeepsItsProgramsOutput(t *testing.T) {
	w, r := newWorld(t, 3, 1)
	w.From, w.To = 1, 3
	p := w.plan()
	p.Steps[2].Do = func(ctx context.Context, _ actions.Progress) error {
		lines := append(slices.Repeat([]string{"noise"}, 500), "DB_PASSWORD=hunter2hunter2", "\x1b[31mKeyError")
		evidence.Keep(ctx, evidence.Output{Source: "app", Lines: lines, Quoted: ": KeyError"})
		evidence.Keep(ctx, evidence.Output{Source: "a bystander", Lines: []string{"fine"}})
		return actions.NothingDone(errors.New("it exited: KeyError"))
	}

	rec, err := r.env.Ledger.Run(t.Context(), r.run(t, p).ID)
	if err != nil {
		t.Fatal(err)
	}
	c := verdict.FailureOf(&rec).Causes[0]
	if strings.Contains(c.Why, "KeyError") || c.Source != "app" || len(c.LastLines) != evidence.ShownLines || len(rec.Steps[2].Log) != 502 {
		t.Errorf("got %#v, and a log of %d lines", c, len(rec.Steps[2].Log))
	}
	if all := fmt.Sprint(rec); strings.Contains(all, "hunter2") || strings.Contains(all, "\x1b") {
		t.Errorf("a secret or an escape was stored: %q", c.LastLines)
	}
	if verdict.UndoingHelps(&rec) {
		t.Error("it offers to undo a run that has undone itself")
	}
}

func TestASlowLogNeverHoldsUpTheWayBack(t *testing.T) {
	for returns, want := range map[bool]int{true: 2, false: 1} {
		w, r := newWorld(t, 3, 1)
		if returns {
			w.From, w.To = 1, 3
		}
		p := w.plan()
		more, undo := make(chan []string, 1), p.Steps[1].Undo
		p.Steps[1].Undo = func(ctx context.Context, pr actions.Progress) error {
			more <- []string{"first", "DB_PASSWORD=hunter2hunter2"}
			return undo(ctx, pr)
		}
		p.Steps[2].Do = func(ctx context.Context, _ actions.Progress) error {
			evidence.Keep(ctx, evidence.Output{Source: "app", Lines: []string{"last"}, More: more})
			return actions.NothingDone(errors.New("it exited"))
		}

		rec, err := r.env.Ledger.Run(t.Context(), r.run(t, p).ID)
		if err != nil {
			t.Fatal(err)
		}
		if log := rec.Steps[2].Log; len(log) != want || strings.Contains(fmt.Sprint(log), "hunter2") {
			t.Errorf("with a return %t: got %q, want %d redacted lines", returns, log, want)
		}
	}
}

func TestAStackTraceLeavesItsErrorInSight(t *testing.T) {
	for _, frame := range []string{"    at Query.run (/app/query.js:1:25)", "\tat a.B.run(B.java:7)", "/app/db.rb:3:in 'exec'"} {
		w, r := newWorld(t, 1, 1)
		p := w.plan()
		p.Steps[0].Do = func(ctx context.Context, _ actions.Progress) error {
			evidence.Keep(ctx, evidence.Output{Lines: append([]string{"no such column"}, slices.Repeat([]string{frame}, 30)...)})
			return actions.NothingDone(errors.New("it exited"))
		}

		got := r.run(t, p).Steps[0].Notes[actions.NoteLastLines]
		if len(got) != 4 || got[0] != "no such column" || !strings.Contains(got[3], "28 more frames") {
			t.Errorf("got %q, want the error, two frames and a count", got)
		}
	}
}
