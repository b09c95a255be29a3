package runner

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
)

// scribe writes the steps of one run. Steps that arrive during a write are batched into the
// next one, so a lane waits for at most two writes, however many lanes there are.
type scribe struct {
	writing     sync.Mutex  // held during a write
	isCommitted atomic.Bool // see actions.Step.Commits

	mu   sync.Mutex
	next *batch // the batch waiting to be written
}

type batch struct {
	steps   []actions.StepRecord
	written bool  // guarded by scribe.writing
	err     error // likewise
}

// write returns once the steps are on disk. Its timeout starts only when the actual write
// begins.
func (s *scribe) write(ledger actions.Ledger, run string, steps []actions.StepRecord) error {
	s.mu.Lock()
	if s.next == nil {
		s.next = &batch{}
	}
	b := s.next
	b.steps = append(b.steps, steps...)
	s.mu.Unlock()

	s.writing.Lock()
	defer s.writing.Unlock()
	if !b.written {
		s.mu.Lock()
		s.next = nil
		s.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
		defer cancel()
		if s.isCommitted.Load() {
			ctx = actions.AsCommitted(ctx)
		}
		b.written = true
		b.err = ledger.Step(ctx, run, b.steps...)
	}
	return b.err
}

// ledgerTimeout is the timeout for a single ledger write.
const ledgerTimeout = 10 * time.Second

// record writes steps to the ledger. The first failed write ends the run, because no step
// may run unrecorded. record still works after the run is cancelled.
func (x *run) record(steps ...actions.StepRecord) error {
	if len(steps) == 0 || x.unrecorded() != nil {
		return nil
	}
	err := x.scribe.write(x.r.env.Ledger, x.id, steps)
	if x.outlivesLease(err) {
		return nil
	}
	if guards.MayRunUnrecorded(x.plan) && errors.Is(err, actions.ErrBrokenLedger) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.lost = err
		return nil
	}
	if err != nil {
		x.mu.Lock()
		if x.broken == nil {
			x.broken = err
		}
		x.mu.Unlock()
		x.halt(actions.Failed)
	}
	return err
}

// unrecorded returns the reason an urgent run is not being recorded, or nil.
func (x *run) unrecorded() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.lost
}
