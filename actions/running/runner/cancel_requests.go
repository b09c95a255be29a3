package runner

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
	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
)

// CancelRequests lets one process ask another of the account to cancel a run, with a file next to the
// ledger. The file names the process, so it never cancels a later resume of the run.
type CancelRequests struct{ LedgerPath string }

// cancelEvery is how often a process looks for requests while it has runs in progress.
const cancelEvery = 500 * time.Millisecond

func (c CancelRequests) fileOf(run string) string {
	return filepath.Join(filepath.Dir(c.LedgerPath), "cancel", filepath.Base(run))
}

// NewRunner returns a runner whose runs other processes can cancel.
func (c CancelRequests) NewRunner(env *actions.Env, registry *actions.Registry, o Options) *Runner {
	var r *Runner
	var looking atomic.Bool
	changed := o.Changed
	o.Changed = func() {
		if changed != nil {
			changed()
		}
		if looking.CompareAndSwap(false, true) {
			safe.Go("requests to cancel", func() { c.heedRequests(r, env.Actor.Session, &looking) })
		}
	}
	r = New(env, registry, o)
	return r
}

// heedRequests cancels the runs that it is asked to, and returns once none is in progress.
func (c CancelRequests) heedRequests(r *Runner, session string, looking *atomic.Bool) {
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
			if file := c.fileOf(run.ID); run.Ended.IsZero() && records.Load(file, &asked) == nil && asked == session {
				r.Cancel(run.ID)
				_ = os.Remove(file) // tells the other process that it was heard
			}
		}
	}
}

// Ask asks a run's process to cancel it, and reports whether it did so before ctx ended.
// Otherwise the request is withdrawn.
func (c CancelRequests) Ask(ctx context.Context, run actions.RunRecord) (heard bool, err error) {
	file := c.fileOf(run.ID)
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
