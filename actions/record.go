package actions

import (
	"context"
	"sync"
)

// scribe writes the steps of one run. Steps that arrive during a write are batched into the
// next one, so a lane waits for at most two writes, however many lanes there are.
type scribe struct {
	writing sync.Mutex // held during a write

	mu   sync.Mutex
	next *batch // the batch waiting to be written
}

type batch struct {
	steps   []StepRecord
	written bool  // guarded by scribe.writing
	err     error // likewise
}

// write returns once the steps are on disk. Its timeout starts only when the actual write
// begins.
func (s *scribe) write(ledger Ledger, run string, steps []StepRecord) error {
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
		b.written, b.err = true, ledger.Step(ctx, run, b.steps...)
	}
	return b.err
}
