package changes

import (
	"cmp"
	"context"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// await waits for a run of Ansible to end, or for ctx to.
func await(ctx context.Context, play change.Play) (ssh.JobState, error) {
	return awaitUntil(ctx, play, silent{}, func() bool { return false })
}

// awaitUntil is like await, but also returns once Ansible has come far enough.
func awaitUntil(ctx context.Context, play change.Play, progress actions.Progress, farEnough func() bool) (ssh.JobState, error) {
	pause := retry.Backoff{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		job, err := play.State()
		if err != nil || job.Phase != ssh.Running || farEnough() {
			return job, err
		}
		if progress.Amount(job.Bytes, 0, "bytes"); !pause.Wait(ctx) {
			return job, ctx.Err()
		}
	}
}

// dryRun is the preview of a playbook: one run of Ansible for all hosts.
type dryRun struct {
	*meeting
	store *change.Store
	id    string
	order change.Order
	asked []string // all its hosts, whether or not they pass their checks

	results map[string]change.Result
	unread  []string
}

// preview fills in p for one host. admitted is the outcome of the checks before the preview.
func (d *dryRun) preview(ctx context.Context, h *ssh.Host, p *change.Preview, admitted error) error {
	identity := ""
	if admitted == nil && p.Refused == "" {
		identity, admitted = identify(ctx, h)
	}
	if p.Unmarked {
		d.mu.Lock()
		d.order.Unmarked = append(d.order.Unmarked, h.Spec().Name)
		d.mu.Unlock()
	}

	err := d.join(ctx, h.Spec().Name, identity, func(hosts map[string]string) error { return d.run(ctx, hosts) })
	if identity == "" || err != nil {
		return cmp.Or(admitted, err)
	}
	r := d.results[h.Spec().Name]
	p.Effects, p.Users, p.Unread, p.Outline = r.Effects, r.Users, d.unread, d.id
	return r.Err
}

func identify(ctx context.Context, h *ssh.Host) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return change.Identify(ctx, h)
}

func (d *dryRun) run(ctx context.Context, hosts map[string]string) error {
	d.order.Hosts = hosts
	part := func(name string) change.Play { return d.store.Play(d.store.Change, d.id, name) }
	list, facts, play := part("list"), part("facts"), part("preview")
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
		defer cancel()
		if cmp.Or(list.Stop(ctx), facts.Stop(ctx), play.Stop(ctx)) == nil {
			play.Forget()
		}
	}()
	if d.order.Facts {
		if err := d.gather(ctx, list, facts); err != nil {
			return err
		}
	}
	if err := play.Start(d.order); err != nil {
		return err
	}
	job, err := await(ctx, play)
	if err == nil {
		d.results = play.Results(d.order, job)
		err = play.SaveOutline(d.asked)
	}
	return err
}

// gather reads the facts of the playbook's hosts that the preview leaves out.
func (d *dryRun) gather(ctx context.Context, list, facts change.Play) error {
	if err := list.List(d.order); err != nil {
		return err
	}
	job, err := await(ctx, list)
	others := list.Others(d.order, job)
	if err != nil || len(others) == 0 {
		return err
	}
	if err := facts.Gather(d.order, others); err != nil {
		return err
	}
	_, err = await(ctx, facts)
	d.unread = facts.Unread(others)
	return err
}
