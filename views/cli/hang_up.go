package cli

import (
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"ringside/actions/running/runner"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/fleet/advice"
	"ringside/views/runs"
)

// hangUps is the state of SIGHUP, which belongs to the whole process.
var hangUps struct {
	sync.Mutex
	heard   chan os.Signal
	runners Runners // those for which it is ignored
}

// terminalPace is how often a process with runs looks whether it still has its terminal.
const terminalPace = 250 * time.Millisecond

// outliveTerminal ignores SIGHUP until the runner's runs have ended. To catch it would not do: the
// hang-up goes to the whole job, and hooks and other children must inherit the immunity.
func outliveTerminal(r *runner.Runner, unwatched runner.Unwatched) {
	hangUps.Lock()
	defer hangUps.Unlock()
	if hangUps.runners != nil && !slices.Contains(hangUps.runners, r) {
		hangUps.runners = append(Runners{r}, hangUps.runners...)
	}
	if signal.Ignored(syscall.SIGHUP) || !r.Busy() {
		return
	}

	hangUps.runners = Runners{r}
	signal.Ignore(syscall.SIGHUP)
	safe.Go("watch the terminal", func() {
		for noticed := false; !heedHangUpsIfIdle(); time.Sleep(terminalPace) {
			if !noticed && !proc.HasTerminal() {
				noticed = true
				hangUps.Lock()
				runners := hangUps.runners
				hangUps.Unlock()
				unwatched.Add(runners.Live())
			}
		}
	})
}

// heedHangUpsIfIdle ends the immunity, unless a run is in progress. A hang-up, whether past or to come,
// then ends the process as SIGTERM does.
func heedHangUpsIfIdle() (isIdle bool) {
	hangUps.Lock()
	defer hangUps.Unlock()
	if hangUps.runners.Busy() {
		return false
	}
	hangUps.runners = nil

	if hangUps.heard == nil {
		hangUps.heard = make(chan os.Signal, 1)
		safe.Go("hang-up", func() { <-hangUps.heard; terminateSelf() })
	}
	signal.Notify(hangUps.heard, syscall.SIGHUP)
	if !proc.HasTerminal() {
		terminateSelf()
	}
	return true
}

func terminateSelf() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Signal(syscall.SIGTERM)
	}
}

// runDetached starts a command with --detach again, away from the terminal. That process shows the
// plan and asks as usual, and lets this one exit once the run has started.
func (a *App) runDetached() error {
	if a.Embedded != nil {
		return Usagef("--detach does not work in the demo, because the demo fleet stops when the command ends")
	}

	code, err := proc.RunDetached()
	if err != nil {
		return Exitf(ExitFailed, "--detach: %w", err)
	}
	return ExitQuietly(code)
}

// detach names the run that has just started, and gives the terminal back.
func (a *App) detach(r *runner.Runner, id string) {
	a.Unwatched().Add(r.Live())
	if a.Flags.Output == "table" {
		a.Printf("%s\n", id)
	} else {
		_ = Emit(a.Output, runs.FullRows(r.Live(), time.Now()), nil) // the run goes on anyway
	}
	a.Complain("the run continues in the background; to watch it: %s", advice.Command("runs follow", id).Line(a.SameFleet()))

	if err := proc.ReleaseParent(); err != nil {
		a.Complain("--detach: %v", err)
	}
}

// Unwatched returns the list of the runs that went on without their terminal.
func (a *App) Unwatched() runner.Unwatched { return runner.Unwatched{LedgerPath: a.LedgerPath()} }
