package sandboxes

import (
	"context"
	"errors"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

func checkLifetime(text string) error {
	d, err := fleet.ParseLifetime(text)
	if err == nil && d == 0 {
		return errors.New("it must be longer than 0")
	}
	return err
}

// tooLong blocks a plan that would let a sandbox last longer than its owner is allowed.
func (b *planner) tooLong(s *sandbox.Sandbox, ends time.Time) {
	if most, now := sandbox.LimitsOf(b.set.Fleet, s.Owner).Longest, b.set.Now(); most > 0 && ends.Sub(now) > most {
		b.say("too-long", actions.Block, s, "%s may keep a sandbox for at most %s from now, but this one would end in %s", s.Owner, human.Span(most), left(ends, now))
	}
}

// crowded blocks a plan that would give an owner too many sandboxes or too much memory.
func (b *planner) crowded(s *sandbox.Sandbox) bool {
	reasons := sandbox.LimitsOf(b.set.Fleet, s.Owner).Crowded(&s.Lease, b.Sandboxes)
	for _, why := range reasons {
		b.say("quota", actions.Block, s, "%s", why)
	}
	return len(reasons) > 0
}

// uncounted reports the places whose sandboxes are unknown. If the owner has a limit, that limit
// was not checked.
func (b *planner) uncounted(s *sandbox.Sandbox) {
	limits := sandbox.LimitsOf(b.set.Fleet, s.Owner)
	for _, p := range b.set.Used() {
		if name := p.Target().Name; b.Facts[name] == nil {
			b.say("uncounted", actions.Note, s, "%s does not answer, so its sandboxes were not counted", name)
			b.findings[len(b.findings)-1].Unchecked = limits.Sandboxes > 0 || limits.Memory > 0
		}
	}
}

var extend = verb{
	Action: actions.Action{ID: ExtendID, Verb: "extend", Title: "Extend sandboxes", Help: "Keep sandboxes for longer.",
		Args: []actions.Arg{{Name: "for", Default: "1d", Help: "how much longer, such as 8h or 3d; counted from now if the lease has ended", Check: checkLifetime,
			Suggest: func(*actions.Env, []fleet.Target) string { return "1d" }},
			{Name: "until", Help: "the last day to keep them, such as 2026-12-31", Check: func(text string) error {
				if _, err := cloud.ParseUntil(text); err != nil {
					return errors.New("it must be a date such as 2026-12-31")
				}
				return nil
			}}}},
	harmless: true,
	plan: func(b *planner, s *sandbox.Sandbox, it *item) bool {
		if s.Deleting && s.Instance != nil && s.Instance.Requested != cloud.Deleted {
			keep := advice.Command("instances extend", s.Target().String()).With("for", "1d")
			return b.say("deleting", actions.Warn, s, "it is marked for deletion; if it was restored, keep it with: %s", keep)
		}
		if s.Deleting {
			return b.say("deleting", actions.Warn, s, "it is being deleted, so it cannot be extended")
		}
		if hasFrozenLease(s) {
			return b.say("protected", actions.Warn, s, "%s", describeFrozenLease(s))
		}
		by, _ := fleet.ParseLifetime(b.args["for"])
		if it.To = s.Ends.Add(by); s.Ends.Before(b.set.Now()) {
			it.To = b.set.Now().Add(by).Truncate(time.Second)
		}
		if until, err := cloud.ParseUntil(b.args["until"]); err == nil {
			if it.To = until; !until.After(s.Ends) || until.Before(b.set.Now()) {
				return b.say("not-later", actions.Warn, s, "the new date must not be in the past, or before the lease's current end, %s", stamp(s.Ends))
			}
		}
		b.tooLong(s, it.To)
		if why := b.Facts[s.RunsOn.Name].Skewed(); why != "" {
			b.say("clock", actions.Warn, s, "the new end time may be wrong: %s", why)
		}
		if !s.Running() {
			b.say("stays-stopped", actions.Note, s, "it stays stopped until you wake it")
		}
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step {
		step := actions.Step{Name: "keep " + it.Target.String() + " until " + stamp(it.To), Final: "it had no lease",
			Done: holds(h, false, func(s *sandbox.Sandbox) bool { return !s.Deleting && !s.Ends.Before(it.To) }),
			Do: changing(h, func(s *sandbox.Sandbox) {
				if s.Lost != "" { // its lease terms are unknown, so use the defaults
					l := sandbox.NewLease(fleet.Template{}, h.Set.Now())
					l.ID, l.Name, l.Owner, l.Ends, l.Built, l.Listed = s.ID, s.Name, s.Owner, it.To, true, s.List()
					if s.Lease = l; !s.Running() {
						s.Awake = time.Time{}
					}
				}
				s.Extend(it.To)
			})}
		if !it.Ends.IsZero() {
			step.Undone = holds(h, true, func(s *sandbox.Sandbox) bool { return !s.Ends.Equal(it.To) })
			step.Undo = changing(h, func(s *sandbox.Sandbox) {
				if s.Ends.Equal(it.To) { // keep any later extension
					s.Ends = it.Ends
				}
			})
		}
		return step
	},
}

var done = verb{
	outcome: "The lease ends. The next sandbox reap deletes the sandbox with all its data.",
	Action:  actions.Action{ID: DoneID, Verb: "done", Title: "Mark sandboxes as done", Help: "Mark sandboxes as no longer needed, so that the next sandbox reap deletes them."},
	plan: func(b *planner, s *sandbox.Sandbox, _ *item) bool {
		switch {
		case s.Lost != "":
			return b.say("no-lease", actions.Warn, s, "it has no lease; remove it instead")
		case s.Done || s.Deleting:
			return b.say("already-done", actions.Note, s, "it is already marked as done")
		case hasFrozenLease(s):
			return b.say("protected", actions.Warn, s, "%s", describeFrozenLease(s))
		}
		b.others(s)
		b.say("done", actions.Note, s, "the next sandbox reap deletes it with all its data; to keep it, extend it before then")
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step {
		return actions.Step{Name: "mark " + it.Target.String() + " as done",
			Done: holds(h, true, func(s *sandbox.Sandbox) bool { return s.Done || s.Deleting }),
			Do: func(ctx context.Context, _ actions.Progress) error {
				_, err := h.Update(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error {
					s.Done = true
					return it.unchanged(s)
				})
				return err
			},
			Undo: changing(h, func(s *sandbox.Sandbox) { s.Done = false })}
	},
}

// unchanged refuses to end a sandbox whose lease differs from the one shown in the plan.
func (it item) unchanged(s *sandbox.Sandbox) error {
	if !s.Deleting && !s.Ends.Equal(it.Ends) {
		return actions.NothingDone(errors.New("its end time has changed since the plan was made; check it and try again"))
	}
	return nil
}

func asleep(s *sandbox.Sandbox) bool { return !s.Running() && s.Awake.IsZero() }

var sleep = verb{
	outcome: "The sandbox stops, and does not answer until you wake it. Its data stays.",
	Action: actions.Action{ID: SleepID, Verb: "sleep", Title: "Put sandboxes to sleep", Help: "Stop sandboxes and keep their data; they cost nothing while asleep.",
		Menu: actions.Menu{Group: actions.GroupRun}},
	plan: func(b *planner, s *sandbox.Sandbox, it *item) bool {
		if asleep(s) || (hasFrozenLease(s) && !s.Running()) {
			return b.say("already-stopped", actions.Note, s, "it is already stopped")
		}
		if s.Running() {
			b.examineInstance(s, it, cloud.Stop)
		}
		b.others(s)
		for _, text := range s.InUse() {
			b.say("sleep", actions.Note, s, "%s", text)
		}
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step {
		return actions.Step{Name: "stop " + it.Target.String(), Done: holds(h, false, asleep),
			UndoEffects: (&starting{Handle: h, target: it.Target}).effects(),
			Do:          func(ctx context.Context, _ actions.Progress) error { return h.Sleep(ctx) },
			Undo:        func(ctx context.Context, _ actions.Progress) error { return h.Wake(ctx) }}
	},
}

var wake = verb{
	Action: actions.Action{ID: WakeID, Verb: "wake", Title: "Wake sandboxes", Help: "Start stopped sandboxes again; their ports may change.",
		Menu: actions.Menu{Group: actions.GroupRun, OnlyStarts: true}},
	wide: true, harmless: true,
	plan: func(b *planner, s *sandbox.Sandbox, _ *item) bool {
		if err := s.Usable(b.set.Now()); err != nil {
			return b.say("cannot-wake", actions.Warn, s, "%v", err)
		}
		if s.Awake.IsZero() && hasFrozenLease(s) {
			return b.say("protected", actions.Warn, s, "%s", describeFrozenLease(s))
		}
		if !s.Running() {
			b.findings = append(b.findings, b.findObstacles(s, cloud.Start)...)
		}
		if s.Awake.IsZero() {
			b.crowded(s)
			b.uncounted(s)
			s.Awake = b.set.Now() // count it when checking the next one in this plan
		}
		if s.NeverRan() {
			b.shares(s, s.Shares)
		}
		b.judgeBuilt(s)
		b.noteCompleted(s, nil)
		if missing := s.Missing(); missing != nil {
			b.say("parts-missing", actions.Warn, s, "someone has removed its %s", strings.Join(missing, ", "))
		}
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step {
		do, done := once(h.Wake)
		return actions.Step{Name: "start " + it.Target.String(), Do: do, Done: started(h, done), Undone: holds(h, true, asleep),
			Effects: (&starting{Handle: h, target: it.Target}).effects(),
			Undo:    func(ctx context.Context, _ actions.Progress) error { return h.Sleep(ctx) }}
	},
}

// once returns a step's action, and a function that reports whether it has succeeded.
func once(f func(context.Context) error) (do func(context.Context, actions.Progress) error, done func() bool) {
	succeeded := false // a step's functions run sequentially
	return func(ctx context.Context, _ actions.Progress) error {
		err := f(ctx)
		succeeded = err == nil
		return err
	}, func() bool { return succeeded }
}

// started checks that a sandbox is awake. A stopped container may be a finished job, but it
// is treated as one only after the step has started it.
func started(h sandbox.Handle, acted func() bool) func(context.Context) (bool, error) {
	return holds(h, false, func(s *sandbox.Sandbox) bool {
		for _, p := range s.Parts {
			if !p.Running && !acted() && (p.Kind == sandbox.Container || p.Kind == sandbox.Instance) {
				return false
			}
		}
		return !s.Awake.IsZero()
	})
}
