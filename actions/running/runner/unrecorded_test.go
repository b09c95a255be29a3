package runner_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/actions"
)

// troubledLedger passes writes to trouble, once that is set.
type troubledLedger struct {
	actions.Ledger
	trouble atomic.Pointer[func() error]
}

func (l *troubledLedger) begin(trouble func() error) { l.trouble.Store(&trouble) }

func (l *troubledLedger) write() error {
	if trouble := l.trouble.Load(); trouble != nil {
		return (*trouble)()
	}
	return nil
}

func (l *troubledLedger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	if err := l.write(); err != nil {
		return err
	}
	return l.Ledger.Step(ctx, run, steps...)
}

func (l *troubledLedger) Adopt(ctx context.Context, id string, by actions.Actor, a actions.Approval, back bool) (actions.RunRecord, error) {
	if err := l.write(); err != nil {
		return actions.RunRecord{}, err
	}
	return l.Ledger.Adopt(ctx, id, by, a, back)
}

func fullDisk() error { return fmt.Errorf("%w: the disk is full", actions.ErrBrokenLedger) }

// The ledger gets into trouble during the last step of a group, which then fails.
func TestUndoDoesNotWaitForTheLedger(t *testing.T) {
	for _, name := range []string{"full", "hung", "taken over"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, r := newWorld(t, 3, 1)
			w.From, w.To, w.Fail = 0, 3, 2
			l, undone := &troubledLedger{Ledger: r.led}, make(chan struct{})
			r.env.Ledger = l
			w.at = func(point string, i int) {
				switch {
				case point == "before" && i == 2:
					l.begin(map[string]func() error{
						"full":       fullDisk,
						"hung":       func() error { <-undone; return nil },
						"taken over": func() error { return actions.TakenOver("another run has the lock") },
					}[name])
				case point == "undone" && i == 0:
					close(undone)
				}
			}
			id, err := r.Start(t.Context(), w.plan(), confirmed)
			if err != nil {
				t.Fatal(err)
			}
			rec, err := r.Wait(t.Context(), id)
			files, says := "", "Rolled back automatically."
			if name == "taken over" { // the targets are no longer this run's to change
				files, says = "01", "another run has the lock"
			}
			if err != nil || rec.Status != actions.Failed || w.files() != files || !strings.Contains(rec.Error, says) {
				t.Errorf("%s %s, files %q: %s %v", rec.Status, statuses(rec), w.files(), rec.Error, err)
			}
			if name == "hung" {
				r.ended(t, id, nil) // the ledger has caught up
			}
		})
	}
}

// A run with an all-or-nothing group can be rolled back while the ledger can only be read.
// Any other cannot, and no run can be resumed.
func TestRollbackWithFullLedger(t *testing.T) {
	for _, grouped := range []bool{true, false} {
		w, r := newWorld(t, 3, 1)
		if w.Fail = 2; grouped {
			w.From, w.To = 0, 2
		}
		rec := r.run(t, w.plan())
		l := &troubledLedger{Ledger: r.led}
		l.begin(fullDisk)
		r.env.Ledger = l
		if _, err := r.Resume(t.Context(), rec.ID, confirmed); err == nil {
			t.Error("resumed without a record")
		}
		id, err := r.Rollback(t.Context(), rec.ID, confirmed)
		if !grouped {
			if err == nil || w.files() != "01" {
				t.Errorf("files %q: %v", w.files(), err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if rec, _ = r.Wait(t.Context(), id); rec.Status != actions.RolledBack || w.files() != "" || !strings.Contains(rec.Error, "not recorded") {
			t.Errorf("%s, files %q: %s", rec.Status, w.files(), rec.Error)
		}
	}
}
