package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// await waits for a run of Ansible to end, or for ctx to.
func await(ctx context.Context, play change.Play, progress actions.Progress) (ssh.JobState, error) {
	pause := retry.Backoff{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		job, err := play.State()
		if err != nil || job.Phase != ssh.Running {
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

	results map[string]change.Result
	unread  []string
}

// preview fills in p for one host. admitted is the outcome of the checks before the preview.
func (d *dryRun) preview(ctx context.Context, h *ssh.Host, p *change.Preview, admitted error) error {
	identity := ""
	if admitted == nil && p.Refused == "" {
		identity, admitted = identify(ctx, h)
	}
	err := d.join(ctx, h.Spec().Name, identity, func(hosts map[string]string) error { return d.run(ctx, hosts) })
	if identity == "" || err != nil {
		return cmp.Or(admitted, err)
	}
	r := d.results[h.Spec().Name]
	p.Effects, p.Once, p.Unread = r.Effects, r.Once, d.unread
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
	job, err := await(ctx, play, silent{})
	if err == nil {
		d.results = play.Results(d.order, job)
	}
	return err
}

// gather reads the facts of the playbook's hosts that the preview leaves out.
func (d *dryRun) gather(ctx context.Context, list, facts change.Play) error {
	if err := list.List(d.order); err != nil {
		return err
	}
	job, err := await(ctx, list, silent{})
	others := list.Others(d.order, job)
	if err != nil || len(others) == 0 {
		return err
	}
	if err := facts.Gather(d.order, others); err != nil {
		return err
	}
	_, err = await(ctx, facts, silent{})
	d.unread = facts.Unread(others)
	return err
}

// wave applies a playbook to some hosts, with one run of Ansible. Each host still has its step.
type wave struct {
	*meeting
	part  string
	play  change.Play
	facts bool // see change.Order
	steps map[string]*hostStep

	mu         sync.Mutex
	unreadable map[string][]string
	results    map[string]change.Result
	looks      map[string]func() error // at the hosts that tasks were delegated to
}

// add makes a step part of the wave. One that has succeeded will not run again.
func (w *wave) add(x *hostStep) {
	if x.wave, w.steps[x.name()] = w, x; x.was.Status != actions.Succeeded {
		w.missing++
	}
}

func newWave(b *change.Store, c fleet.Change, run, part string, facts bool) *wave {
	return &wave{meeting: newMeeting(0), part: part, play: b.Play(c, run, part), facts: facts,
		steps: map[string]*hostStep{}, unreadable: map[string][]string{}, looks: map[string]func() error{}}
}

func (w *wave) apply(ctx context.Context, x *hostStep, progress actions.Progress) error {
	job, err := w.play.State()
	if err == nil && job.Phase == ssh.Absent {
		identity, unfit := w.prepare(ctx, x)
		err = cmp.Or(unfit, w.join(ctx, x.name(), identity, func(hosts map[string]string) error { return w.start(ctx, x, hosts) }))
		if err != nil {
			return x.leftAlone(err)
		}
	}
	var order change.Order
	if err == nil {
		order, err = w.play.Order()
	}
	if err != nil {
		return err
	}
	if order.Hosts[x.name()] == "" {
		return actions.NothingDone(errors.New("its wave ran without it; apply the change again"))
	}
	if job, err = await(ctx, w.play, progress); err != nil {
		return w.abandon(ctx, x, err)
	}
	limited, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	if err := x.run.Trim(limited); errors.Is(err, change.ErrRolledBack) {
		return actions.NothingDone(err)
	} // otherwise the check reports a host that does not answer
	w.mu.Lock()
	if w.results == nil {
		w.results = w.play.Results(order, job)
	}
	r := w.results[x.name()]
	w.mu.Unlock()
	if len(x.was.Output) == 0 {
		for _, e := range r.Effects {
			progress.Log("%s: %s", e.Kind, e.Label())
		}
	}
	x.unreadable = order.Unreadable[x.name()]
	x.elsewhere = func() (err error) {
		for _, d := range x.delegates() {
			err = cmp.Or(err, w.look(ctx, d, order.Before[d.name()]))
		}
		return err
	}
	return x.check(ctx, progress, r.Effects, r.Err)
}

// prepare checks a host and backs up its files. It returns the host's identity.
func (w *wave) prepare(ctx context.Context, x *hostStep) (string, error) {
	if err := x.prepare(ctx); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	lost, err := x.run.Backup(ctx)
	if err != nil {
		return "", err
	}
	w.mu.Lock()
	w.unreadable[x.name()] = lost
	w.mu.Unlock()
	return change.Identify(ctx, x.run.Host)
}

// start prepares the hosts that tasks are delegated to, and starts Ansible. x is any of the steps.
func (w *wave) start(ctx context.Context, x *hostStep, hosts map[string]string) error {
	if err := w.play.SameFiles(ctx, x.run.Revision); err != nil {
		return err
	}
	holds, err := x.env.Ledger.Holds(ctx)
	if err != nil {
		return err
	}
	order := change.Order{Hosts: hosts, Holds: describe(x.env.Fleet, x.store.Fleet, x.store.Units, holds, x.env.Now()), Facts: w.facts,
		Before: map[string]map[string]int{}, Unreadable: w.unreadable}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		for _, d := range w.steps[host].delegates() {
			limited, cancel := context.WithTimeout(ctx, callLimit)
			var lost []string
			if order.Before[d.name()], err = d.admit(limited); err == nil {
				lost, err = d.run.Backup(limited)
			}
			if cancel(); err != nil {
				return fmt.Errorf("it delegates to %s: %s", d.name(), why(err))
			}
			for _, path := range lost {
				order.Unreadable[host] = append(order.Unreadable[host], change.Effect{Name: path, Host: d.name()}.Label())
			}
		}
	}
	return w.play.Start(order)
}

// delegates returns a step for each host that x's tasks are delegated to. They are never run, but
// can check, back up and restore their hosts.
func (x *hostStep) delegates() (out []*hostStep) {
	by := x.store.Delegates(x.effects)
	for _, name := range slices.Sorted(maps.Keys(by)) {
		d := &hostStep{set: x.set, env: x.env, store: x.store, effects: by[name], settle: x.settle}
		d.run = NewRun(x.store, x.set.hosts[name].Host, x.run.Revision, x.run.ID, d.effects)
		d.run.Change = x.run.Change
		out = append(out, d)
	}
	return out
}

// look gives a host that tasks were delegated to its second look, once for the whole wave.
func (w *wave) look(ctx context.Context, d *hostStep, before map[string]int) error {
	w.mu.Lock()
	if w.looks[d.name()] == nil {
		w.looks[d.name()] = sync.OnceValue(func() error {
			if w.steps[d.name()] == nil {
				_ = d.run.Trim(ctx) // the look reports a host that does not answer
			}
			switch o, err := d.settled(ctx, before); {
			case err != nil:
				return fmt.Errorf("%s could not be checked afterwards: %s", d.name(), why(err))
			case o.started != nil || o.disturbed != "":
				return fmt.Errorf("the change started or stopped a unit on %s despite a hold", d.name())
			case o.broken != nil:
				return fmt.Errorf("on %s, %w", d.name(), o.broken)
			case o.stale != nil:
				return owed{fmt.Errorf("applied, but on %s %s", d.name(), change.Owes(o.stale))}
			}
			return nil
		})
	}
	look := w.looks[d.name()]
	w.mu.Unlock()
	return look()
}

// abandon stops Ansible only if the user cancelled the run, as with a job on a host.
func (w *wave) abandon(ctx context.Context, x *hostStep, err error) error {
	switch {
	case ctx.Err() == nil:
		return err
	case !errors.Is(context.Cause(ctx), context.Canceled):
		return errors.New("still running after the timeout; resume the run to keep waiting")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	err = w.stop(ctx, x)
	for _, d := range x.delegates() {
		if left := d.run.EndTasks(ctx); left != nil && err == nil {
			err = fmt.Errorf("on %s, which it delegated to: %s", d.name(), why(left))
		}
	}
	if err != nil {
		return fmt.Errorf("cancelled, but it may still be running: %s", why(err))
	}
	return errors.New("cancelled: Ansible has ended")
}

// stop ends Ansible, and the tasks that it left running on x's host.
func (w *wave) stop(ctx context.Context, x *hostStep) error {
	if err := w.play.Stop(ctx); err != nil {
		return err
	}
	if job, err := w.play.State(); err != nil || job.Phase == ssh.Absent {
		return err
	}
	return x.run.EndTasks(ctx)
}

// playbookFindings reports what waves would do to the meaning of a playbook.
func playbookFindings(f *change.Facts, waves [][]string) (out []actions.Finding) {
	in := map[string]int{} // how many waves have each task
	for _, wave := range waves {
		var tasks []string
		for _, host := range wave {
			tasks = append(tasks, f.Records[host].Preview.Once...)
		}
		for _, task := range slices.Compact(slices.Sorted(slices.Values(tasks))) {
			in[task]++
		}
	}
	for _, task := range slices.Sorted(maps.Keys(in)) {
		if in[task] > 1 {
			out = append(out, actions.NewFinding("playbook/run-once", actions.Block, f.Change.Name,
				fmt.Sprintf("%q is meant to run once, but would run in each of %d waves; override this if it may be repeated", task, in[task])))
		}
	}
	if file := f.Files.CountsHosts(); file != "" && f.Files.NeedsFacts() && f.Change.Playbook != "" && len(waves) > 1 {
		out = append(out, actions.NewFinding("playbook/play-hosts", actions.Warn, f.Change.Name,
			file+" lists the hosts of its play; a wave knows the facts of them all, but not what tasks register in other waves"))
	}
	return out
}
