package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
)

// Errors returned by Start, Resume and Rollback. In every case, nothing was started.
var (
	ErrReadOnly     = errors.New("ringside is read-only: nothing was started")
	ErrBlocked      = errors.New("a check blocks the plan: nothing was started")
	ErrNotConfirmed = errors.New("the plan was not confirmed: nothing was started")
	ErrNothingToDo  = errors.New("nothing to do")
	ErrStopping     = errors.New("ringside is shutting down: nothing was started")
	ErrNoLedger     = errors.New("no ledger to record the run: nothing was started")
	// ErrBrokenLedger is wrapped by every error caused by the ledger's file or disk.
	ErrBrokenLedger = errors.New("the ledger cannot be used")

	// ErrNoWay means that there is nothing to switch or roll back to: no release in the idle
	// colour, or no step to undo. Unlike ErrNothingToDo, it means that the request was not
	// fulfilled.
	ErrNoWay = errors.New("nothing was changed")
)

// Options configures a Runner.
type Options struct {
	ReadOnly bool
	Parallel int    // maximum concurrent lanes for any plan; 0 means DefaultParallel
	Changed  func() // called when a run's state changes; must not block
}

// DefaultParallel is the default limit on concurrent lanes. Most plans ask for fewer; host
// plans, which mostly wait, ask for the most.
const DefaultParallel = 64

// Approval is the user's permission to run a plan.
type Approval struct {
	Confirmed bool   // Plan.Confirm was satisfied
	Reason    string // recorded
	Override  string // why a Block is overridden; recorded

	plan *Plan // the approved plan, when adopting a run
}

// Overrides reports whether the approval overrides the given run's lock.
func (a Approval) Overrides(run string) bool {
	return a.plan != nil && overrides(a.Override, a.plan.Findings, run)
}

// Overrides reports whether r overrides the given run's lock.
func (r RunRecord) Overrides(run string) bool { return overrides(r.Override, r.Findings, run) }

// yieldGuard is the guard name of the finding about a lock that yields to a rollback.
const yieldGuard = "building"

// GivesWay is the last part of that finding's text.
const GivesWay = "it is still building, so the rollback goes first and that run will not deploy"

// overrides reports whether the user saw the given run's lock in the plan, and either overrode
// it or was told that it yields to the rollback.
func overrides(override string, seen []Finding, run string) bool {
	return slices.ContainsFunc(seen, func(f Finding) bool {
		overridden := override != "" && strings.HasSuffix(f.Guard, "lock") && f.Level == Block
		return (overridden || f.Guard == yieldGuard) && f.Run == run
	})
}

// Runner runs plans in the background and records each step in the ledger before and after
// it runs. It is safe for concurrent use.
type Runner struct {
	env  *Env
	reg  *Registry
	opts Options

	gate     sync.RWMutex    // read-locked while a run starts, so that Interrupt sees every run
	stopping bool            // guarded by gate
	leaving  context.Context // cancelled by Interrupt
	leave    context.CancelFunc
	overdue  context.Context // cancelled when the grace period for read-only steps expires
	hurry    context.CancelFunc

	mu      sync.Mutex
	runs    []*run      // newest first
	live    []RunRecord // cached result of Live; nil if stale
	unended []ending    // outcomes not yet written to the ledger
}

// ending is a run outcome waiting to be recorded.
type ending struct {
	run     string
	status  Status
	message string
	at      time.Time
}

// note appends text to the message.
func (e *ending) note(text string) { e.message = strings.TrimPrefix(e.message+"; "+text, "; ") }

// NewRunner returns a runner; env.Ledger must be set before the first Start.
func NewRunner(env *Env, reg *Registry, o Options) *Runner {
	if o.Parallel <= 0 {
		o.Parallel = DefaultParallel
	}
	if o.Changed == nil {
		o.Changed = func() {}
	}
	r := &Runner{env: env, reg: reg, opts: o}
	r.leaving, r.leave = context.WithCancel(context.Background())
	r.overdue, r.hurry = context.WithCancel(context.Background())
	return r
}

// Start records the run, takes its locks and runs it in the background. ctx applies only to
// checking, recording and locking. If Start returns an error, nothing was started; the error
// is one of those above, a *HeldError, a *WaitingError, or a ledger error.
func (r *Runner) Start(ctx context.Context, p *Plan, a Approval) (string, error) {
	if err := r.allowed(p, a); err != nil {
		return "", err
	}
	if err := r.reg.Recheck(ctx, r.env, p); err != nil {
		return "", err
	}
	if p.Request != nil && p.Request.Resumes {
		rec, err := r.env.Ledger.Run(ctx, p.Request.Run.ID)
		if err != nil {
			return "", err
		}
		return r.adopt(ctx, p, rec, a, false)
	}
	now := r.env.Now()
	rec := RunRecord{
		ID: cmp.Or(p.ID, NewID(now)), Kind: p.Kind, Title: p.Title, Params: p.Params, Actor: r.env.Actor,
		Reason: a.Reason, Override: a.Override, Status: Running, Created: now, Alive: true,
		Targets: p.Targets, Findings: p.Findings, Steps: pending(p), Terms: p.terms(a),
	}
	if err := r.permit(ctx, p, a, rec, false); err != nil {
		return "", err
	}
	return r.launch(ctx, p, rec.ID, false, func() (RunRecord, error) { return rec, r.env.Ledger.Begin(ctx, rec) })
}

// Resume adopts an incomplete run and continues it. It rebuilds the plan and skips steps
// that are already done. Earlier overrides do not carry over.
func (r *Runner) Resume(ctx context.Context, id string, a Approval) (string, error) {
	return r.again(ctx, id, a, false)
}

// Rollback adopts an inactive run and undoes, in reverse order, the steps that the run
// executed and that are still in effect. Steps that the run found already done are left
// alone.
func (r *Runner) Rollback(ctx context.Context, id string, a Approval) (string, error) {
	return r.again(ctx, id, a, true)
}

// again adopts a run, to resume it or to undo it.
func (r *Runner) again(ctx context.Context, id string, a Approval, undo bool) (string, error) {
	p, rec, err := r.rebuild(ctx, id, undo)
	if err != nil {
		return "", err
	}
	return r.adopt(ctx, p, rec, a, undo)
}

// adopt continues a run with its rebuilt plan.
func (r *Runner) adopt(ctx context.Context, p *Plan, rec RunRecord, a Approval, undo bool) (string, error) {
	if err := rec.Again(undo); err != nil {
		return "", err
	}
	if err := r.allowed(p, a); err != nil {
		return "", err
	}
	if rec.Alive && r.reg.needsApproval(r.env, p) {
		return "", InProgress(rec)
	}
	if err := r.permit(ctx, p, a, rec, true); err != nil {
		return "", err
	}
	a.plan = p
	return r.launch(ctx, p, rec.ID, undo, func() (RunRecord, error) {
		adopted, err := r.env.Ledger.Adopt(ctx, rec.ID, r.env.Actor, a, undo)
		switch {
		case err == nil:
			return adopted, nil
		case rec.Alive:
			return rec, InProgress(rec)
		}
		// An urgent run continues from what could be read.
		rec.Steps, rec.Actor, rec.Status, rec.Error, rec.Ended, rec.Alive = slices.Clone(p.Recorded), r.env.Actor, Running, "", time.Time{}, true
		return rec, err
	})
}

// InProgress returns the error for an attempt to adopt a run whose process is alive.
func InProgress(run RunRecord) error {
	return fmt.Errorf("run %s is still in progress: %s", run.ID, Lock{Actor: run.Actor, Since: run.Created, Run: run.ID}.Holder())
}

// allowed performs the checks common to Start, Resume and Rollback.
func (r *Runner) allowed(p *Plan, a Approval) error {
	switch {
	case r.opts.ReadOnly:
		return ErrReadOnly
	case r.env.Ledger == nil:
		return ErrNoLedger
	case len(p.Steps) == 0:
		return ErrNothingToDo
	case p.Blocked() && a.Override == "", p.Refused():
		return fmt.Errorf("%w: %s", ErrBlocked, p.Findings[0].Text)
	case !a.Confirmed:
		return ErrNotConfirmed
	}
	return p.provable()
}

// rebuild loads a run and recreates its plan. It does not adopt the run.
func (r *Runner) rebuild(ctx context.Context, id string, undo bool) (*Plan, RunRecord, error) {
	if r.opts.ReadOnly {
		return nil, RunRecord{}, ErrReadOnly
	}
	if r.env.Ledger == nil {
		return nil, RunRecord{}, ErrNoLedger
	}
	rec, err := r.env.Ledger.Run(ctx, id)
	if err != nil {
		return nil, rec, err
	}
	p, err := r.reg.Rebuild(ctx, r.env, rec, undo)
	return p, rec, err
}

// launch records the run and starts it.
func (r *Runner) launch(ctx context.Context, p *Plan, id string, undo bool, record func() (RunRecord, error)) (string, error) {
	r.gate.RLock()
	defer r.gate.RUnlock()
	if r.stopping {
		return "", ErrStopping
	}
	r.settle()
	rec, err := record()
	if err != nil && !(p.Hurries() && errors.Is(err, ErrBrokenLedger)) {
		return "", err
	}
	x := newRun(r, p, rec, undo)
	x.lost, x.absent = err, err != nil
	r.mu.Lock()
	r.runs = slices.Insert(slices.DeleteFunc(r.runs, func(o *run) bool { return o.id == id }), 0, x)
	r.forget()
	r.mu.Unlock()
	r.changed()
	if err := x.lock(ctx); err != nil {
		defer close(x.done)
		defer x.cancel()
		x.finish(len(rec.Steps))
		return "", err
	}
	safe.Go("run "+id, x.execute)
	return id, nil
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
