package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/backends/base/evidence"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// wave takes some hosts through one batch of a playbook. Each host still has its step. In a run that
// was planned without batches, it is a whole Ansible of its own.
type wave struct {
	*meeting
	env    *actions.Env
	store  *change.Store
	params *params
	part   string
	play   change.Play
	steps  map[string]*hostStep

	run   *playbookRun // nil without batches
	batch int

	mu         sync.Mutex
	unreadable map[string][]string
	results    map[string]change.Result
	looks      map[string]func() error // at the hosts that tasks were delegated to
}

func newWave(env *actions.Env, b *change.Store, p *params, part string) *wave {
	return &wave{meeting: newMeeting(0), env: env, store: b, params: p, part: part, play: b.Play(p.Change, p.ID, part),
		steps: map[string]*hostStep{}, unreadable: map[string][]string{}, looks: map[string]func() error{}}
}

// add makes a step part of a wave without batches. One that has succeeded will not run again.
func (w *wave) add(x *hostStep) {
	x.wave, w.steps[x.name()] = w, x
	if x.was.Status != actions.Succeeded {
		w.missing++
	}
}

// hasBegun reports whether Ansible may have worked on the wave's hosts.
func (w *wave) hasBegun() bool {
	if w.run != nil {
		return w.run.hasBegun(w.batch)
	}
	job, _ := w.play.State()
	return job.Phase != ssh.Absent
}

func (w *wave) isAdmitted() bool {
	if w.run != nil {
		return w.play.IsAdmitted(w.batch)
	}
	return w.hasBegun()
}

// standsAlone reports whether nothing else in the playbook can depend on the wave's hosts.
func (w *wave) standsAlone() bool {
	batches := w.params.Batches
	return w.run == nil || (!batches[w.batch].Own && batches[w.batch].Play == batches[len(batches)-1].Play)
}

// goesOnWithout reports whether the run may continue after a host's step has failed. Ansible judges
// the failures that it knows of, and cannot judge those that only Ringside's checks found.
func (w *wave) goesOnWithout(host string) bool {
	w.mu.Lock()
	failedInAnsible := w.results[host].Err != nil
	w.mu.Unlock()

	if w.run == nil {
		return !failedInAnsible
	}
	return w.play.HasPassed(w.batch) && (failedInAnsible || w.standsAlone())
}

var errFailedEarlier = errors.New("left out, because it failed in an earlier play")

func (w *wave) apply(ctx context.Context, x *hostStep, progress actions.Progress) error {
	var unfit error
	if !w.isAdmitted() {
		var identity string
		identity, unfit = w.prepare(ctx, x)
		err := w.join(ctx, x.name(), identity, func(hosts map[string]string) error { return w.start(ctx, hosts) })
		if err != nil || !w.isAdmitted() {
			return x.leftAlone(cmp.Or(unfit, err))
		}
	}

	order, results, err := w.follow(ctx, progress)
	switch {
	case ctx.Err() != nil:
		return w.abandon(ctx, x)
	case unfit != nil:
		return x.leftAlone(unfit)
	case err != nil:
		return err
	case order.Hosts[x.name()] == "":
		return actions.NothingDone(errors.New("this host was left out of its wave; apply the change again"))
	}

	limited, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	if err := x.run.Trim(limited); errors.Is(err, change.ErrRolledBack) {
		return actions.Halt(actions.NothingDone(err))
	} // otherwise the check reports a host that does not answer

	r := results[x.name()]
	if r.Err != nil {
		evidence.Keep(ctx, evidence.Output{Source: "the task on " + x.name(), Lines: r.Output})
	}
	made := x.inOwnPlay(r.Effects)
	if len(x.was.Output) == 0 {
		logEffects(progress, made)
	}
	if w.run != nil && len(w.run.attempts) > 1 { // what earlier attempts did is in no report of this one
		r.Effects = slices.Concat(r.Effects, x.effects)
	}

	x.unreadable = order.Unreadable[x.name()]
	x.elsewhere = func() (err error) {
		for _, d := range x.delegatesOf(x.ownEffects()) {
			d.midway = x.midway || (w.run != nil && w.params.changesLater(d.name(), w.batch))
			err = cmp.Or(err, w.look(ctx, d, order))
		}
		return err
	}
	return x.check(ctx, progress, r.Effects, r.Err)
}

// applyLocally is like apply, for this machine.
func (w *wave) applyLocally(ctx context.Context, progress actions.Progress) error {
	if !w.isAdmitted() {
		if err := w.join(ctx, change.ThisMachine, change.ThisMachine, func(hosts map[string]string) error { return w.start(ctx, hosts) }); err != nil {
			return actions.NothingDone(err)
		}
	}

	_, results, err := w.follow(ctx, progress)
	if ctx.Err() != nil {
		return w.abandon(ctx, nil)
	}

	r, play := results[change.ThisMachine], w.params.Batches[w.batch].Play
	evidence.Keep(ctx, evidence.Output{Source: "the task", Lines: r.Output})
	logEffects(progress, inPlays(r.Effects, play, play))
	return cmp.Or(err, r.Err)
}

func logEffects(progress actions.Progress, effects []change.Effect) {
	for _, e := range effects {
		progress.Detail("%s: %s", e.Verb(), e.Label())
	}
}

// follow waits until Ansible is through with the wave. It returns what was admitted, and the results.
func (w *wave) follow(ctx context.Context, progress actions.Progress) (order change.Order, _ map[string]change.Result, _ error) {
	job, err := awaitUntil(ctx, w.play, progress, func() bool { return w.run != nil && w.play.HasPassed(w.batch) })
	if err != nil {
		return order, nil, err
	}

	if w.run == nil {
		order, err = w.play.Order()
	} else if order, err = w.play.Admission(w.batch); err == nil && !w.play.HasBegun(w.batch) && !w.play.HasPassed(w.batch) {
		err = actions.NothingDone(w.play.WhyEnded(job))
	}
	if err != nil {
		return order, nil, err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.results != nil:
	case w.run == nil:
		w.results = w.play.Results(order, job)
	default:
		w.results = w.play.BatchResults(w.batch, order, job)
	}
	return order, w.results, nil
}

// prepare checks a host and backs up its files. It returns the host's identity.
func (w *wave) prepare(ctx context.Context, x *hostStep) (string, error) {
	if r, err := x.store.Record(x.name()); err == nil && r.Run == x.run.ID && r.Wave == w.part && r.Failed != "" && !r.Open {
		return change.NotIdentified, errFailedEarlier
	}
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

// start lets Ansible begin with the hosts that are ready.
func (w *wave) start(ctx context.Context, hosts map[string]string) error {
	for name := range w.steps {
		if hosts[name] == "" && !w.standsAlone() {
			return fmt.Errorf("not started, because %s is not ready and the playbook may depend on it", name)
		}
	}
	maps.DeleteFunc(hosts, func(_, identity string) bool { return identity == change.NotIdentified })

	if err := w.play.SameFiles(ctx, w.params.Revision); err != nil {
		return err
	}
	holds, err := w.env.Ledger.Holds(ctx)
	if err != nil {
		return err
	}
	order := change.Order{Hosts: hosts, Holds: describe(w.env.Fleet, w.store.Fleet, holds, w.env.Now()), Facts: w.params.Facts,
		Before: map[string]map[string]int{}, Worked: map[string]string{}, Unreadable: w.unreadable}
	if err := w.prepareDelegates(ctx, &order); err != nil {
		return err
	}

	if w.run == nil {
		return w.play.Start(order)
	}
	if err := w.ensureAnsible(order.Holds); err != nil {
		return err
	}
	return w.play.Admit(w.batch, order)
}

// ensureAnsible starts Ansible for all the run's batches, unless an earlier wave has.
func (w *wave) ensureAnsible(holds change.Holds) error {
	switch job, err := w.play.State(); {
	case err != nil, job.Phase == ssh.Running:
		return err
	case job.Phase != ssh.Absent:
		return w.play.WhyEnded(job)
	}

	whole := change.Order{Hosts: map[string]string{}, Holds: holds, Facts: w.params.Facts, Options: w.params.Options, Batches: w.run.last().batches}
	for _, batch := range w.params.Batches {
		for _, host := range batch.Hosts {
			whole.Hosts[host] = change.NotIdentified
		}
	}
	return w.play.Start(whole)
}

// prepareDelegates checks the hosts that tasks are delegated to, and backs up their files.
func (w *wave) prepareDelegates(ctx context.Context, order *change.Order) (err error) {
	for _, host := range slices.Sorted(maps.Keys(w.steps)) {
		if order.Hosts[host] == "" {
			continue
		}

		x := w.steps[host]
		for _, d := range x.delegatesOf(x.ownEffects()) {
			limited, cancel := context.WithTimeout(ctx, callLimit)
			var lost []string
			if order.Before[d.name()], err = d.admit(limited); err == nil {
				lost, err = d.run.Backup(limited)
			}
			if cancel(); err != nil {
				return fmt.Errorf("the playbook delegates to %s: %s", d.name(), why(err))
			}
			if w.steps[d.name()] == nil && order.Worked[d.name()] == "" {
				order.Worked[d.name()] = d.noteWhatWorks(ctx, nil)
			}
			for _, path := range lost {
				order.Unreadable[host] = append(order.Unreadable[host], change.Effect{Name: path, Host: d.name()}.Label())
			}
		}
	}
	return nil
}

// abandon stops Ansible only if the user cancelled the run, as with a job on a host. x is nil for
// this machine.
func (w *wave) abandon(ctx context.Context, x *hostStep) error {
	if !errors.Is(context.Cause(ctx), context.Canceled) {
		return actions.MayStillRun(errors.New("still running after the timeout; resume the run to keep waiting"))
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	err := w.stop(ctx, x)
	if x != nil {
		for _, d := range x.delegatesOf(x.effects) {
			if left := d.run.EndTasks(ctx); left != nil && err == nil {
				err = fmt.Errorf("on %s, to which the playbook delegated tasks: %s", d.name(), why(left))
			}
		}
	}
	if err != nil {
		return actions.MayStillRun(fmt.Errorf("cancelled, but it may still be running: %s", why(err)))
	}
	return errors.New("cancelled: Ansible has ended")
}

// stop ends Ansible, and the tasks that it left running on x's host.
func (w *wave) stop(ctx context.Context, x *hostStep) error {
	play := w.play
	if w.run != nil {
		play = w.run.last().play
	}
	if err := play.Stop(ctx); err != nil || x == nil || !w.hasBegun() {
		return err
	}
	return x.run.EndTasks(ctx)
}

// delegatesOf returns a step for each host that effects are delegated to. They are never run, but
// can check, back up and restore their hosts.
func (x *hostStep) delegatesOf(effects []change.Effect) (out []*hostStep) {
	by := x.store.Delegates(effects)
	for _, name := range slices.Sorted(maps.Keys(by)) {
		d := &hostStep{set: x.set, env: x.env, store: x.store, effects: by[name], settle: x.settle, nested: true}
		d.run = NewRun(x.store, x.set.hosts[name].Host, x.run.Revision, x.run.ID, d.effects)
		d.run.Change = x.run.Change
		out = append(out, d)
	}
	return out
}

// look gives a host that tasks were delegated to its second look, once for the whole wave.
func (w *wave) look(ctx context.Context, d *hostStep, order change.Order) error {
	w.mu.Lock()
	if w.looks[d.name()] == nil {
		w.looks[d.name()] = sync.OnceValue(func() error {
			if w.steps[d.name()] == nil {
				_ = d.run.Trim(ctx) // the look reports a host that does not answer
				if _, err := d.awaitHealth(ctx, order.Worked[d.name()], actions.Awaiting{}); isBreakage(err) {
					return &actions.BrokenError{Why: "on " + d.name() + ", " + err.Error()}
				}
			}
			switch o, err := d.inspect(ctx, order.Before[d.name()], nil); {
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
