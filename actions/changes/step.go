package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// hostStep applies a change to one host.
type hostStep struct {
	set     *Set
	env     *actions.Env
	store   *change.Store
	run     change.Run
	effects []change.Effect // as previewed
	canary  bool
	was     actions.StepRecord // the step's record before the run was resumed

	settle time.Duration
	strict bool // the result must agree with the preview

	// These are only for a playbook.
	wave       *wave
	unreadable []string     // files without a backup
	elsewhere  func() error // checks the hosts that tasks were delegated to

	running  []string // see change.Record
	restored bool
}

func (x *hostStep) name() string { return x.run.Host.Spec().Name }
func (x *hostStep) job() ssh.Job { return ssh.Job{Host: x.run.Host, ID: x.run.ID} }

// declareEffects returns what the preview says of daemons. The step leaves a held one alone.
func (x *hostStep) declareEffects() (declared []actions.Effect) {
	for _, e := range x.effects {
		if e.Kind != change.Restart && e.Kind != change.Stop {
			continue
		}

		// Stops add up over the waves, unless the daemon is started again or is none that Swift may need.
		startsAgain := slices.ContainsFunc(x.effects, func(o change.Effect) bool { return o.Kind == change.Start && o.Name == e.Name })
		mayMatter := hosts.MayCarryOthers(x.store.Units[x.name()], e.Name)
		effect := actions.Effect{Verb: actions.TakesDown, Target: UnitTarget(x.run.Host.Spec(), e.Name), Unproven: true, DespiteHold: true}
		effect.Awaited = e.Kind == change.Restart || startsAgain || !mayMatter
		declared = append(declared, effect)
	}
	return declared
}

// state returns the state of the tool, wherever it runs.
func (x *hostStep) state(ctx context.Context) (ssh.JobState, error) {
	if x.wave != nil {
		return x.wave.play.State()
	}
	return state(ctx, x.job())
}

// owed is the error for a step that succeeded but left a restart pending.
type owed struct{ error }

func (x *hostStep) do(ctx context.Context, progress actions.Progress) error {
	err := x.apply(ctx, progress)
	switch {
	case errors.As(err, new(owed)):
		return actions.Alone(err)
	case err != nil && x.canary:
		return actions.Halt(err)
	}
	return err
}

func (x *hostStep) apply(ctx context.Context, progress actions.Progress) error {
	if x.wave != nil {
		return x.wave.apply(ctx, x, progress)
	}
	job, err := x.state(ctx)
	if err == nil && job.Phase == ssh.Absent {
		err = x.prepare(ctx)
	}
	if err != nil {
		return x.leftAlone(err)
	}
	if job, err = hosts.Follow(ctx, x.job(), x.run.Command(), job, progress); err != nil {
		return err // the record stays open
	}
	if len(job.Output) > 0 && len(x.was.Output) == 0 {
		progress.Log("%s", strings.TrimSpace(sanitize.Lines(string(job.Output))))
	}
	made, failed := x.run.Result(ctx, job, x.store.Units[x.name()])
	if errors.Is(failed, change.ErrRolledBack) {
		return actions.NothingDone(failed)
	}
	return x.check(ctx, progress, made, failed)
}

// leftAlone records why the tool did not start.
func (x *hostStep) leftAlone(err error) error {
	return actions.NothingDone(errors.Join(errors.New(why(err)), x.store.Update(x.name(), func(r *change.Record) {
		if r.Preview != nil {
			r.Preview = &change.Preview{Key: r.Preview.Key, At: r.Preview.At, Held: r.Preview.Held, Error: why(err)}
		}
		if x.wave != nil && r.Open && r.Run == x.run.ID && x.was.Unit == "" { // it was ready, but its wave was not
			r.Open = false
		}
	})))
}

// prepare admits the host and opens its record.
func (x *hostStep) prepare(ctx context.Context) error {
	if x.was.Unit != "" || len(x.was.Output) > 0 { // the job was seen running earlier
		return errors.New("it ran before, but the host no longer has a record of the job; apply the change again")
	}
	before, err := x.admit(ctx)
	if err != nil {
		return err
	}
	return x.store.Update(x.name(), func(r *change.Record) {
		r.Running = x.running
		if r.Run, r.Wave, r.Open, r.Before, r.Preview, r.Lasting = x.run.ID, "", true, before, nil, nil; x.wave != nil {
			r.Wave = x.wave.part
		}
	})
}

// admit rechecks the holds and the marker, since both may have changed after the plan was made.
// It returns the lives of the host's units.
func (x *hostStep) admit(ctx context.Context) (map[string]int, error) {
	holds, err := x.holds(ctx)
	if err != nil {
		return nil, err
	}
	if hold := holds[x.name()]; hold != "" {
		return nil, errors.New("left alone: " + hold)
	}
	x.run.Held, _ = holds.Units(x.name(), x.store.Units[x.name()])
	for _, u := range x.run.Held {
		if x.run.Change.Puppet == "" && x.foresees(u, change.Start, change.Restart, change.Stop) {
			return nil, fmt.Errorf("left alone: %s is now %s", u.Name, holds[x.name()+"/"+u.Name])
		}
	}
	facts, err := x.set.facts(ctx, x.name())
	if err != nil {
		return nil, err
	}
	if refusal := change.Refusal(x.run.Change, x.run.Host.Spec(), facts.Marker); refusal != "" {
		return nil, errors.New("left alone: " + refusal)
	}
	before := map[string]int{}
	x.running = nil
	for _, u := range facts.Units {
		if u.Sub == "running" {
			x.running = append(x.running, u.Name)
		}
		if u.State != survey.Unknown || u.Life() != 0 {
			before[u.Name] = u.Life()
		}
	}
	return before, nil
}

func (x *hostStep) holds(ctx context.Context) (change.Holds, error) {
	holds, err := x.env.Ledger.Holds(ctx)
	return describe(x.env.Fleet, []fleet.Host{x.run.Host.Spec()}, x.store.Units, holds, x.env.Now()), err
}

func (x *hostStep) foresees(u fleet.Unit, kinds ...change.Kind) bool {
	return slices.ContainsFunc(x.effects, func(e change.Effect) bool { return e.On(u, kinds...) })
}

// check inspects the host after the tool exits, successfully or not, and closes the host's
// record. made is what the tool reported.
func (x *hostStep) check(ctx context.Context, progress actions.Progress, made []change.Effect, failed error) error {
	r, err := x.store.Record(x.name())
	if err != nil {
		return err
	}
	if r.Run != x.run.ID {
		return errors.New("a later run has applied the change here")
	}
	if failed == nil && x.run.Change.Script == "" { // a script does not report what it did
		failed = x.agrees(progress, made)
	}
	x.running = r.Running
	look := x.settled
	if failed != nil {
		look = x.compare
	}
	o, err := look(ctx, r.Before)
	var elsewhere error
	if err == nil && failed == nil && o.fine() {
		if failed = x.healthy(ctx); x.elsewhere != nil {
			elsewhere = x.elsewhere()
		}
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return fmt.Errorf("the host could not be checked afterwards: %s; resume the run to try again", why(err))
	}
	if o.disturbed != "" {
		failed = fmt.Errorf("the change restarted or stopped %s despite a hold", o.disturbed)
	}
	if failed = cmp.Or(failed, o.broken); failed == nil && !errors.As(elsewhere, new(owed)) {
		failed = elsewhere
	}
	if failed != nil {
		o.stale, o.held = nil, nil // a restart would load what may be broken
	}
	if err := x.store.Update(x.name(), func(r *change.Record) {
		r.Lasting, r.Down = x.run.Lasting(x.effects, made, x.unreadable), nil
		if r.Preview, r.Open, r.Failed, r.Owed, r.Started = nil, false, "", o.stale, o.started; failed != nil {
			r.Failed, r.Applied = why(failed), ""
		} else {
			r.Applied, r.With, r.At = x.run.Revision, change.Behaviour(x.run.Change), x.env.Now()
		}
	}); err != nil {
		return err
	}
	o.log(progress, nil)
	switch {
	case o.started != nil:
		return actions.Halt(errors.New(change.Record{Started: o.started}.Trouble(change.Situation{})))
	case o.disturbed != "":
		return actions.Halt(failed)
	case failed != nil:
		return errors.New(why(failed))
	case o.stale != nil:
		return owed{errors.New("applied, " + change.Owes(o.stale))}
	}
	return elsewhere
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
