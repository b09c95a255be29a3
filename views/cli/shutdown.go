package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/views/console"
)

// Shutdown ends an invocation: it heeds signals, lets runs reach a safe point, and closes what was opened.
type Shutdown struct {
	Signals <-chan os.Signal // see Options
	// Reloads, if set before the command runs, receives SIGHUP, which then ends nothing.
	Reloads chan struct{}
	Runner  atomic.Pointer[runner.Runner] // the latest runner; on a signal, we wait for its runs
	Closers []func() error
	// AllRunners, if set before InsistOnSignals, takes the place of Runner in a process that has several.
	AllRunners func() Runners
	// Grace, if set before InsistOnSignals, takes the place of SafePoint.
	Grace time.Duration

	out       *Output
	signalled context.Context // cancelled by a signal, once the command watches for signals
	hungUp    atomic.Bool     // the first signal was SIGHUP
}

func (d *Shutdown) closeFirst(close func() error) { d.Closers = append(d.Closers, close) }

func (d *Shutdown) closeLast(close func() error) { d.Closers = slices.Insert(d.Closers, 0, close) }

// CloseFrom closes all but the first n things that the command opened.
func (d *Shutdown) CloseFrom(n int) error {
	var errs []error
	for i := len(d.Closers) - 1; i >= n; i-- {
		errs = append(errs, d.Closers[i]())
	}
	d.Closers = d.Closers[:n]
	return WithCode(errors.Join(errs...))
}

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
func (d *Shutdown) watchSignals(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(ctx)
	d.signalled = ctx
	signals, stop := d.Signals, func() {}
	if signals == nil {
		own := make(chan os.Signal, 2)
		proc.Notify(own, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
		if d.Reloads != nil { // also under nohup
			signal.Notify(own, syscall.SIGHUP)
		}
		signals, stop = own, func() { signal.Stop(own) }
	}
	d.InsistOnSignals()
	done := make(chan struct{})
	safe.Go("signals", func() {
		var first time.Time
		for {
			select {
			case s := <-signals:
				switch {
				case s == syscall.SIGHUP && d.Reloads != nil:
					select {
					case d.Reloads <- struct{}{}:
					default: // one is waiting already
					}
					continue
				case !first.IsZero() && (time.Since(first) < echo || s == syscall.SIGHUP):
					continue
				case !first.IsZero():
					within(wordTime, func() { d.out.Complain("quitting without waiting; \"ringside runs list\" shows unfinished runs") })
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
	d.closeLast(func() error { stop(); close(done); cancel(nil); return nil })
	return ctx
}

// InsistOnSignals forces an exit some time after a signal, in case normal shutdown hangs. A terminal
// that accepts no output (ctrl-s, a dead connection) blocks every write and everything
// waiting on one. This path waits only for runs to reach a safe point and be recorded.
func (d *Shutdown) InsistOnSignals() {
	if d.Signals != nil {
		return // the caller owns the process
	}
	signals := make(chan os.Signal, 1)
	proc.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if d.Reloads == nil {
		proc.Notify(signals, syscall.SIGHUP)
	}
	safe.Go("forced exit", func() {
		s := <-signals
		for console.IsForGuest(s) {
			s = <-signals
		}
		d.hungUp.Store(s == syscall.SIGHUP)
		d.forceExit()
	})
}

// FinishBuilds waits for runs that are in the middle of a build after a SIGHUP to a process
// without a terminal, because a build cannot continue without Ringside. The wait also ends if the build
// times out or another SIGINT or SIGTERM arrives.
func (d *Shutdown) FinishBuilds(r *runner.Runner) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, rec := range r.Live() {
		if d.hungUp.Load() && rec.Building() {
			_, _ = r.Wait(ctx, rec.ID)
		}
	}
}

func (d *Shutdown) forceExit() {
	time.Sleep(TidyTime)
	works := within(wordTime, func() {
		for _, out := range []any{d.out.Out, d.out.Err} { // even the terminal check can hang
			if f, ok := out.(*os.File); ok && d.out.IsTerminal(f) {
				_, _ = f.WriteString("\x1b[m") // prints nothing visible
			}
		}
	})

	var runners Runners
	if d.AllRunners != nil {
		runners = d.AllRunners()
	} else if r := d.Runner.Load(); r != nil {
		runners = Runners{r}
	}

	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(d.Grace, SafePoint))
	defer cancel()
	_ = runners.Interrupt(ctx) // the ledger records what did not finish
	for _, r := range runners {
		d.FinishBuilds(r)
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

// SafePoint is how long to wait for a safe point after a signal: the default step timeout
// plus time to record the result.
const SafePoint = actions.DefaultStepTimeout + 5*time.Second
