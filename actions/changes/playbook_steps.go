package changes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"ringside/actions"
	"ringside/backends/ssh/change"
)

// playbookSteps returns a plan with a wave for each batch, and in it a step for each host.
func (s *Set) playbookSteps(env *actions.Env, b *change.Store, p *params, earlier []actions.StepRecord) (*actions.Plan, error) {
	run, err := findAttempts(b, p, earlier)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Waves: true, Waiting: true, Mutex: run}

	restored := map[string]*atomic.Bool{} // by host, since one undo restores what all its plays wrote
	for n, batch := range p.Batches {
		plan.Parallel = max(plan.Parallel, len(batch.Hosts))
		waves := map[string]*wave{} // by attempt
		for _, host := range batch.Hosts {
			a := run.attemptFor(n, host)
			if waves[a.part] == nil {
				waves[a.part] = newWave(env, b, p, a.part)
				waves[a.part].run, waves[a.part].batch = run, n
			}
			if restored[host] == nil {
				restored[host] = new(atomic.Bool)
			}

			step, err := s.batchStep(waves[a.part], host, findRecord(earlier, n, host), restored[host])
			if err != nil {
				return nil, err
			}
			plan.Steps = append(plan.Steps, step)
		}
	}
	return plan, nil
}

func findRecord(steps []actions.StepRecord, batch int, host string) actions.StepRecord {
	for _, s := range steps {
		name := s.Target.Name
		if s.Key == localKey {
			name = change.ThisMachine
		}
		if s.Stage == batch && name == host {
			return s
		}
	}
	return actions.StepRecord{}
}

// batchStep returns the step of one host in a wave, and makes the wave wait for it.
func (s *Set) batchStep(w *wave, host string, was actions.StepRecord, restored *atomic.Bool) (step actions.Step, _ error) {
	p, batch := w.params, w.params.Batches[w.batch]
	repeats := slices.Contains(w.run.repeated(w.batch), host)
	isAwaited := was.Status != actions.Succeeded || repeats
	if isAwaited {
		w.missing++
	}

	if host == change.ThisMachine {
		step = s.localStep(w, restored)
	} else {
		x, err := s.newHostStep(w.env, w.store, p, host, inPlays(p.effects(host), 1, batch.Play))
		if err != nil {
			return step, err
		}
		x.wave, w.steps[host] = w, x
		x.canary, x.was, x.restored, x.play = batch.Canary, was, restored, batch.Play
		x.stage = w.batch
		x.midway = p.changesLater(host, w.batch)
		x.continues = slices.ContainsFunc(p.Batches[w.batch+1:], func(b change.Batch) bool { return slices.Contains(b.Hosts, host) })
		x.strict = p.Strict && len(x.ownEffects()) > 0 && len(w.run.attempts) == 1
		step = x.step()
	}

	if isAwaited && p.Drains[host] != nil { // its drain may fail, and the others must not wait for it
		step.Release = func() { w.callOff(errors.New("not started, because " + host + " was not drained")) }
	}

	step.Stage = w.batch
	step.Effects = append(step.Effects, actions.Effect{Verb: actions.Changes, Target: step.Target, Detail: w.run})
	if len(p.Plays) > 1 {
		step.Name += fmt.Sprintf(", play %d (%s)", batch.Play, p.Plays[batch.Play-1])
	}

	var done atomic.Bool
	done.Store(was.Status == actions.Succeeded && !repeats)
	step.Done = func(context.Context) (bool, error) { return done.Load(), nil }
	if was.Status == actions.Succeeded && repeats { // the runner never repeats a detached step
		do := step.Do
		step.Detached = false
		step.Do = func(ctx context.Context, progress actions.Progress) error {
			err := do(ctx, progress)
			done.Store(err == nil)
			return err
		}
	}
	return step, nil
}

// changesLater reports whether the preview shows changes to a host after a batch.
func (p *params) changesLater(host string, batch int) bool {
	return slices.ContainsFunc(p.Batches[batch+1:], func(b change.Batch) bool {
		return slices.Contains(b.Hosts, host) && len(inPlays(p.effects(host), b.Play, b.Play)) > 0
	})
}

const localKey = "localhost"

// localStep returns the step for a play on this machine.
func (s *Set) localStep(w *wave, stopped *atomic.Bool) actions.Step {
	play := w.params.Batches[w.batch].Play
	effects := slices.DeleteFunc(inPlays(w.params.Groups[0].Effects, play, play), func(e change.Effect) bool { return e.Host == "" })

	return actions.Step{Key: localKey, Target: w.store.Target(), Name: "apply on localhost", Detached: true, Timeout: limit(w.params.Change),
		Effects: s.declareEffects(w.store, "", effects),
		Do: func(ctx context.Context, progress actions.Progress) error {
			if err := w.applyLocally(ctx, progress); err != nil {
				return actions.Halt(err)
			}
			return nil
		},
		Undone: func(context.Context) (bool, error) { return stopped.Load(), nil },
		Undo: func(ctx context.Context, progress actions.Progress) error {
			for _, e := range effects {
				progress.Log("not undone: %s", e.Label())
			}
			err := w.stop(ctx, nil)
			stopped.Store(err == nil)
			return err
		}}
}
