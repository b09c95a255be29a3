package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/runner"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
)

// Only its own process can cancel a run. Another process of the account asks it to, with a file
// next to the ledger. The file names the process, so it never cancels a later resume of the run.

// cancelEvery is how often a process looks for requests while it has runs in progress.
const cancelEvery = 500 * time.Millisecond

func (a *App) cancelFile(run string) string {
	return filepath.Join(filepath.Dir(a.LedgerPath()), "cancel", filepath.Base(run))
}

// cancellable returns a runner whose runs other processes can cancel.
func (a *App) cancellable(env *actions.Env, o runner.Options) *runner.Runner {
	var r *runner.Runner
	var looking atomic.Bool
	changed := o.Changed
	o.Changed = func() {
		if changed != nil {
			changed()
		}
		if looking.CompareAndSwap(false, true) {
			safe.Go("requests to cancel", func() { a.heedRequests(r, env.Actor.Session, &looking) })
		}
	}
	r = runner.New(env, a.Actions, o)
	return r
}

// heedRequests cancels the runs that it is asked to, and returns once none is in progress.
func (a *App) heedRequests(r *runner.Runner, session string, looking *atomic.Bool) {
	for {
		looking.Store(false) // before the check, so that a run that starts now is not missed
		live := r.Live()
		i := slices.IndexFunc(live, func(run actions.RunRecord) bool { return run.Ended.IsZero() })
		if i < 0 || !r.Busy() || !looking.CompareAndSwap(false, true) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), cancelEvery)
		_, _ = r.Wait(ctx, live[i].ID)
		cancel()
		for _, run := range live {
			var asked string
			if file := a.cancelFile(run.ID); run.Ended.IsZero() && records.Load(file, &asked) == nil && asked == session {
				r.Cancel(run.ID)
				_ = os.Remove(file) // tells the other process that it was heard
			}
		}
	}
}

// AskToCancel asks a run's process to cancel it, and reports whether it did so before ctx ended.
// Otherwise the request is withdrawn.
func (a *App) AskToCancel(ctx context.Context, run actions.RunRecord) (heard bool, err error) {
	file := a.cancelFile(run.ID)
	if err := errors.Join(ownfile.Dir(filepath.Dir(file)), records.Save(file, run.Actor.Session)); err != nil {
		return false, err
	}
	for {
		select {
		case <-ctx.Done():
			return errors.Is(os.Remove(file), fs.ErrNotExist), nil
		case <-time.After(cancelEvery / 5):
			if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
				return true, nil
			}
		}
	}
}
