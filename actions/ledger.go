package actions

import (
	"context"
	"time"

	"ringside/backends/fleet"
)

// Ledger stores runs, holds and locks. It is safe for concurrent use by several consoles on
// one machine. Package ledger implements it with SQLite.
type Ledger interface {
	// Begin atomically records a run with all its steps and locks its targets. If a target
	// is already locked, it returns a *HeldError.
	Begin(ctx context.Context, run RunRecord) error
	// Adopt atomically makes actor the owner of an inactive run and takes its locks, in
	// order to resume it or, if back is set, roll it back. It records the approval's reason
	// and override, if any, and returns the run with the steps that Approval.Steps gives it.
	// It fails if a live process is still executing the run.
	Adopt(ctx context.Context, id string, actor Actor, a Approval, back bool) (RunRecord, error)
	// Step atomically records the state of steps and returns once it is on disk. It returns a
	// TakenOver error if another process has taken over the run or one of its locks.
	Step(ctx context.Context, run string, steps ...StepRecord) error
	// SaveLog stores the tail of a log that a step is about to remove, replacing any log
	// that the step saved earlier.
	SaveLog(ctx context.Context, run string, step int, lines []string) error
	// End records a run's outcome and releases its locks.
	End(ctx context.Context, run string, status Status, message string, at time.Time) error
	// Run returns the run with the given ID or unique ID prefix, including saved logs.
	Run(ctx context.Context, id string) (RunRecord, error)
	// Runs returns runs, newest first, without saved logs.
	Runs(ctx context.Context, q RunQuery) ([]RunRecord, error)
	// Locks returns the locks held by live processes. If the error is an *AloneError, this
	// account's locks are still returned.
	Locks(ctx context.Context) ([]Lock, error)

	// Hold places a hold, or renews the one with the same key. Release ends one hold, and records
	// who did, unless by is empty.
	Hold(ctx context.Context, h Hold) error
	Release(ctx context.Context, h Hold, by string) error
	Holds(ctx context.Context) ([]Hold, error)

	// Acknowledgements are per account: other accounts on the machine do not see them.
	Acknowledge(ctx context.Context, a Ack) error
	Unacknowledge(ctx context.Context, a Ack, by string) error
	Acks(ctx context.Context) ([]Ack, error)

	// MissedSwitches returns the proxies that missed a switch, oldest first. SetLate replaces the list
	// for one service.
	MissedSwitches(ctx context.Context) ([]MissedSwitch, error)
	SetMissedSwitches(ctx context.Context, service string, list []MissedSwitch) error
	Close() error
}

// RunQuery filters runs. Zero fields match everything.
type RunQuery struct {
	Limit      int
	Unfinished bool
	Target     string // target key
	Kind       string
	Since      time.Time // started or ended since this time, including other accounts' runs

	// Lasting asks for the runs that LeftByRuns needs, however old they are. Only Except goes with it.
	Lasting bool
	Except  string // a run's ID

	// Partial, if set, is called with the reason if runs may be missing from the answer.
	Partial func(why error)
}

// MissedSwitch is a proxy that missed a switch because it was unreachable. Its users may still be on
// the previous colour. It is corrected once it responds again.
type MissedSwitch struct {
	Proxy fleet.Target `json:"proxy"` // Scope is the proxy's service
	Want  fleet.Colour `json:"want"`  // the colour its users should be on
	Why   string       `json:"why"`   // why it was unreachable
	Since time.Time    `json:"since"`
}
