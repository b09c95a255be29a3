//go:build unix

package terminal

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"ringside/backends/base/safe"
)

// Resizes returns a channel that is signalled whenever the terminal is resized, until ctx is
// done.
func Resizes(ctx context.Context) <-chan struct{} {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGWINCH)
	out := make(chan struct{}, 1)
	safe.Go("terminal resizes", func() {
		defer signal.Stop(signals)
		for {
			select {
			case <-ctx.Done():
				return
			case <-signals:
				select {
				case out <- struct{}{}:
				default:
				}
			}
		}
	})
	return out
}
