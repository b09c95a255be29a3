package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
)

// Begin atomically records a run with all its steps and locks its targets. If a live process
// holds one of the locks, it returns an *actions.HeldError.
func (l *Ledger) Begin(ctx context.Context, run actions.RunRecord) error {
	err := l.change(ctx, func(tx *sql.Tx) error {
		if err := insertRun(ctx, tx, run); err != nil {
			return err
		}
		if err := insertEvent(ctx, tx, timeline.RunBegan(run, run.Created, run.Reason, run.Override)); err != nil {
			return err
		}
		return lock(ctx, tx, run, run.FirstTerms().Takes())
	})
	if err == nil {
		l.owned.Store(run.ID, run.Actor.Session)
		_ = l.prune(ctx, time.Now()) // not fatal; the next run retries
	}
	return l.held(fmt.Sprintf("record the run %q", run.Title), err)
}

func insertRun(ctx context.Context, tx *sql.Tx, run actions.RunRecord) error {
	_, err := tx.ExecContext(ctx, `INSERT INTO runs (id, kind, title, params, actor, session, earlier, reason, override,
		status, error, created, ended, touched, targets, findings, back, consent, version) VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)`,
		run.ID, run.Kind, run.Title, text(run.Params), text(run.Actor), run.Actor.Session, text(run.Earlier), redact.Free(run.Reason), redact.Free(run.Override),
		run.Status, redact.Free(run.Error), stamp(run.Created), stamp(run.Ended), time.Now().UnixNano(), text(run.Targets), text(run.Findings), run.Back, text(run.Consent), run.Version)
	if err != nil {
		return err
	}
	for _, t := range unique(run.Targets) {
		if _, err := tx.ExecContext(ctx, "INSERT INTO run_targets (target, run) VALUES (?,?)", t.Key(), run.ID); err != nil {
			return err
		}
	}
	return insertSteps(ctx, tx, run)
}

func insertSteps(ctx context.Context, tx *sql.Tx, run actions.RunRecord) error {
	insert, err := tx.PrepareContext(ctx, `INSERT INTO steps (status, error, started, ended, output, done, total, unit, undoing, acted, saw, notes,
		key, part, stage, name, target, final, effects, run, idx) VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)`)
	if err != nil {
		return err
	}
	defer insert.Close()
	for _, s := range run.Steps {
		args := append(changing(s), s.Key, s.Part, s.Stage, s.Name, text(s.Target), s.Final, text(s.Effects), run.ID, s.Index)
		if _, err := insert.ExecContext(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

// replaceSteps stores the steps that an adopted run now has. Saved logs move with their steps.
func replaceSteps(ctx context.Context, tx *sql.Tx, run actions.RunRecord) error {
	for i, s := range run.Steps {
		if s.Index < 0 || s.Index == i {
			continue
		}
		// Negative at first, because the new position may still be taken.
		if _, err := tx.ExecContext(ctx, "UPDATE logs SET idx = ? WHERE run = ? AND idx = ?", -1-i, run.ID, s.Index); err != nil {
			return err
		}
	}
	for _, query := range []string{"UPDATE logs SET idx = -1 - idx WHERE run = ? AND idx < 0", "DELETE FROM steps WHERE run = ?"} {
		if _, err := tx.ExecContext(ctx, query, run.ID); err != nil {
			return err
		}
	}
	actions.Renumber(run.Steps)
	return insertSteps(ctx, tx, run)
}

// Adopt makes actor the owner of a run that no live process is executing, and takes the
// run's locks.
func (l *Ledger) Adopt(ctx context.Context, id string, actor actions.Actor, a actions.Approval, back bool) (run actions.RunRecord, err error) {
	err = l.change(ctx, func(tx *sql.Tx) error {
		found, err := load(ctx, tx, "WHERE id = ?", id)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			return unknown(id)
		}
		if run = found[0]; run.Alive {
			return actions.InProgress(run)
		}
		if run.Steps, err = a.Steps(run); err != nil {
			return err
		}
		if err := replaceSteps(ctx, tx, run); err != nil {
			return err
		}
		run.Earlier = append(run.Earlier, run.Actor)
		run.Back, run.Consent = back, a.Consent
		run.Actor, run.Reason, run.Override = actor, cmp.Or(a.Reason, run.Reason), cmp.Or(a.Override, run.Override)
		_, err = tx.ExecContext(ctx, "UPDATE runs SET actor = ?, session = ?, earlier = ?, reason = ?, override = ?, status = ?, error = '', ended = 0, back = ?, consent = ?, touched = ? WHERE id = ?",
			text(actor), actor.Session, text(run.Earlier), redact.Free(run.Reason), redact.Free(run.Override), actions.Running, back, text(run.Consent), time.Now().UnixNano(), id)
		if err != nil {
			return err
		}
		if err := insertEvent(ctx, tx, timeline.RunBegan(run, time.Now(), a.Reason, a.Override)); err != nil {
			return err
		}
		return lock(ctx, tx, run, a.Terms().Takes())
	})
	if err != nil {
		return actions.RunRecord{}, l.held("adopt run "+id, err)
	}
	l.owned.Store(id, actor.Session)
	run.Status, run.Error, run.Ended, run.Alive = actions.Running, "", time.Time{}, true
	return run, nil
}

// Step atomically records the state of steps and returns once it is on disk.
func (l *Ledger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	var lost error
	err := l.change(ctx, func(tx *sql.Tx) error {
		if lost = l.own(ctx, tx, run); lost != nil && !l.gaveWay(ctx, tx, run) {
			return lost
		}

		for _, s := range steps {
			if lost != nil && s.Status == actions.Running { // it may only say how its steps ended
				continue
			}
			args := append(changing(s), run, s.Index)
			res, err := tx.ExecContext(ctx, `UPDATE steps SET status = ?, error = ?, started = ?, ended = ?, output = ?,
				done = ?, total = ?, unit = ?, undoing = ?, acted = ?, saw = ?, notes = ? WHERE run = ? AND idx = ?`, args...)
			if err != nil {
				return err
			}
			if n, err := res.RowsAffected(); err != nil {
				return err
			} else if n != 1 {
				return fmt.Errorf("run %s has no step %d", run, s.Index)
			}
		}
		return nil
	})
	return l.wrap("record a step of run "+run, cmp.Or(err, lost))
}

// SaveLog stores the tail of a log that a step is about to remove, and returns once it is on
// disk.
func (l *Ledger) SaveLog(ctx context.Context, run string, step int, lines []string) error {
	err := l.change(ctx, func(tx *sql.Tx) error {
		if err := l.own(ctx, tx, run); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO logs (run, idx, lines) VALUES (?,?,?)", run, step, text(redact.Lines(lines)))
		return err
	})
	return l.wrap("save a log with run "+run, err)
}

// End records a run's outcome and releases its locks.
func (l *Ledger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	err := l.change(ctx, func(tx *sql.Tx) error {
		if err := l.own(ctx, tx, run); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "UPDATE runs SET status = ?, error = ?, ended = ? WHERE id = ?", status, redact.Free(message), stamp(at), run); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "DELETE FROM locks WHERE run = ?", run); err != nil {
			return err
		}
		return recordEnd(ctx, tx, run)
	})
	if err == nil {
		l.owned.Delete(run)
	}

	if errors.As(err, new(actions.TakenOver)) { // it still has the locks that the other run did not need
		err = errors.Join(err, l.change(ctx, func(tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, "DELETE FROM locks WHERE run IN (SELECT id FROM runs WHERE id = ? AND session = '')", run)
			return err
		}))
	}
	return l.wrap("record the end of run "+run, err)
}

// own updates a run's heartbeat. It fails if this process never owned the run or another
// process has adopted it.
func (l *Ledger) own(ctx context.Context, tx *sql.Tx, run string) error {
	session, _ := l.owned.Load(run)
	res, err := tx.ExecContext(ctx, "UPDATE runs SET touched = ? WHERE id = ? AND session = ?", time.Now().UnixNano(), run, session)
	if err != nil {
		return err
	}
	if n, err := res.RowsAffected(); err != nil || n == 1 {
		return err
	}
	var why string // recorded by lock, unless the run has since been adopted
	_ = tx.QueryRowContext(ctx, "SELECT error FROM runs WHERE id = ? AND session = ''", run).Scan(&why)
	return actions.TakenOver(cmp.Or(why, fmt.Sprintf("run %s does not belong to this process, or was taken over by another", run)))
}

// gaveWay reports whether this process's run has lost a lock, and nobody has adopted it since.
func (l *Ledger) gaveWay(ctx context.Context, tx *sql.Tx, run string) bool {
	session, _ := l.owned.Load(run)
	var actor actions.Actor
	err := tx.QueryRowContext(ctx, "SELECT actor FROM runs WHERE id = ? AND session = ''", run).Scan(into(&actor))
	return err == nil && session == actor.Session
}

// lock locks a run's targets. It takes over locks whose process is dead or has been
// overridden, and marks their runs as interrupted, so that they can be resumed or rolled
// back. If such a process wakes up, it finds that it no longer owns its run.
func lock(ctx context.Context, tx *sql.Tx, run actions.RunRecord, takes actions.Takings) error {
	now, stopped := time.Now(), map[string]bool{}
	for _, target := range unique(run.Locked()) {
		found, err := locks(ctx, tx, "WHERE l.target = ?", target.Key())
		if err != nil {
			return err
		}
		for _, held := range found {
			if held.Run == run.ID {
				continue
			}
			why, err := explainTaking(ctx, tx, run, takes, target, held)
			if err != nil {
				return err
			}
			if _, err := tx.ExecContext(ctx, "UPDATE runs SET status = ?, error = ?, session = '' WHERE id = ? AND status IN (?, ?)",
				actions.Interrupted, why, held.Run, actions.Pending, actions.Running); err != nil {
				return err
			}
			if !stopped[held.Run] {
				stopped[held.Run] = true
				if err := recordEnd(ctx, tx, held.Run); err != nil {
					return err
				}
			}
		}
		if _, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO locks (target, run, since) VALUES (?,?,?)", target.Key(), run.ID, now.UnixNano()); err != nil {
			return err
		}
	}
	return nil
}

// explainTaking returns why a run may take the lock on a target, for the record of the run that
// loses it. If it may not, the error is an *actions.HeldError.
func explainTaking(ctx context.Context, tx *sql.Tx, run actions.RunRecord, takes actions.Takings, target fleet.Target, held heldLock) (string, error) {
	took := fmt.Sprintf("; run %s took over the lock on %s", run.ID, target)
	switch {
	case !held.alive:
		return "its process died" + took, nil
	case slices.Contains(takes.TakenOver, held.Run):
		return actions.TakenOverBy(run).Error(), nil
	case slices.Contains(takes.Overridden, held.Run):
		return "it was overridden" + took, nil
	case slices.Contains(takes.Yielding, held.Run):
		holder, err := load(ctx, tx, "WHERE id = ?", held.Run)
		if err != nil || slices.ContainsFunc(holder, actions.RunRecord.Building) {
			return "it gave way to a rollback" + took, err
		}
	}
	return "", &actions.HeldError{Target: target, Lock: held.Lock}
}

// unique returns targets with duplicate keys removed, preserving order.
func unique(targets []fleet.Target) []fleet.Target {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(targets), func(t fleet.Target) bool {
		twice := seen[t.Key()]
		seen[t.Key()] = true
		return twice
	})
}

// changing returns the columns of a step that change while it runs.
func changing(s actions.StepRecord) []any {
	s = redact.Fields(s).(actions.StepRecord)
	return slices.Grow([]any{s.Status, s.Error, stamp(s.Started), stamp(s.Ended), text(s.Output), s.Done, s.Total, s.Unit, s.Undoing, s.Acted, s.Saw, text(s.Notes)}, 9)
}

// held is like wrap, but returns an *actions.HeldError unchanged, because callers check for
// it.
func (l *Ledger) held(doing string, err error) error {
	var h *actions.HeldError
	if errors.As(err, &h) {
		return h
	}
	return l.wrap(doing, err)
}
