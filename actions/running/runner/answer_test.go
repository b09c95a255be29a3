package runner_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
)

func holds(context.Context) error { return nil }

// Promise (data): What a guard could not check is a warning, blocks a plan that deletes data, and never blocks a rollback.
func TestAnswers(t *testing.T) {
	unseen := actions.Found(actions.NotChecked("g/unread", "x", "it is down"))
	for name, c := range map[string]struct {
		answer            actions.Answer
		destroys, urgent  bool
		findings, checked string
	}{
		"does not apply":        {answer: actions.DoesNotApply, destroys: true},
		"checked":               {answer: actions.Found().Or("g/none", "all is quiet", time.Now()), destroys: true, checked: "g/none"},
		"a finding":             {answer: actions.Found(actions.NewFinding("g/busy", actions.Note, "", "busy")).Or("g/none", "", time.Now()), destroys: true, findings: "note g/busy"},
		"no answer":             {findings: "warn g/silent"},
		"no answer for a part":  {answer: actions.Join("g", actions.DoesNotApply, actions.Answer{}), findings: "warn g/silent"},
		"not checked":           {answer: unseen, findings: "warn g/unread"},
		"not checked, destroys": {answer: unseen, destroys: true, findings: "block g/unread"},
		"not checked, way back": {answer: unseen, destroys: true, urgent: true, findings: "note g/unread"},
	} {
		w := &world{Dir: t.TempDir(), Steps: 1, Lanes: 1, Fail: -1}
		r := newRig(t, filepath.Join(t.TempDir(), "ledger.db"), w, runner.Options{},
			actions.Guard{Name: "g", Check: func(context.Context, *actions.Env, *actions.Plan) actions.Answer { return c.answer }})
		r.reg.Add(actions.Action{ID: "test.risk", Build: func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
			p := w.plan()
			if p.Urgent = c.urgent; c.destroys {
				p.Steps[0].Effects = actions.Destroys.On(p.Targets[0])
			}
			return p, nil
		}})
		p, err := r.reg.Build(t.Context(), r.env, "test.risk", []fleet.Target{{}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var findings, checked string
		for _, f := range p.Findings {
			findings += fmt.Sprint(f.Level, " ", f.ID())
		}
		for _, c := range p.Checks {
			checked += c.ID
		}
		if findings != c.findings || checked != c.checked {
			t.Errorf("%s: found %q, checked %q", name, findings, checked)
		}
	}
}

func TestPreconditions(t *testing.T) {
	w, r := newWorld(t, 1, 1)
	p := w.plan()
	p.Steps[0].Effects = actions.Destroys.On(p.Targets[0])
	if _, err := r.Start(t.Context(), p, confirmed); err == nil || !strings.Contains(err.Error(), "without a precondition") {
		t.Fatalf("a destructive step needs no proof: %v", err)
	}

	var now error
	w.requires = []actions.Precondition{{Text: "it is there", Holds: holds}, {Text: "it is unused", Holds: func(context.Context) error { return now }}}
	now = errors.New("no answer")
	rec := r.run(t, w.plan())
	if rec.Status != actions.Failed || rec.Steps[0].Acted || w.files() != "" || !strings.Contains(rec.Steps[0].Error, "cannot confirm that it is unused: no answer") {
		t.Fatalf("first run: %+v, files %q", rec.Steps, w.files())
	}
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.Failed || w.files() != "" {
		t.Fatalf("resume: %+v, files %q", rec.Steps, w.files())
	}
	now = actions.LeftOut(errors.New("kept"))
	if rec := r.run(t, w.plan()); statuses(rec) != "s" || w.files() != "" {
		t.Fatalf("left out: %+v, files %q", rec.Steps, w.files())
	}
	now = nil
	id, err = r.Resume(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.Succeeded || w.files() != "0" {
		t.Errorf("once it holds: %+v, files %q", rec.Steps, w.files())
	}
}

// Promise (data): A step that deletes data checks its target again just before it acts, in a rollback too.
func TestPreconditionsOfUndo(t *testing.T) {
	w, r := newWorld(t, 2, 1)
	p := w.plan()
	p.Steps[0].UndoEffects = actions.Destroys.On(p.Targets[0])
	if _, err := r.Start(t.Context(), p, confirmed); err == nil || !strings.Contains(err.Error(), "without a precondition") {
		t.Fatalf("a destructive undo needs no proof: %v", err)
	}

	now := errors.New("somebody uses it")
	w.undoRequires = []actions.Precondition{{Text: "it is unused", Holds: func(context.Context) error { return now }}}
	w.To, w.Fail = 2, 1
	rec := r.run(t, w.plan())
	if w.files() != "0" || !strings.Contains(rec.Steps[0].Error, "cannot confirm that it is unused") {
		t.Fatalf("automatic rollback: %+v, files %q", rec.Steps, w.files())
	}
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.Failed || w.files() != "0" {
		t.Fatalf("rollback: %+v, files %q", rec.Steps, w.files())
	}
	now = nil
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.RolledBack || w.files() != "" {
		t.Errorf("once it holds: %+v, files %q", rec.Steps, w.files())
	}
}
