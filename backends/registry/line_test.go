package registry

import (
	"context"
	"errors"
	"testing"
)

// The limits on bandwidth do not delay a cancelled transfer, so only the line can stop it.
func TestCancelledTransferSendsNothingMore(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first, err := newLine(1).enter(ctx, 300*kib)
	if err != nil {
		t.Fatal(err)
	}

	cancel()

	if n, err := first.allow(ctx, 32*kib); n != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("got %d bytes and %v, want none and %v", n, err, context.Canceled)
	}
}
