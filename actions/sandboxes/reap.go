package sandboxes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

var drop = verb{
	Action: actions.Action{ID: DropID, Verb: "drop", Title: "Delete sandboxes", Help: "Delete sandboxes now, with all their data.",
		Menu: actions.Menu{Group: actions.GroupRemove}},
	plan: func(b *planner, s *sandbox.Sandbox, it *item) bool {
		if s.Shared && deleted(s) {
			return b.say("in-use", actions.Warn, s, "the remaining parts are in use by others: %s", strings.Join(s.InUse(), "; "))
		}
		if s.Lost != "" {
			b.say("no-lease", actions.Warn, s, "%s may still need it: %s", s.Owner, s.Lost)
		}
		b.others(s)
		b.examineInstance(s, it, cloud.Delete)
		b.doomed = append(b.doomed, s)
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step {
		return deleting(h, it, func(s *sandbox.Sandbox, _ *sandbox.Facts) error { return it.unchanged(s) })
	},
}

// deleted reports whether a sandbox has nothing left that can be removed.
func deleted(s *sandbox.Sandbox) bool {
	return s.Shared && len(s.Parts) > 0 && len(s.InUse()) == len(s.Parts)
}

func deleting(h sandbox.Handle, it item, may sandbox.Change) actions.Step {
	return actions.Step{Name: "delete " + it.Target.String(), Final: "its data is lost", Done: holds(h, true, deleted),
		Effects: actions.Destroys.On(it.Target),
		Requires: []actions.Precondition{{Text: "the sandbox has not changed since the plan was made", Holds: func(ctx context.Context) error {
			s, facts, err := h.Read(ctx)
			if err != nil {
				return err
			}
			return may(s, facts) // Delete asks again, together with its change to the lease
		}}},
		Do: func(ctx context.Context, p actions.Progress) error { return h.Delete(ctx, may, p.Log) }}
}

// measureLimit is how long a plan waits for the sizes of the items it deletes.
const measureLimit = 3 * time.Second

// inventory lists everything that the plan deletes and everything that it keeps.
func (b *planner) inventory() {
	ctx, cancel := context.WithTimeout(b.ctx, measureLimit)
	defer cancel()
	uses := b.set.Measure(ctx, b.doomed)
	for _, s := range b.doomed {
		own := *s
		own.Parts = nil
		for _, p := range s.Parts {
			if len(p.Users) == 0 {
				own.Parts = append(own.Parts, p)
			}
		}
		for _, kind := range sandbox.PartKinds {
			if names := own.Names(kind, uses[s.ID]); names != nil {
				b.say("deletes", actions.Note, s, "deletes %s: %s", human.Count(len(names), kind), strings.Join(names, ", "))
			}
		}
		for _, share := range s.Shares {
			if share.Kind != docker.HostNetwork {
				b.say("keeps", actions.Note, s, "its data in %s stays, because that is outside the sandbox", share.Outlet)
			}
		}
		for _, text := range s.InUse() {
			b.say("shared", actions.Warn, s, "%s, so it is not deleted", text)
		}
	}
}

var reap = verb{
	outcome: "Sandboxes at the end of their lease get a warning, are stopped or are deleted.",
	Action: actions.Action{ID: ReapID, Verb: "reap", Title: "Reap sandboxes", Help: "Warn owners, stop the sandboxes that have ended, and delete those whose grace period is over.",
		Menu: actions.Menu{Group: actions.GroupRemove}},
	plan: func(b *planner, s *sandbox.Sandbox, it *item) bool {
		it.Chore = s.Due(b.set.Now())
		switch {
		case s.Lost != "":
			return b.say("no-lease", actions.Note, s, "left alone: %s; extend it or remove it", s.Lost)
		case s.Shared && it.Chore == "":
			return b.say("in-use", actions.Note, s, "left alone: %s", strings.Join(s.InUse(), "; "))
		case it.Chore == "", it.Chore == sandbox.Warn && sandbox.LimitsOf(b.set.Fleet, s.Owner).Command == "":
			return false
		case b.Facts[s.RunsOn.Name].Skewed() != "":
			return b.say("clock", actions.Warn, s, "left alone: %s", b.Facts[s.RunsOn.Name].Skewed())
		}
		// Anything that blocks one sandbox would block the whole reap.
		if held := guards.Held(b.ctx, b.env, append(it.Touches, it.Target)); len(held) > 0 {
			return b.say("held", actions.Note, s, "left alone: %s", strings.TrimPrefix(held[0].Subject+": ", ": ")+held[0].Text)
		}
		if holder := Busy(b.ctx, b.env, it.Target); holder != "" {
			return b.say("locked", actions.Note, s, "left alone: locked by %s", holder)
		}
		if s.Instance != nil && !b.mayReapInstance(s, it) {
			return false
		}
		if it.Chore == sandbox.Delete {
			b.doomed = append(b.doomed, s)
		}
		return true
	},
	step: func(h sandbox.Handle, it item) actions.Step { return chores[it.Chore](chore{h, it}) },
}

// Busy describes the run on this machine that has locked a sandbox, or returns "" if there
// is none.
func Busy(ctx context.Context, env *actions.Env, t fleet.Target) string {
	locks, _ := env.Ledger.Locks(ctx) // the lock guard reports errors
	for _, l := range locks {
		if identity.LockApplies(env, l, t) {
			return l.Holder()
		}
	}
	return ""
}

// chore is what a reap does to one sandbox.
type chore struct {
	sandbox.Handle
	item item
}

var errNotDue = errors.New("left alone: its lease has changed since the plan was made")

// due returns an error unless the chore is still due and the two clocks agree.
func (c chore) due(s *sandbox.Sandbox, f *sandbox.Facts) error {
	if why := f.Skewed(); why != "" {
		return actions.NothingDone(errors.New("left alone: " + why))
	}
	if s.Due(c.Set.Now()) != c.item.Chore {
		return actions.LeftOut(errNotDue)
	}
	return nil
}

// read returns the sandbox if the chore is still due.
func (c chore) read(ctx context.Context) (*sandbox.Sandbox, error) {
	s, f, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	return s, c.due(s, f)
}

func (c chore) notify(ctx context.Context, s *sandbox.Sandbox, event, format string, args ...any) error {
	text := fmt.Sprintf("Your sandbox %s on %s %s. To keep it, run: %s", s.Name, s.RunsOn.Name, fmt.Sprintf(format, args...), advice.Action("sandbox.extend", s.Target()))
	return sandbox.LimitsOf(c.Set.Fleet, s.Owner).Notify(ctx, s, event, text)
}

var chores = map[sandbox.Chore]func(chore) actions.Step{
	sandbox.Delete: func(c chore) actions.Step { return deleting(c.Handle, c.item, c.due) },
	sandbox.Warn: func(c chore) actions.Step {
		return actions.Step{Name: "warn the owner of " + c.item.Target.String(), Final: "a sent message cannot be recalled", Do: c.warn,
			Done: holds(c.Handle, true, func(s *sandbox.Sandbox) bool { return !s.Warned.IsZero() })}
	},
	sandbox.Stop: func(c chore) actions.Step {
		return actions.Step{Name: "stop " + c.item.Target.String() + ", which has ended", Final: "to undo this, extend the sandbox and wake it", Do: c.stop,
			Done: holds(c.Handle, true, func(s *sandbox.Sandbox) bool { return !s.Stopped.IsZero() && s.Due(c.Set.Now()) != sandbox.Stop })}
	},
	sandbox.Spare: func(c chore) actions.Step { return c.sharing(false, "for a day, now that it is unused") },
	sandbox.Share: func(c chore) actions.Step { return c.sharing(true, "while others use it") },
}

// sharing returns a step that records whether others are using the remaining parts of a
// sandbox. The one-day wait restarts each time they stop using them.
func (c chore) sharing(shared bool, howLong string) actions.Step {
	return actions.Step{Name: "keep the rest of " + c.item.Target.String() + " " + howLong, Final: "it only changes the lease",
		Done: holds(c.Handle, true, func(s *sandbox.Sandbox) bool { return s.Shared == shared }),
		Do: func(ctx context.Context, _ actions.Progress) error {
			_, err := c.Update(ctx, func(s *sandbox.Sandbox, f *sandbox.Facts) error {
				err := c.due(s, f)
				s.Shared, s.Spared = shared, c.Set.Now().Add(sandbox.SpareFor)
				return err
			})
			return err
		}}
}

// warn sends the warning before recording it: a duplicate warning is better than none.
func (c chore) warn(ctx context.Context, _ actions.Progress) error {
	s, err := c.read(ctx)
	if err == nil {
		err = c.notify(ctx, s, "ending", "ends in %s, at %s%s", left(s.Ends, c.Set.Now()), stamp(s.Ends), c.describeStop(ctx, s))
	}
	if err == nil {
		_, err = c.Update(ctx, func(s *sandbox.Sandbox, f *sandbox.Facts) error {
			err := c.due(s, f)
			s.Warned = c.Set.Now()
			return err
		})
	}
	return err
}

// stop stops a sandbox and notifies its owner. The grace period begins only when both have
// succeeded.
func (c chore) stop(ctx context.Context, _ actions.Progress) error {
	was, err := c.read(ctx)
	if err != nil {
		return err
	}
	if err := c.Sleep(ctx); err != nil {
		return err
	}
	told := false
	_, err = c.Update(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error {
		now := c.Set.Now()
		if now.Before(s.Ends) || s.Lost != "" {
			return errNotDue
		}
		if s.Stopped = now; told {
			return nil
		}
		told = true
		return c.notify(ctx, s, "stopped", "has ended and was stopped%s. It will be deleted with all its data at %s", c.describeStop(ctx, was), stamp(s.Deletion(now)))
	})
	if !errors.Is(err, errNotDue) {
		return err
	}
	if was.Running() { // someone extended it while it was stopping
		if err := c.Wake(ctx); err != nil {
			return err
		}
	}
	return actions.LeftOut(errNotDue)
}
