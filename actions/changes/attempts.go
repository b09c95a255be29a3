package changes

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// attempt is one process of Ansible. A run needs a second only if the first has stopped waiting.
type attempt struct {
	part    string
	play    change.Play
	batches []change.Batch
}

// playbookRun is what the steps of a playbook share.
type playbookRun struct {
	*params
	attempts []attempt // the last one serves the remaining batches, and may be still to start
	finished int       // how many batches lie behind
}

// findAttempts returns the run as earlier executions have left it.
func findAttempts(b *change.Store, p *params, earlier []actions.StepRecord) (*playbookRun, error) {
	r := &playbookRun{params: p}
	var next attempt
	for {
		next.part = fmt.Sprint("attempt", len(r.attempts)+1)
		next.play = b.Play(p.Change, p.ID, next.part)
		job, err := next.play.State()
		if err != nil {
			return nil, err
		}
		if job.Phase == ssh.Absent {
			break
		}

		order, err := next.play.Order()
		if err != nil {
			return nil, err
		}
		r.attempts = append(r.attempts, attempt{next.part, next.play, order.Batches})
	}

	for n := range p.Batches {
		succeeded := func(s actions.StepRecord) bool { return s.Stage == n && s.Status == actions.Succeeded }
		if r.hasBegun(n) || slices.ContainsFunc(earlier, succeeded) {
			r.finished = n + 1
		}
	}

	rolledBack := slices.ContainsFunc(earlier, func(s actions.StepRecord) bool { return s.Undoing })
	if r.attempts == nil || (r.last().play.EndedAtGate() && !rolledBack) {
		next.batches = p.batchesAfter(r.finished)
		r.attempts = append(r.attempts, next)
	}
	return r, nil
}

func (r *playbookRun) last() attempt { return r.attempts[len(r.attempts)-1] }

func (r *playbookRun) hasBegun(batch int) bool {
	return slices.ContainsFunc(r.attempts, func(a attempt) bool { return a.play.HasBegun(batch) })
}

// lacksSecrets reports whether the run must start an Ansible, and no longer has all its variables.
func (r *playbookRun) lacksSecrets() bool {
	if !r.Options.AreSecretsLost() {
		return false
	}
	job, err := r.last().play.State()
	return err == nil && job.Phase == ssh.Absent
}

// attemptFor returns the attempt that answers for a host in a batch.
func (r *playbookRun) attemptFor(batch int, host string) attempt {
	for _, a := range slices.Backward(r.attempts) {
		if slices.Contains(a.batches[batch].Hosts, host) && (a.part == r.last().part || a.play.IsAdmitted(batch)) {
			return a
		}
	}
	return r.last()
}

// repeated returns the hosts that are still to go through a finished batch again.
func (r *playbookRun) repeated(batch int) []string {
	if batch >= r.finished || r.last().play.IsAdmitted(batch) {
		return nil
	}
	return r.last().batches[batch].Hosts
}

// batchesAfter returns the batches for a new Ansible. It has none of the facts and variables of the
// finished ones, so it repeats those that the rest may depend on.
func (p *params) batchesAfter(finished int) []change.Batch {
	batches, needed := slices.Clone(p.Batches), map[string]bool{}
	isNeeded := func(host string) bool { return needed[host] }
	for n, batch := range slices.Backward(p.Batches) {
		whole := n >= finished || p.Shares || (batch.Own && slices.ContainsFunc(batch.Hosts, isNeeded))

		batches[n].Hosts = []string{}
		for _, host := range batch.Hosts {
			if whole || needed[host] {
				batches[n].Hosts = append(batches[n].Hosts, host)
				needed[host] = true
			} else {
				batches[n].Done = append(batches[n].Done, host)
			}
		}
	}
	return batches
}

// checkRepeats tells a resume what it repeats of a playbook, or that it cannot start Ansible.
func checkRepeats(_ context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
	runs := actions.DetailsOf[*playbookRun](plan)
	if runs == nil {
		return actions.DoesNotApply
	}

	r := runs[0]
	if !plan.Undo && r.lacksSecrets() {
		block := actions.NewFinding("playbook/secret-lost", actions.Block, r.Change.Name, change.ErrSecretsLost.Error())
		block.Firm = true
		return actions.Found(block)
	}
	if !plan.Continues() {
		return actions.DoesNotApply
	}

	byPlay := make([][]string, len(r.Plays))
	for n, batch := range r.Batches {
		byPlay[batch.Play-1] = append(byPlay[batch.Play-1], r.repeated(n)...)
	}

	var found []actions.Finding
	for i, hosts := range byPlay {
		if hosts != nil {
			text := fmt.Sprintf("play %q runs again: Ansible has exited, and later plays may need its facts and variables", r.Plays[i])
			found = append(found, actions.NewFinding("playbook/repeats", actions.Warn, fleet.Fold(hosts), text))
		}
	}
	if found == nil {
		return actions.Found(actions.NewFinding("playbook/continues", actions.Note, "", "no task of the playbook is repeated"))
	}
	return actions.Found(found...)
}

// Lock implements actions.Mutex. What the run holds is Ansible, and its first batch starts that.
func (r *playbookRun) Lock(context.Context, actions.RunRecord) error { return nil }

// Unlock implements actions.Mutex. It lets Ansible go, unless the run has only paused.
func (r *playbookRun) Unlock(ctx context.Context, run actions.RunRecord) error {
	if slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Status == actions.Pending }) {
		return nil
	}
	return r.last().play.Dismiss(ctx)
}
