package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// check inspects the host after the tool exits, successfully or not, and closes the host's
// record. made is what the tool reported.
func (x *hostStep) check(ctx context.Context, progress actions.Progress, made []change.Effect, failed error) error {
	r, err := x.store.Record(x.name())
	if err != nil {
		return err
	}
	if r.Run != x.run.ID {
		return errors.New("a later run has already applied the change to this host")
	}
	x.running = r.Running

	endedAtTask := errors.As(failed, new(change.Stopped)) || errors.As(failed, new(change.Declined))
	taskFailed := (x.play != 0 || x.run.Change.Ansible != "") && endedAtTask
	if failed == nil && x.run.Change.Script == "" { // a script does not report what it did
		failed = x.agrees(progress, made)
	}
	if failed == nil {
		r.Worked, failed = x.awaitHealth(ctx, r.Worked, showWaits(ctx, progress))
	}

	o, err := x.inspect(ctx, r.Before, r.Unloaded)
	if o.disturbed != "" {
		failed = fmt.Errorf("the change restarted or stopped %s despite a hold", o.disturbed)
	}

	var elsewhere error
	if failed = cmp.Or(failed, o.broken); err == nil && failed == nil && o.started == nil {
		if failed = x.passesOwnCheck(ctx); x.elsewhere != nil {
			elsewhere = x.elsewhere()
		}
	}
	if failed == nil && !errors.As(elsewhere, new(owed)) {
		failed = elsewhere
	}

	var untested []string
	if err == nil && failed == nil && !x.midway {
		done := made
		if x.run.Change.Script != "" {
			done = x.effects
		}
		untested, failed = x.testWrittenFiles(ctx, done, o.facts)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil && !isBreakage(failed) {
		return fmt.Errorf("the host could not be checked afterwards: %s; resume the run to try again", why(err))
	}

	if failed != nil || x.continues {
		o.stale, o.held = nil, nil // a restart would load what may be broken, or is still to come
	}
	o.reloadable = nil // that has not been enough
	lasting := x.findLasting(ctx, made)
	if err := x.store.Update(x.name(), func(stored *change.Record) {
		stored.Lasting, stored.Worked = lasting, r.Worked
		x.closeRecord(stored, o, failed)
	}); err != nil {
		return err
	}

	o.stale = x.dropOwedBefore(o.stale)
	var stopped []string
	if errors.As(failed, new(change.Stopped)) {
		stopped = o.findStoppedBy(made, x.store.Units[x.name()])
		o.nothingToRestore = !slices.ContainsFunc(made, func(e change.Effect) bool { return e.Kind != change.Stop })
	}
	if failed != nil && onlyRestartsDocker(slices.Concat(x.effects, made)) {
		o.nothingToRestore = true
	}
	o.log(progress, stopped)
	switch {
	case o.started != nil:
		return actions.Halt(errors.New(change.Record{Started: o.started}.Trouble(change.Situation{})))
	case o.disturbed != "":
		return actions.Halt(failed)
	case taskFailed: // a resume would only read the same report
		return actions.Stale(errors.New(why(failed) + "; fix that and apply the change again"))
	case isBreakage(failed):
		return failed
	case failed != nil:
		return errors.New(why(failed))
	case len(o.stale) > 0:
		return owed{errors.New("applied, " + change.Owes(o.stale))}
	case len(untested) > 0 && elsewhere == nil && !x.continues:
		progress.Note(actions.Notes{actions.NoteVerdict: {describeUntested(untested)}})
	}
	return elsewhere
}

// onlyRestartsDocker reports whether a rollback could only repeat what has left containers down.
func onlyRestartsDocker(effects []change.Effect) bool {
	isOther := func(e change.Effect) bool { return e.Kind != change.Restart || !survey.IsEngineUnit(e.Name) }
	return len(effects) > 0 && !slices.ContainsFunc(effects, isOther)
}

func isBreakage(err error) bool { return errors.As(err, new(*actions.BrokenError)) }

// findLasting returns what a rollback will leave. A path that a script named may be a directory by now.
func (x *hostStep) findLasting(ctx context.Context, made []change.Effect) []change.Effect {
	previewed := x.effects
	if x.run.Change.Script != "" {
		previewed, _ = markUnsavable(ctx, x.run, previewed) // without an answer, the preview stands
	}
	return x.run.Lasting(previewed, made, x.unreadable)
}

func (x *hostStep) closeRecord(r *change.Record, o outcome, failed error) {
	r.Preview, r.Open, r.Failed, r.Down = nil, false, "", nil
	r.Owed, r.Started = o.stale, o.started
	if failed == nil && slices.ContainsFunc(x.ownEffects(), reboots) {
		r.OldBoot = ""
	}

	switch {
	case failed != nil:
		r.Failed, r.Applied = why(failed), ""
		r.Unloaded = x.unlisted().with(r.Unloaded)
		if isBreakage(failed) {
			r.Lost = r.Failed
		}
	case x.continues:
		r.Open = true
	default:
		r.NoteApplied(x.run.Change, x.run.Revision, x.run.Options)
		r.At = x.env.Now()
		r.Lost, r.Worked = "", ""
		r.Unloaded = unitFiles(r.Unloaded).only(o.stale)
	}
}

// passesOwnCheck runs the change's "health:" command, up to three times.
func (x *hostStep) passesOwnCheck(ctx context.Context) (failed error) {
	if x.midway {
		return nil
	}

	for try := 0; try == 0 || failed != nil && try < 3 && retry.Rest(ctx, x.set.patience/60, nil); try++ {
		limited, cancel := context.WithTimeout(ctx, callLimit)
		failed = x.run.Healthy(limited)
		cancel()
	}
	if failed == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return &actions.BrokenError{Why: "the health check failed: " + why(failed)}
}

// agrees logs how the result differs from the preview, and returns an error if the preview was
// wrong in a way that the next hosts should be spared.
func (x *hostStep) agrees(progress actions.Progress, made []change.Effect) error {
	d := change.Compare(x.effects, made)
	if d.Missing != nil {
		progress.Log("previewed, but not changed: %s", human.Few(d.Missing, 10))
	}
	if d.Extra != nil {
		progress.Log("changed, but not previewed: %s", human.Few(d.Extra, 10))
	}
	switch {
	case !x.strict:
	case d.Nothing:
		return fmt.Errorf("it changed nothing, although the preview showed %s", human.Few(d.Missing, 3))
	case d.Surprise:
		return fmt.Errorf("it changed more than the preview showed: %s; if that is expected, apply with --partial", human.Few(d.Extra, 3))
	}
	return nil
}
