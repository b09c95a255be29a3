package changes

import (
	"cmp"
	"context"
	"errors"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// One previews a change on one host and applies it, within a step of another run, such as a
// maintenance. The checks are the same as for any other apply, and cannot be overridden.
func (s *Set) One(ctx context.Context, env *actions.Env, name string, host fleet.Host, progress actions.Progress) error {
	store, err := s.Store(name)
	if err != nil {
		return err
	}
	preview, err := s.previewOne(ctx, env, store, host, progress)
	switch {
	case err != nil:
		return err
	case preview.State == change.Current: // there is nothing to apply
		return nil
	case preview.State != change.Ready:
		return errors.New(preview.Says)
	}

	plan, err := s.buildOn(ctx, env, name, actions.Args{"hosts": host.Name}, &params{nested: true})
	if err != nil {
		return err
	}
	for _, finding := range plan.Findings {
		if finding.Level == actions.Block {
			return errors.New(finding.Text)
		}
	}

	// The outer step names the host already, so the error goes without the nested step's name.
	err = errors.Unwrap(runner.RunNested(ctx, progress, plan.Steps))
	if plan.Mutex == nil {
		return err
	}
	unlockErr := plan.Mutex.Unlock(ctx, actions.RunRecord{})
	return cmp.Or(err, unlockErr)
}

// previewOne previews a change on one host, once any earlier job there has ended.
func (s *Set) previewOne(ctx context.Context, env *actions.Env, store *change.Store, host fleet.Host, progress actions.Progress) (change.Group, error) {
	facts, situation, err := current(ctx, env, store, change.Options{})
	if err != nil {
		return change.Group{}, err
	}
	if err := s.finish(ctx, env, store, host.Name, facts.Records[host.Name], progress); err != nil {
		return change.Group{}, err
	}

	request := lookParams{Revision: facts.Revision, Hosts: []string{host.Name}}
	if err := s.previewAll(ctx, env, store, request, situation, progress); err != nil {
		return change.Group{}, err
	}

	facts, situation, err = current(ctx, env, store, change.Options{}) // the preview is in the store now
	if err != nil {
		return change.Group{}, err
	}
	return store.Judge(facts, []fleet.Host{host}, situation)[0], nil
}

// finish follows the job that an interrupted run left on a host, and returns its result.
// A new preview would miss a failure that came after the files were written.
func (s *Set) finish(ctx context.Context, env *actions.Env, store *change.Store, host string, record change.Record, progress actions.Progress) error {
	if !record.Open { // no job is outstanding
		return nil
	}
	step := &hostStep{
		set:    s,
		env:    env,
		store:  store,
		run:    NewRun(store, s.hosts[host].Host, "", record.Run, nil), // the next preview finds the revision
		settle: store.Change.Settling(),
		nested: true,
	}
	ctx, cancel := context.WithTimeout(ctx, limit(store.Change)+step.settle)
	defer cancel()

	if record.Wave == "" { // a job on the host itself; only playbooks have waves
		job, err := state(ctx, step.job())
		if err != nil || job.Phase == ssh.Absent { // it never started, or the host was erased since
			return err
		}
		return step.apply(ctx, progress)
	}

	newWave(env, store, &params{ID: record.Run, Change: store.Change}, record.Wave).add(step)
	play := step.wave.play
	job, err := awaitUntil(ctx, play, progress, play.IsWaiting)
	if err != nil {
		return err
	}
	if err := play.Dismiss(ctx); err != nil {
		return err
	}
	if job.Phase == ssh.Absent || play.EndedAtGate() { // the next preview finds the other plays
		return nil
	}
	return step.apply(ctx, progress)
}

// Unverified returns the reason that a change cannot be applied in production yet, or "".
func (s *Set) Unverified(ctx context.Context, name string) string {
	b, err := s.Store(name)
	if err != nil {
		return fleet.Reason(err)
	}
	f, err := b.Facts(ctx)
	if err != nil {
		return fleet.Reason(err)
	}
	return unverified(f, s.readTests(ctx, f))
}
