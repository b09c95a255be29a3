package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/planning/peers"
	"ringside/backends/base/evidence"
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
	stage   int
	was     actions.StepRecord // the step's record before the run was resumed

	settle      time.Duration
	nested      bool     // see params
	brokeClient bool     // likewise
	owedBefore  []string // see params.Owed
	strict      bool     // the result must agree with the preview

	// These are only for a playbook.
	wave       *wave
	play       int          // the step's play, with which effects end; 0 for all
	continues  bool         // the host has a step in a later play
	midway     bool         // and the preview shows changes there, so it need not work yet
	opened     bool         // the step has opened the host's record
	unreadable []string     // files without a backup
	elsewhere  func() error // checks the hosts that tasks were delegated to

	running   []string // see change.Record
	boot      string
	restored  *atomic.Bool
	isUndoing bool
	restarts  *undoRestarts // shared by the plan's steps
}

func (s *Set) newHostStep(env *actions.Env, b *change.Store, p *params, host string, effects []change.Effect) (*hostStep, error) {
	h, ok := s.hosts[host]
	if !ok {
		return nil, fmt.Errorf("%s has no SSH address", host)
	}

	run := NewRun(b, h.Host, p.Revision, p.ID, p.effects(host)) // the first play may touch the files of any
	run.Change = p.Change
	run.Options = p.Options
	return &hostStep{set: s, env: env, store: b, run: run, effects: effects, settle: p.Settle, strict: p.Strict, owedBefore: p.Owed[host], nested: p.nested, brokeClient: p.brokeClient, restored: new(atomic.Bool), restarts: p.restarts}, nil
}

// step returns x as the runner sees it.
func (x *hostStep) step() actions.Step {
	host := x.run.Host.Spec()
	target := host.Target()
	step := actions.Step{Target: target, Name: "apply on " + host.Name, Detached: true, Timeout: limit(x.run.Change) + x.settle,
		Expects: x.expects(),
		Do:      x.do, Undo: x.undo, Undone: x.undone,
		Done:        func(context.Context) (bool, error) { return x.was.Status == actions.Succeeded, nil },
		Effects:     x.set.declareEffects(x.store, host.Name, x.ownEffects()),
		UndoEffects: []actions.Effect{{Verb: actions.Changes, Target: target, Detail: x}}}
	for _, u := range x.reloadedUnits() {
		step.UndoEffects = append(step.UndoEffects, actions.Effect{Verb: actions.Changes, Target: UnitTarget(host, u.Name), DespiteHold: true})
	}
	step.AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: target, Identity: actions.ViaSSH(host)})
	return step
}

// ownEffects returns what the preview shows for this very step.
func (x *hostStep) ownEffects() []change.Effect { return x.inOwnPlay(x.effects) }

func (x *hostStep) inOwnPlay(effects []change.Effect) []change.Effect {
	if x.play == 0 {
		return effects
	}
	return inPlays(effects, x.play, x.play)
}

func (x *hostStep) name() string { return x.run.Host.Spec().Name }
func (x *hostStep) job() ssh.Job { return ssh.Job{Host: x.run.Host, ID: x.run.ID} }

// declareEffects returns what a host's preview says of daemons and of other hosts. The step leaves a
// held daemon alone.
func (s *Set) declareEffects(b *change.Store, host string, effects []change.Effect) (declared []actions.Effect) {
	for i, e := range effects {
		on, inFleet := s.hosts[cmp.Or(e.Host, host)]
		if !inFleet {
			continue
		}
		if e.Host != "" {
			declared = append(declared, actions.Changes.On(on.Spec().Target())...)
		}
		if e.Reboot {
			declared = append(declared, actions.Effect{Verb: actions.TakesDown, Target: on.Spec().Target(), Manner: actions.ByRestart, Awaited: true, Unproven: true})
		}
		if !takesDown(e) {
			continue
		}

		// Stops add up over the waves, unless the daemon is started again or is none that Swift may need.
		startsAgain := slices.ContainsFunc(effects[i:], func(o change.Effect) bool {
			return (o.Kind == change.Start || o.Kind == change.Restart) && o.Label() == e.Label()
		})
		mayMatter := hosts.MayCarryOthers(b.Units[on.Spec().Name], e.Name)
		effect := actions.Effect{Verb: actions.TakesDown, Target: UnitTarget(on.Spec(), e.Name), Unproven: true, DespiteHold: true, Awaited: startsAgain}
		if startsAgain {
			effect.Manner = actions.ByRestart
		} else if !mayMatter {
			effect.Manner = actions.WhileIdle
		}
		if e.Reload {
			effect.Detail = peers.Reload{}
		}
		declared = append(declared, effect)
	}
	return declared
}

// owed is the error for a step that succeeded but left a restart pending.
type owed struct{ error }

func (x *hostStep) do(ctx context.Context, progress actions.Progress) error {
	err := x.apply(ctx, progress)
	switch {
	case err == nil:
	case errors.As(err, new(owed)), errors.Is(err, errFailedEarlier) && !x.canary && x.wave.isAdmitted():
		return actions.Alone(err)
	case x.canary, x.wave != nil && !x.wave.goesOnWithout(x.name()):
		return actions.Halt(err)
	}
	return err
}

func (x *hostStep) apply(ctx context.Context, progress actions.Progress) error {
	if x.wave != nil {
		return x.wave.apply(ctx, x, progress)
	}
	job, err := state(ctx, x.job())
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
		actions.LogToolOutput(progress, strings.TrimSpace(sanitize.Lines(string(job.Output))))
	}
	made, failed := x.run.Result(ctx, job, x.store.Units[x.name()])
	if errors.Is(failed, change.ErrRolledBack) {
		return actions.NothingDone(failed)
	}
	if failed != nil {
		evidence.Keep(ctx, evidence.Output{Source: "the change on " + x.name(), Lines: x.job().FailureLog(ctx, job)})
	}
	return x.check(ctx, progress, made, failed)
}

// leftAlone records why the tool did not start.
func (x *hostStep) leftAlone(err error) error {
	if errors.Is(err, errFailedEarlier) {
		return actions.NothingDone(err)
	}

	return actions.NothingDone(errors.Join(errors.New(why(err)), x.store.Update(x.name(), func(r *change.Record) {
		if r.Preview != nil {
			r.Preview = &change.Preview{Key: r.Preview.Key, At: r.Preview.At, Held: r.Preview.Held, Error: why(err)}
		}
		if x.opened && x.was.Unit == "" { // it was ready, but its wave was not
			r.Open, r.Wave = false, ""
		}
	})))
}

// prepare admits the host and opens its record, unless an earlier play has.
func (x *hostStep) prepare(ctx context.Context) error {
	seenRunning := x.was.Unit != "" || len(x.was.Output) > 0
	accountedFor := x.play != 0 && (x.wave.batch < x.wave.run.finished || len(x.wave.run.attempts) > 1)
	if seenRunning && !accountedFor {
		return errors.New("the change ran before, but the host no longer has a record of the job; apply the change again")
	}

	before, err := x.admit(ctx)
	if err != nil {
		return err
	}
	worked := ""
	if x.nested {
		r, err := x.store.Record(x.name())
		if err != nil {
			return err
		}
		worked = x.noteWhatWorks(ctx, nestedLoss(r))
	}

	return x.store.Update(x.name(), func(r *change.Record) {
		if x.play == 0 || r.Run != x.run.ID || !r.Open {
			r.Before, r.Running, x.opened = before, x.running, x.wave != nil
		}
		if slices.ContainsFunc(x.ownEffects(), reboots) {
			r.OldBoot = x.boot
		}
		if r.Lost == "" {
			r.Tried = nil
		}
		r.Worked, r.Tried = worked, kindsOf(x.effects, x.name(), r.Tried...)
		r.Run, r.Wave, r.Open, r.Preview, r.Lasting = x.run.ID, "", true, nil, nil
		r.GotSecrets = r.GotSecrets || x.run.Options.CarriesSecrets() // also a run that fails may write them
		if x.wave != nil {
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
	facts, err := x.set.readUnits(ctx, x.name(), x.units(holds, nil))
	if err != nil {
		return nil, err
	}
	if refusal := change.Refusal(x.run.Change, x.run.Host.Spec(), facts.Marker); refusal != "" {
		return nil, errors.New("left alone: " + refusal)
	}
	if hold, _, err := puppetHold(ctx, x.run); err != nil || hold != "" {
		return nil, cmp.Or(err, errors.New("left alone: "+hold))
	}

	before := map[string]int{}
	x.running, x.boot = unlistedDaemons(facts), facts.BootID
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

func puppetHold(ctx context.Context, run change.Run) (hold string, isHidden bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return run.PuppetHold(ctx)
}

func (x *hostStep) holds(ctx context.Context) (change.Holds, error) {
	holds, err := x.env.Ledger.Holds(ctx)
	return describe(x.env.Fleet, []fleet.Host{x.run.Host.Spec()}, holds, x.env.Now()), err
}

func (x *hostStep) foresees(u fleet.Unit, kinds ...change.Kind) bool {
	return slices.ContainsFunc(x.effects, func(e change.Effect) bool { return e.On(u, kinds...) })
}

// leavesStopped reports whether the last thing that the preview shows for a unit is a stop.
func (x *hostStep) leavesStopped(u fleet.Unit) bool {
	for _, e := range slices.Backward(x.effects) {
		if e.On(u, change.Start, change.Restart, change.Stop) {
			return e.Kind == change.Stop
		}
	}
	return false
}

// watched returns the units that must work after the step. Midway, those are the ones that it starts.
func (x *hostStep) watched() []fleet.Unit {
	return slices.DeleteFunc(x.store.Fed(x.name()), func(u fleet.Unit) bool {
		return x.midway && !slices.ContainsFunc(x.ownEffects(), func(e change.Effect) bool { return e.On(u, change.Start, change.Restart) })
	})
}
