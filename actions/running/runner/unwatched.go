package runner

import (
	"context"
	"os"
	"path/filepath"

	"ringside/actions"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
)

// Unwatched remembers the runs that went on without their terminal, until somebody has seen their end.
// Each has a file next to the ledger. Errors are dropped: the ledger has the runs anyway.
type Unwatched struct{ LedgerPath string }

func (u Unwatched) dir() string { return filepath.Join(filepath.Dir(u.LedgerPath), "unwatched") }

// Add remembers the runs that are in progress.
func (u Unwatched) Add(runs []actions.RunRecord) {
	for _, run := range runs {
		if u.LedgerPath != "" && run.Alive && ownfile.Dir(u.dir()) == nil {
			_ = records.Save(filepath.Join(u.dir(), run.ID), run.Created)
		}
	}
}

// Forget is for a run whose end has been shown.
func (u Unwatched) Forget(run string) { _ = os.Remove(filepath.Join(u.dir(), filepath.Base(run))) }

// Take returns the remembered runs, and forgets those that have ended.
func (u Unwatched) Take(ctx context.Context, ledger actions.Ledger) (runs []actions.RunRecord) {
	if u.LedgerPath == "" {
		return nil
	}

	files, _ := os.ReadDir(u.dir())
	for _, file := range files {
		run, err := ledger.Run(ctx, file.Name())
		if err == nil {
			runs = append(runs, run)
		}
		if !run.Alive && ctx.Err() == nil {
			u.Forget(file.Name())
		}
	}
	return runs
}
