package safe

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachKeepsItsLimit(t *testing.T) {
	for atOnce, wantRounds := range map[int]time.Duration{AllAtOnce: 1, 1: 7, 3: 3} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			items, got := []byte("abcdefg"), make([]byte, 7)
			Each("test", items, atOnce, func(i int, item byte) {
				time.Sleep(time.Second)
				got[i] = item
			})

			if rounds := time.Since(began) / time.Second; rounds != wantRounds || !slices.Equal(got, items) {
				t.Errorf("%d at once: got %q in %d rounds, want %q in %d", atOnce, got, rounds, items, wantRounds)
			}
		})
	}
}

func TestTheFirstErrorEndsTheLoop(t *testing.T) {
	var calls atomic.Int32
	err := UntilError(t.Context(), "test", 100, 2, func(ctx context.Context, i int) error {
		if calls.Add(1); i == 1 {
			return io.EOF
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if err != io.EOF || calls.Load() > 3 {
		t.Errorf("got %v after %d calls, want EOF after at most 3", err, calls.Load())
	}
}

func TestACancelledLoopIsNoSuccess(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := UntilError(ctx, "test", 3, 1, func(context.Context, int) error { return nil }); err != context.Canceled {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}
