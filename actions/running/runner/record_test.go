package runner

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"

	"ringside/actions"
)

// slowLedger reports the size of each write, and then waits for its result.
type slowLedger struct {
	actions.Ledger
	sizes   chan int
	results chan error
}

func (l slowLedger) Step(_ context.Context, _ string, steps ...actions.StepRecord) error {
	l.sizes <- len(steps)
	return <-l.results
}

func TestWaitingLanesShareOneWrite(t *testing.T) {
	t.Parallel()
	var s scribe
	var wg sync.WaitGroup
	l, errs, full := slowLedger{nil, make(chan int), make(chan error)}, make([]error, 100), errors.New("full")
	lane := func(i int) { wg.Go(func() { errs[i] = s.write(l, "run", []actions.StepRecord{{Index: i}}) }) }
	lane(0)
	<-l.sizes
	for i := range 99 {
		lane(1 + i)
	}
	for queued := 0; queued < 99; runtime.Gosched() {
		if s.mu.Lock(); s.next != nil {
			queued = len(s.next.steps)
		}
		s.mu.Unlock()
	}
	l.results <- nil
	if n := <-l.sizes; n != 99 {
		t.Fatalf("the second write has %d steps", n)
	}
	l.results <- full
	if wg.Wait(); errs[0] != nil || slices.Contains(errs[1:], nil) {
		t.Errorf("results: %v", errs)
	}
}
