// Package runnertest lets tests resume and roll back a run in one call.
package runnertest

import (
	"context"

	"ringside/actions"
	"ringside/actions/running/runner"
)

// Runner is a runner that confirms a rebuilt plan as it finds it.
type Runner struct {
	*runner.Runner
	env      *actions.Env
	registry *actions.Registry
}

// New returns a Runner.
func New(env *actions.Env, registry *actions.Registry, o runner.Options) *Runner {
	return &Runner{runner.New(env, registry, o), env, registry}
}

// Resume resumes a run.
func (r *Runner) Resume(ctx context.Context, id string, a actions.Approval) (string, error) {
	return r.continueRun(ctx, id, a, false)
}

// Rollback rolls a run back.
func (r *Runner) Rollback(ctx context.Context, id string, a actions.Approval) (string, error) {
	return r.continueRun(ctx, id, a, true)
}

func (r *Runner) continueRun(ctx context.Context, id string, a actions.Approval, undo bool) (string, error) {
	rec, err := r.env.Ledger.Run(ctx, id)
	if err != nil {
		return "", err
	}
	p, err := runner.Rebuild(ctx, r.env, r.registry, rec, undo)
	if err != nil {
		return "", err
	}
	return r.Start(ctx, p, a)
}
