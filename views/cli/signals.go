package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ringside/actions/runner"
	"ringside/backends/base/safe"
	"ringside/views/console"
)

// Causes for a context that was cancelled by a signal.
var (
	errCancelled   = errors.New("cancelled")
	errInterrupted = errors.New("interrupted")
)

// echo is the window in which a second signal counts as a duplicate: timeout(1) signals both
// the process and its group.
const echo = 300 * time.Millisecond

// Shutdown timeouts after a signal. The console restores the terminal within tidyTime. If
// the terminal still works, a command has until patience expires to finish cleaning up.
const (
	TidyTime       = 1500 * time.Millisecond
	wordTime       = 300 * time.Millisecond
	SignalPatience = 10 * time.Second
)

// watchSignals cancels the context on the first signal: ctrl-c cancels, and any other
// signal interrupts. A second signal causes an immediate exit; unfinished runs remain in
// the ledger. SIGHUP never counts as a second signal, because both the kernel and the shell
// send it.
func (a *App) watchSignals(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(ctx)
	a.signalled = ctx
	signals, stop := a.Signals, func() {}
	if signals == nil {
		own := make(chan os.Signal, 2)
		signal.Notify(own, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
		signals, stop = own, func() { signal.Stop(own) }
	}
	a.InsistOnSignals()
	done := make(chan struct{})
	safe.Go("signals", func() {
		var first time.Time
		for {
			select {
			case s := <-signals:
				switch {
				case s == syscall.SIGHUP && a.Reloads != nil:
					select {
					case a.Reloads <- struct{}{}:
					default: // one is waiting already
					}
					continue
				case !first.IsZero() && (time.Since(first) < echo || s == syscall.SIGHUP):
					continue
				case !first.IsZero():
					within(wordTime, func() { a.Complain("quitting without waiting; \"ringside runs list\" shows unfinished runs") })
					os.Exit(ExitCancelled)
				case s == os.Interrupt:
					cancel(errCancelled)
				default:
					cancel(errInterrupted)
				}
				first = time.Now()
			case <-done:
				return
			}
		}
	})
	// Remove the handler last, so that a signal cannot kill the process during cleanup.
	a.Closers = append([]func() error{func() error { stop(); close(done); cancel(nil); return nil }}, a.Closers...)
	return ctx
}

// InsistOnSignals forces an exit some time after a signal, in case normal shutdown hangs. A terminal
// that accepts no output (ctrl-s, a dead connection) blocks every write and everything
// waiting on one. This path waits only for runs to reach a safe point and be recorded.
func (a *App) InsistOnSignals() {
	if a.Signals != nil {
		return // the caller owns the process
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if a.Reloads == nil {
		signal.Notify(signals, syscall.SIGHUP)
	}
	safe.Go("forced exit", func() {
		s := <-signals
		for console.IsForGuest(s) {
			s = <-signals
		}
		a.hungUp.Store(s == syscall.SIGHUP)
		a.lastWayOut()
	})
}

// FinishBuilds waits for runs that are in the middle of a build if the terminal has hung
// up, because a build cannot continue without Ringside. The wait also ends if the build
// times out or another SIGINT or SIGTERM arrives.
func (a *App) FinishBuilds(r *runner.Runner) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, rec := range r.Live() {
		if a.hungUp.Load() && rec.Building() {
			_, _ = r.Wait(ctx, rec.ID)
		}
	}
}

func (a *App) lastWayOut() {
	time.Sleep(TidyTime)
	works := within(wordTime, func() {
		for _, out := range []any{a.Out, a.Err} { // even the terminal check can hang
			if f, ok := out.(*os.File); ok && a.IsTerminal(f) {
				_, _ = f.WriteString("\x1b[m") // prints nothing visible
			}
		}
	})
	if r := a.Runner.Load(); r != nil {
		ctx, cancel := context.WithTimeout(context.Background(), SafePoint)
		defer cancel()
		_ = r.Interrupt(ctx) // the ledger records what did not finish
		a.FinishBuilds(r)
	}
	if works {
		time.Sleep(SignalPatience)
	}
	os.Exit(ExitCancelled)
}

// within reports whether f returned within limit. If not, f is abandoned.
func within(limit time.Duration, f func()) bool {
	back := make(chan struct{})
	safe.Go("bounded", func() { f(); close(back) })
	select {
	case <-back:
		return true
	case <-time.After(limit):
		return false
	}
}

// CodeOf returns the exit code for err.
func CodeOf(err error) int {
	var c *CodedError
	if errors.As(WithCode(err), &c) {
		return c.Code
	}
	return ExitDone
}
