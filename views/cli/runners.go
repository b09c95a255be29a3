package cli

import (
	"context"
	"errors"
	"slices"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/base/safe"
)

// Runners are those of one process, newest first. After a reload, a console has more than one.
type Runners []*runner.Runner

// Busy reports whether any has a run in progress.
func (all Runners) Busy() bool { return slices.ContainsFunc(all, (*runner.Runner).Busy) }

// Live returns their runs. Of a run that one has begun and another resumed, it has the later record.
func (all Runners) Live() (runs []actions.RunRecord) {
	if len(all) == 1 {
		return all[0].Live()
	}

	seen := map[string]bool{}
	for _, r := range all {
		for _, run := range r.Live() {
			if !seen[run.ID] {
				seen[run.ID] = true
				runs = append(runs, run)
			}
		}
	}
	return runs
}

// Interrupt stops all at the same time, and waits for their safe points.
func (all Runners) Interrupt(ctx context.Context) error {
	errs := make([]error, len(all))
	var group safe.Group
	for i, r := range all {
		group.Go("interrupt runs", func() { errs[i] = r.Interrupt(ctx) })
	}
	group.Wait()
	return errors.Join(errs...)
}
