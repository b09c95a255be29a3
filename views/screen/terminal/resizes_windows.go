package terminal

import (
	"context"
	"time"

	"ringside/backends/base/safe"
)

// Resizes returns a channel that is signalled every second. Windows has no resize signal,
// and setting an unchanged size is harmless.
func Resizes(ctx context.Context) <-chan struct{} {
	out := make(chan struct{}, 1)
	safe.Go("terminal resizes", func() {
		every := time.NewTicker(time.Second)
		defer every.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-every.C:
				select {
				case out <- struct{}{}:
				default:
				}
			}
		}
	})
	return out
}
