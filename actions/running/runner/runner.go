// Package runner carries out plans. It admits each wave and step against the consent that was
// given, records every step before and after it acts, and resumes and rolls back runs.
package runner

import (
	"context"
	"strings"
	"sync"
	"time"

	"ringside/actions"
)

// Options configures a Runner.
type Options struct {
	ReadOnly bool
	Parallel int    // maximum concurrent lanes for any plan; 0 means DefaultParallel
	Changed  func() // called when a run's state changes; must not block

	// ReconnectLimit is how long a run waits for a server that it has lost. With 0, the step fails instead.
	ReconnectLimit time.Duration

	// Concludes makes a resume end the group that was in progress, forward or back, and begin no other.
	// It suits plans that run one step at a time.
	Concludes bool
}

// Runner runs plans in the background and records each step in the ledger before and after
// it runs. It is safe for concurrent use.
type Runner struct {
	env  *actions.Env
	reg  *actions.Registry
	opts Options

	gate     sync.RWMutex    // read-locked while a run starts, so that Interrupt sees every run
	stopping bool            // guarded by gate
	leaving  context.Context // cancelled by Interrupt
	leave    context.CancelFunc
	overdue  context.Context // cancelled when the grace period for read-only steps expires
	hurry    context.CancelFunc

	mu      sync.Mutex
	runs    []*run              // newest first
	live    []actions.RunRecord // cached result of Live; nil if stale
	unended []ending            // outcomes not yet written to the ledger
}

// ending is a run outcome waiting to be recorded.
type ending struct {
	run     string
	status  actions.Status
	message string
	at      time.Time
}

// note appends text to the message.
func (e *ending) note(text string) { e.message = strings.TrimPrefix(e.message+"; "+text, "; ") }

// New returns a runner; env.Ledger must be set before the first Start.
func New(env *actions.Env, reg *actions.Registry, o Options) *Runner {
	if o.Parallel <= 0 {
		o.Parallel = actions.DefaultParallel
	}
	if o.Changed == nil {
		o.Changed = func() {}
	}
	r := &Runner{env: env, reg: reg, opts: o}
	r.leaving, r.leave = context.WithCancel(context.Background())
	r.overdue, r.hurry = context.WithCancel(context.Background())
	return r
}

// settle retries recording outcomes that could not be saved, for example because the disk
// was full. Those runs keep their locks until a retry succeeds.
func (r *Runner) settle() {
	r.mu.Lock()
	open := r.unended
	r.unended = nil
	r.mu.Unlock()
	for _, e := range open {
		if r.end(e) != nil {
			r.mu.Lock()
			r.unended = append(r.unended, e)
			r.mu.Unlock()
		}
	}
}

// end records a run's outcome. It uses its own context, so that cancelled runs are recorded
// too.
func (r *Runner) end(e ending) error {
	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	return r.env.Ledger.End(ctx, e.run, e.status, e.message, e.at)
}
