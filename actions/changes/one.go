package changes

import (
	"cmp"
	"context"
	"errors"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// One previews a change on a host that was just installed, and applies it as a step of the
// install run. The checks are the same as for any other apply, and cannot be overridden.
func (s *Set) One(ctx context.Context, env *actions.Env, name string, h fleet.Host, progress actions.Progress) error {
	b, err := s.Store(name)
	if err != nil {
		return err
	}
	hosts := []fleet.Host{h}
	f, at, err := current(ctx, env, b)
	if err == nil {
		err = s.finish(ctx, env, b, h.Name, f.Records[h.Name], progress)
	}
	if err == nil {
		err = s.previewAll(ctx, env, b, lookParams{Revision: f.Revision, Hosts: []string{h.Name}}, at, progress)
	}
	if err == nil {
		f, at, err = current(ctx, env, b)
	}
	if err != nil {
		return err
	}
	if g := b.Judge(f, hosts, at)[0]; g.State == change.Current {
		return nil
	} else if g.State != change.Ready {
		return errors.New(g.Says)
	}
	plan, err := s.buildOn(ctx, env, name, actions.Args{"hosts": h.Name}, &params{nested: true})
	if err != nil {
		return err
	}
	for _, f := range plan.Findings {
		if f.Level == actions.Block {
			return errors.New(f.Text)
		}
	}

	for _, step := range plan.Steps {
		limited, cancel := context.WithTimeout(ctx, step.Timeout)
		err = step.Do(limited, progress)
		if cancel(); err != nil {
			break
		}
	}
	if plan.Mutex != nil {
		err = cmp.Or(err, plan.Mutex.Unlock(ctx, actions.RunRecord{}))
	}
	return err
}

// finish follows the job that an interrupted install left on a host, and returns its result.
// A new preview would miss a failure that came after the files were written.
func (s *Set) finish(ctx context.Context, env *actions.Env, b *change.Store, host string, r change.Record, progress actions.Progress) error {
	if !r.Open {
		return nil
	}
	x := &hostStep{set: s, env: env, store: b, run: NewRun(b, s.hosts[host].Host, "", r.Run, nil)} // the next preview finds the revision
	x.settle, x.nested = b.Change.Settling(), true
	ctx, cancel := context.WithTimeout(ctx, limit(b.Change)+x.settle)
	defer cancel()

	if r.Wave == "" {
		if job, err := state(ctx, x.job()); err != nil || job.Phase == ssh.Absent { // it never started, or the host was erased since
			return err
		}
		return x.apply(ctx, progress)
	}

	newWave(env, b, &params{ID: r.Run, Change: b.Change}, r.Wave).add(x)
	play := x.wave.play
	job, err := awaitUntil(ctx, play, progress, play.IsWaiting)
	if err == nil {
		err = play.Dismiss(ctx)
	}
	if err != nil || job.Phase == ssh.Absent || play.EndedAtGate() { // the next preview finds the other plays
		return err
	}
	return x.apply(ctx, progress)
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
	return s.unverified(ctx, f)
}
