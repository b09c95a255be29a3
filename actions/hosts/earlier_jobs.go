package hosts

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/ssh"
)

// findRunningCopies warns where an earlier run's job with the same command has outlived its timeout, or Ringside.
func (p *params) findRunningCopies(ctx context.Context, env *actions.Env, hosts []*ssh.Host) []actions.Finding {
	const mostRuns = 20
	if p.Command == "" || env.Ledger == nil {
		return nil
	}
	runs, _ := env.Ledger.Runs(ctx, actions.RunQuery{Kind: RunID, Limit: mostRuns}) // the guards report ledger errors

	var jobs []ssh.Job
	runOf := map[string]*actions.RunRecord{}
	for _, earlier := range runs {
		if earlier.Alive || Command(earlier) != p.Command { // a live run has locks
			continue
		}
		for _, o := range Outcomes(earlier) {
			at := slices.IndexFunc(hosts, func(h *ssh.Host) bool { return h.Spec().Name == o.Host })
			if at >= 0 && o.State == Unknown {
				jobs = append(jobs, ssh.Job{Host: hosts[at], ID: earlier.ID})
				runOf[earlier.ID] = &earlier
			}
		}
	}

	found := make([]actions.Finding, len(jobs))
	safe.Each("ask for a job", jobs, safe.AllAtOnce, func(i int, job ssh.Job) {
		if now, err := state(ctx, job); err == nil && now.Phase == ssh.Running {
			f := actions.NewFinding("command/running", actions.Warn, job.Host.Spec().Name, "still runs this command for an earlier run")
			found[i] = f.AdviseContinuing("; to wait for that instead of starting a second copy: ", runOf[job.ID])
		}
	})
	return actions.Fold(slices.DeleteFunc(found, func(f actions.Finding) bool { return f.Text == "" }))
}
