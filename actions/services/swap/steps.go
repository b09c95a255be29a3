package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// together is the all-or-nothing group of steps that move users.
const together = "users"

// switchLimit is the timeout for switching one proxy, which may need a slow reload.
const switchLimit = 45 * time.Second

// Steps returns the steps that move users, from the first switch to the hold, starting at
// the given stage. Proxies that were unreachable at planning time are switched last, in
// parallel, so that they do not delay the others.
func Steps(env *actions.Env, w services.World, s fleet.Service, p Params, stage int) ([]actions.Step, error) {
	proxies, err := find(w, p)
	if err != nil {
		return nil, err
	}
	m := &moving{World: w, env: env, s: s, p: p, proxies: proxies}
	var steps []actions.Step
	moved := false
	add := func(st actions.Step) {
		// Once users move, the run must get to its end: workers, drain and hold follow them.
		if moved = moved || st.Together != ""; moved {
			st.Unbroken = together
			st.Do = m.notingForward(st.Do)
		}
		p.declareMove(s, &st)
		if delaysWayBack(st) && !p.Contract {
			st.SkipsReconnect = m.anyProxyAnswers
		}

		if st.Stage = stage; p.Contract {
			st.Together = ""
		}
		steps = append(steps, st)
		stage++
	}
	before, after := m.legSteps()
	work := &shift{moving: m}
	for _, st := range slices.Concat(p.hook(s, fleet.BeforeSwap, fleet.BeforeRollback), p.frontPageSteps(w, s), before, work.undoHook(), p.carryBack(w, s), m.canarySteps(), work.anchor()) {
		add(st)
	}
	for _, x := range proxies {
		if !slices.Contains(p.Silent, x.Spec().Name) {
			add(m.unlessAborted(x, m.switchStep(x)))
		}
	}
	for _, x := range proxies {
		if slices.Contains(p.Silent, x.Spec().Name) {
			add(m.switchStep(x))
			stage--
		}
	}
	if len(p.Silent) > 0 {
		stage++
	}
	for _, st := range slices.Concat(after, m.afterRival(), work.begin()) {
		add(st)
	}
	v := &verifying{World: w, s: s, p: p, there: m.there}
	m.watch = v
	if !p.Headless || !p.Back {
		watch := v.watch
		if p.Back {
			watch = m.watchReturn(v)
		}
		add(v.step(watch))
	}
	for _, x := range proxies {
		if slices.Contains(p.Silent, x.Spec().Name) {
			again := m.switchStep(x)
			again.Key, again.Name, again.Together = services.StepSwitchAgain, again.Name+", if it is back by then", ""
			add(again)
		}
	}
	for _, st := range work.end() {
		add(st)
	}
	if p.Drain > 0 && !p.Headless {
		add(m.drainStep())
	}
	for _, st := range p.stopSteps(w, s) {
		st.Requires = slices.Insert(st.Requires, 0, v.requireNoFault())
		add(st)
	}
	if p.Carries {
		add(CarryStep(w, s, services.StepCarryRest, p.Was.Run, p.Will.Run))
	}
	if p.Hold > 0 && len(p.Keep) > 0 {
		add(holdStep(env, s, p))
	}
	if len(p.Release) > 0 {
		add(p.free(Release(env, s, p.Release)))
	}
	for _, st := range slices.Concat(p.hook(s, fleet.AfterSwap, fleet.AfterRollback), work.verdict()) {
		add(st)
	}
	if p.Back && !p.Headless {
		add(v.verdict())
	}
	return steps, nil
}

// delaysWayBack is false for the steps whose undo comes after users have gone back.
func delaysWayBack(st actions.Step) bool {
	undoneLast := []string{services.StepRoles, services.StepUndoHook, services.StepCarry + "-back"}
	return st.Together != "" && !slices.Contains(undoneLast, st.Key)
}

// free allows a bookkeeping step to fail during a rollback, since users have already moved.
func (p Params) free(st actions.Step) actions.Step {
	do := st.Do
	st.Do = func(ctx context.Context, pr actions.Progress) error {
		err := do(ctx, pr)
		if p.Back && errors.Is(err, actions.ErrBrokenLedger) {
			return actions.LeftOut(err)
		}
		return err
	}
	return st
}

// find returns the plan's proxies, all of which must still be configured.
func find(w services.World, p Params) (out []*traffic.Proxy, err error) {
	all := w.Proxies(p.Service)
	for _, name := range p.Proxies {
		i := slices.IndexFunc(all, func(x *traffic.Proxy) bool { return x.Spec().Name == name })
		if i < 0 {
			return nil, fmt.Errorf("service %s no longer has proxy %q configured", p.Service, name)
		}
		out = append(out, all[i])
	}
	if len(out) == 0 && !p.Headless {
		return nil, fmt.Errorf("service %s has no proxy configured", p.Service)
	}
	return out, nil
}

// holdStep puts the old colour's containers on hold for a while. Other holds on them stay
// as they are.
func holdStep(env *actions.Env, s fleet.Service, p Params) actions.Step {
	why := "kept for rollback of " + p.Service
	written := false // a hold expires at once if the clock jumps; used by a single lane, so no race
	look := func(ctx context.Context) (ours []actions.Hold, free []fleet.Target, err error) {
		all, err := env.Ledger.Holds(ctx)
		for _, t := range p.Keep {
			i := slices.IndexFunc(all, func(h actions.Hold) bool { return h.Target.Key() == t.Key() && h.Purpose == actions.KeptBy(p.Run) })
			if i < 0 {
				free = append(free, t)
			} else {
				ours = append(ours, all[i])
			}
		}
		return ours, free, err
	}
	return actions.Step{
		Target: s.Target(), Key: services.StepKeep, Name: fmt.Sprintf("keep %s for %s, so you can roll back", p.From, human.Span(p.Hold)),
		Done: func(ctx context.Context) (bool, error) {
			_, free, err := look(ctx)
			return err == nil && (written || len(free) == 0), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			_, free, err := look(ctx)
			now := env.Now()
			for _, t := range free {
				if err == nil {
					err = env.Ledger.Hold(ctx, actions.Hold{Target: t, By: p.By, Why: why, Purpose: actions.KeptBy(p.Run), Since: now, Until: now.Add(p.Hold)})
				}
			}
			if written = err == nil; written {
				pr.Detail("%s kept for rollback until %s", p.From, now.Add(p.Hold).Local().Format(time.DateTime))
			}
			return err
		},
		Undo: func(ctx context.Context, _ actions.Progress) error {
			ours, _, err := look(ctx)
			for _, h := range ours {
				if err == nil {
					err = env.Ledger.Release(ctx, h, env.Actor.User)
				}
			}
			return err
		},
		Undone: func(ctx context.Context) (bool, error) {
			ours, _, err := look(ctx)
			return err == nil && len(ours) == 0, err
		},
	}
}

// Release returns a step that releases the holds on containers that are live again or being
// removed. Undo restores the holds that have not expired.
func Release(env *actions.Env, s fleet.Service, holds []actions.Hold) actions.Step {
	// Other accounts' holds expire on their own and must not block a rollback.
	holds = slices.DeleteFunc(slices.Clone(holds), func(h actions.Hold) bool { return h.Account != "" })
	left := func(ctx context.Context, want func(actions.Hold) bool) (int, error) {
		all, err := env.Ledger.Holds(ctx)
		n := 0
		for _, o := range holds {
			if want(o) && slices.ContainsFunc(all, func(h actions.Hold) bool { return o.Target.Key() == h.Target.Key() && o.Why == h.Why }) {
				n++
			}
		}
		return n, err
	}
	lasts := func(h actions.Hold) bool { return h.Until.IsZero() || h.Until.After(env.Now()) }
	return actions.Step{
		Target: s.Target(), Key: services.StepRelease, Name: "end the hold on the colour kept for rollback",
		Done: func(ctx context.Context) (bool, error) {
			n, err := left(ctx, func(actions.Hold) bool { return true })
			return err == nil && n == 0, err
		},
		Do: func(ctx context.Context, _ actions.Progress) error {
			all, err := env.Ledger.Holds(ctx)
			for _, h := range all {
				planned := slices.ContainsFunc(holds, func(o actions.Hold) bool { return o.Target.Key() == h.Target.Key() && o.Why == h.Why })
				if planned && err == nil {
					err = env.Ledger.Release(ctx, h, env.Actor.User)
				}
			}
			return err
		},
		Undo: func(ctx context.Context, _ actions.Progress) error {
			for _, h := range holds {
				if lasts(h) {
					if err := env.Ledger.Hold(ctx, h); err != nil {
						return err
					}
				}
			}
			return nil
		},
		Undone: func(ctx context.Context) (bool, error) {
			n, err := left(ctx, lasts)
			for _, h := range holds {
				if !lasts(h) {
					n++ // it would have expired by now
				}
			}
			return err == nil && n == len(holds), err
		},
	}
}
