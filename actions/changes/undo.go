package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// Guards returns the checks that say what the rollback of a change replaces and leaves, and what its
// resume repeats.
func Guards() []actions.Guard {
	return []actions.Guard{
		{Name: "restore", Check: checkRestore, Asked: actions.AtPlanning},
		{Name: "playbook", Check: checkRepeats, Asked: actions.BeforeLocks},
		{Name: "configuration", Check: testConfigurations, NextWaveOnly: true},
		{Name: "stop", Check: checkStops, NextWaveOnly: true},
	}
}

// driftLimit is how long the plan of a rollback waits for hosts. It keeps copies in any case.
const driftLimit = 15 * time.Second

func checkRestore(ctx context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
	last := map[string]*hostStep{} // a host's last step knows what all of them did
	for _, e := range plan.EffectsAhead() {
		if x, undoesChange := e.Detail.(*hostStep); undoesChange {
			last[x.name()] = x
		}
	}

	var found []actions.Finding
	runs := map[string]change.Run{}
	for _, host := range slices.Sorted(maps.Keys(last)) {
		x := last[host]
		found = append(found, lastingFindings(host, lasting(x.store, host, x.run.ID, x.effects), x.store.Units[host])...)
		found = append(found, x.describeReloads()...)
		for _, y := range append(x.delegatesOf(x.effects), x) {
			runs[fmt.Sprint(y.name(), " ", y.run.Become)] = y.run // root has backups of its own
		}
	}

	ctx, cancel := context.WithTimeout(ctx, driftLimit)
	defer cancel()
	drifts := make([][]actions.Finding, len(runs))
	var wg safe.Group
	for i, key := range slices.Sorted(maps.Keys(runs)) {
		wg.Go("compare the files of "+key, func() { drifts[i] = describeDrift(ctx, runs[key]) })
	}
	wg.Wait()
	return actions.FoundIfAny(append(slices.Concat(drifts...), found...))
}

// describeDrift names the files that a rollback replaces or removes on a host.
func describeDrift(ctx context.Context, run change.Run) (found []actions.Finding) {
	const kept = "; a copy is kept in ~/" + change.KeptDir
	host := run.Host.Spec().Name
	drift, err := run.Drift(ctx)
	if err != nil {
		return []actions.Finding{actions.NotChecked("restore/unread", host, "whether its files changed since the run: "+why(err))}
	}

	if drift.Edited != nil {
		text := "later edits are undone too: " + human.Few(drift.Edited, 20) + " changed since the run" + kept
		found = append(found, actions.NewFinding("restore/edited", actions.Warn, host, text).Affecting(drift.Edited...))
	}
	if drift.Unknown != nil {
		found = append(found, actions.NotChecked("restore/unrecorded", host, "whether "+human.Few(drift.Unknown, 5)+" changed since the run"+kept))
	}
	if drift.Untouched != nil {
		found = append(found, actions.NewFinding("restore/untouched", actions.Note, host, "rolls back "+human.Few(drift.Untouched, 5)))
	}
	return found
}

// lastingFindings names what a rollback cannot undo.
func lastingFindings(subject string, effects []change.Effect, units []fleet.Unit) (out []actions.Finding) {
	files, others := change.Lasting(effects, units)
	if files != nil {
		out = append(out, actions.NewFinding("restore/files", actions.Note, subject, "a rollback cannot restore "+human.Few(files, 5)))
	}
	if others != nil {
		out = append(out, actions.NewFinding("restore/others", actions.Note, subject, "a rollback does not undo "+human.Few(others, 5)))
	}

	for i := range out {
		out[i].Leads = true
	}
	return out
}

// lasting returns what a run did on a host or, if that is unknown, what it was to do.
func lasting(b *change.Store, host, run string, previewed []change.Effect) []change.Effect {
	if r, err := b.Record(host); err == nil && r.Run == run && r.Lasting != nil {
		return r.Lasting
	}
	return previewed
}

// undone never fails, so an unreachable host cannot block the rollback of the others.
// Restoring is safe to repeat.
func (x *hostStep) undone(context.Context) (bool, error) { return x.restored.Load(), nil }

func (x *hostStep) undo(ctx context.Context, progress actions.Progress) error {
	marker, unread := x.run.Host.Marker(ctx)
	if conflict := marker.Conflict(x.run.Host.Spec()); unread == nil && conflict != "" {
		return actions.Alone(errors.New("left alone: its " + conflict))
	}

	x.isUndoing = true
	x.midway = false // the rollback is for all its plays
	began, err := x.stopTool(ctx)
	var paths []string
	if err == nil {
		if unread != nil { // only the right machine has this run's backups
			progress.Log("its marker could not be read: %s", why(unread))
		}
		paths, err = x.run.Restore(ctx)
	}
	for _, path := range paths {
		progress.Detail("restored %s", path)
	}
	if err != nil {
		return actions.Alone(errors.New(why(err)))
	}
	if began && paths == nil && x.run.Keep != nil {
		progress.Log("none of the previewed files has changed")
	}
	left := x.restoreDelegates(ctx, progress)
	var files, others []string
	if began {
		files, others = change.Lasting(lasting(x.store, x.name(), x.run.ID, x.effects), x.store.Units[x.name()])
	}
	for _, name := range slices.Concat(files, others) {
		progress.Log("not undone: %s", name)
	}
	if began {
		x.nameAddedUnits(progress)
		left = cmp.Or(left, x.reloadRestored(ctx, progress))
	}
	wasBroken := x.hasBroken()
	if err := x.checkRestored(ctx, progress, paths, others, files); err != nil {
		return actions.Alone(fmt.Errorf("its files are restored, but its units could not be checked: %s; retry the rollback", why(err)))
	}
	if left == nil && files != nil && wasBroken { // those files may be the cause, and the judge does not run this check
		left = x.passesOwnCheck(ctx)
	}
	if left != nil {
		return actions.Alone(actions.NothingDone(left))
	}
	x.restored.Store(true)
	return nil
}

// stopTool ends whatever the step has left running, and reports whether the tool had begun.
func (x *hostStep) stopTool(ctx context.Context) (began bool, _ error) {
	if x.wave != nil {
		err := x.wave.stop(ctx, x)
		hadEarlierPlay := len(x.effects) > len(x.ownEffects())
		return x.wave.hasBegun() || hadEarlierPlay, err
	}

	job, err := state(ctx, x.job())
	if err == nil && (job.Phase == ssh.Running || job.Phase == ssh.Vanished) { // a failed stop leaves root's processes
		err = x.job().Stop(ctx)
	}
	return job.Phase != ssh.Absent, err
}

// checkRestored inspects the host after a rollback and resets its record. If the run was
// killed while working on this host, the units on hold have not been checked yet. notRestored has
// the files that stay as the run wrote them.
func (x *hostStep) checkRestored(ctx context.Context, progress actions.Progress, restored, notUndone, notRestored []string) error {
	r, err := x.store.Record(x.name())
	if err != nil {
		return err
	}
	before := map[string]int{}
	holds, err := x.holds(ctx)
	if err != nil {
		return err
	}
	for unit, life := range r.Before {
		if r.Open || r.Run == x.run.ID && len(holds.Free(x.name(), []string{unit})) > 0 {
			before[unit] = life
		}
	}
	for _, unit := range r.Started {
		before[unit] = 0
	}
	if r.Run == x.run.ID {
		x.running = r.Running
	}
	unloaded := unitFiles(r.Unloaded).only(r.Owed) // an earlier attempt has restored their files
	if restored != nil {
		made := slices.Concat(x.effects, lasting(x.store, x.name(), x.run.ID, nil))
		unloaded = findUnlisted(made, x.store.Units[x.name()])
		for _, added := range x.listAddedUnits() {
			delete(unloaded, added)
		}
	}
	o, err := x.inspect(ctx, before, unloaded)
	if err != nil {
		return err
	}
	o.undoneInUse = x.dropOwedBefore(o.findUndoneInUse(r.Before))
	o.addFailed(holds.Free(x.name(), x.running))
	if o.disturbed != "" {
		progress.Log("the change restarted or stopped %s despite a hold", o.disturbed)
	}
	var failed, lost string
	if r.Failed+r.Lost != "" && notRestored != nil { // a restart would load what may be broken
		failed, lost = r.Failed, r.Lost
		o = outcome{started: o.started}
	}
	o.notUndone = notUndone
	o.notRestored = notRestored
	o.log(progress, o.down)
	return x.store.Update(x.name(), func(r *change.Record) {
		*r = change.Record{GotSecrets: r.GotSecrets, Owed: o.stale, Started: o.started, Down: o.down, Failed: failed, Run: r.Run, Before: r.Before, Running: r.Running, Lasting: r.Lasting,
			Lost: lost, Tried: r.Tried, Unloaded: unloaded.only(o.stale)}
	})
}

// restoreDelegates stops and undoes the tasks that were delegated to other hosts.
func (x *hostStep) restoreDelegates(ctx context.Context, progress actions.Progress) (failed error) {
	for _, d := range x.delegatesOf(x.effects) {
		x.set.restoring.Lock() // the steps of a wave share their delegates
		var paths []string
		err := d.run.EndTasks(ctx) // or else a task could overwrite what is restored
		if err == nil {
			paths, err = d.run.Restore(ctx)
		}
		x.set.restoring.Unlock()
		for _, path := range paths {
			progress.Detail("on %s, restored %s", d.name(), path)
		}
		var o outcome
		if err == nil && paths != nil {
			failed = cmp.Or(failed, d.reloadRestored(ctx, progress))
			o, err = d.inspect(ctx, nil, d.unlisted())
		}
		if o.stale != nil {
			progress.Log("on %s, %s", d.name(), change.Owes(o.stale))
		}
		if err != nil {
			failed = cmp.Or(failed, fmt.Errorf("%s, to which the playbook delegated tasks: %s; retry the rollback", d.name(), why(err)))
		}
	}
	return failed
}
