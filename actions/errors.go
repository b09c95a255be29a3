package actions

import (
	"errors"
	"fmt"
)

// Reasons why the runner starts nothing.
var (
	ErrReadOnly     = errors.New("ringside is read-only: nothing was started")
	ErrBlocked      = errors.New("a check blocks the plan: nothing was started")
	ErrNotConfirmed = errors.New("the plan was not confirmed: nothing was started")
	ErrNothingToDo  = errors.New("nothing to do")
	ErrStopping     = errors.New("ringside is shutting down: nothing was started")
	ErrNoLedger     = errors.New("there is no ledger (run history) to record the run in: nothing was started")
	// ErrBrokenLedger is wrapped by every error caused by the ledger's file or disk.
	ErrBrokenLedger = errors.New("the ledger cannot be used")

	// ErrNoWay means that there is nothing to switch or roll back to: no release in the idle
	// colour, or no step to undo. Unlike ErrNothingToDo, it means that the request was not
	// fulfilled.
	ErrNoWay = errors.New("nothing was changed")
)

// InProgress returns the error for an attempt to adopt a run whose process is alive.
func InProgress(run RunRecord) error {
	return fmt.Errorf("run %s is still in progress: %s", run.ID, Lock{Actor: run.Actor, Since: run.Created, Run: run.ID}.Holder())
}

// Observed is a short description of the state that a check found: "still running".
type Observed string

func (o Observed) Error() string { return string(o) }

// Unconfirmed explains why the effect of an accepted request cannot be verified. A step
// whose check returns it ends as Sent, never as Succeeded.
type Unconfirmed string

func (u Unconfirmed) Error() string { return string(u) }

// ErrHalfDone is Begun's answer for a step whose harmful part is over, and whose rest is owed.
var ErrHalfDone = errors.New("half done")

// Marks on the errors of steps, for errors.Is. They do not show in the text.
var (
	ErrNothingDone = errors.New("nothing was done")
	ErrLeftOut     = errors.New("left out")
	ErrAlone       = errors.New("unrelated to other steps")
	ErrSpared      = errors.New("not started")
	ErrHalt        = errors.New("no more steps may start")
)

type markedError struct{ cause, mark error }

func (m *markedError) Error() string        { return m.cause.Error() }
func (m *markedError) Unwrap() error        { return m.cause }
func (m *markedError) Is(target error) bool { return target == m.mark }

// NothingDone marks an error from Do or Undo to indicate that nothing changed, because the
// request was refused or never sent.
func NothingDone(err error) error {
	if err == nil {
		return nil
	}
	return &markedError{err, ErrNothingDone}
}

// LeftOut marks an error that must not stop the run: during a rollback, one unreachable
// target must not hold up the others. The step is skipped, with err as the reason.
func LeftOut(err error) error { return &markedError{err, ErrLeftOut} }

// Alone marks an error from Do as unrelated to other steps, so that it does not count
// towards StopAt.
func Alone(err error) error { return &markedError{err, ErrAlone} }

// Spared marks the error of a Detached step that has not begun, because an earlier step has failed.
// The step is pending again.
func Spared(err error) error { return &markedError{err, ErrSpared} }

// Halt marks an error from Do so that no further step starts, regardless of StopAt.
func Halt(err error) error { return &markedError{err, ErrHalt} }

// ErrMayStillRun matches the errors that MayStillRun has marked.
var ErrMayStillRun = errors.New("the work may still be running")

// MayStillRun marks the error of a step that has lost sight of its work on a host.
func MayStillRun(err error) error { return &markedError{err, ErrMayStillRun} }

// ErrStale matches the errors that Stale has marked.
var ErrStale = errors.New("the plan is out of date")

// Stale marks an error that no resume can get past, so that the run does not recommend one.
func Stale(err error) error { return &markedError{err, ErrStale} }

// ErrNotApproved means that a plan needs an approval that it does not have.
var ErrNotApproved = errors.New("nothing was started")
