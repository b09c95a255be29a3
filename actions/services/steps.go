package services

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// stopLimit is the timeout for a stop. It is generous because the engine honours the
// container's own grace period, which we do not know.
const stopLimit = 3 * time.Minute

// FindContainer returns a container, or nil if it does not exist.
func FindContainer(ctx context.Context, e *docker.Engine, t fleet.Target) (*docker.Container, error) {
	ref := t.ID
	if ref == "" {
		ref = t.Name
	}
	ctx, cancel := bound.Silence(ctx, ReadLimit)
	defer cancel()
	c, err := e.Get(ctx, ref)
	if docker.IsNotFound(err) {
		return nil, nil
	}
	return c, err
}

// IsActive reports whether a container exists, and has not stopped.
func IsActive(c *docker.Container) bool {
	return c != nil && deployed.Role{Container: c}.Active()
}

// Stop returns a step that drains a colour and then stops its container for good. It turns
// the restart policy off, because at boot an engine starts stopped containers too, and they
// would race for the colour's port. Undo restores policy, starts the container again and waits for
// its health check. If policy is "", the step leaves the container's policy alone.
func Stop(w World, e *docker.Engine, s fleet.Service, c fleet.Colour, t fleet.Target, policy, name string) actions.Step {
	return actions.Step{
		Target: t, Key: StepStop, Name: name, Timeout: stopLimit + max(s.Drain, s.Gate.Within),
		Effects: []actions.Effect{{Verb: actions.TakesDown, Target: t, Manner: actions.WhileIdle, DespiteHold: true}},
		Done: func(ctx context.Context) (bool, error) {
			c, err := FindContainer(ctx, e, t)
			switch {
			case err != nil:
				return false, err
			case IsActive(c):
				return false, actions.Observed(string(c.State))
			case policy != "" && !hasPolicy(c, docker.NoRestart):
				return false, actions.Observed("its restart policy is " + c.Policy)
			}
			return true, nil
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := CheckUnused(ctx, w, s, c); err != nil {
				return actions.NothingDone(err)
			}
			if err := Drain(ctx, pr, w.Proxies(s.Name), c, s.Drain); err != nil {
				return err
			}
			if policy != "" {
				if err := SetPolicy(ctx, e, t, docker.NoRestart); err != nil {
					return err
				}
			}
			noteStop(ctx, e, s, t)
			return e.Stop(ctx, t.ID, nil)
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			// The policy comes second: if the start fails, the port has another owner.
			err := e.Start(ctx, t.ID)
			if err == nil {
				err = SetPolicy(ctx, e, t, policy)
			}
			if docker.IsNotFound(err) {
				pr.Detail("already removed")
				return nil
			}
			if err == nil {
				awaitHealthCheck(ctx, pr, e, t, s.Gate.Within, func(ctx context.Context) bool { return AnswersEverywhere(ctx, w, s, c) })
			}
			return err
		},
		Undone: func(ctx context.Context) (bool, error) {
			c, err := FindContainer(ctx, e, t)
			isRestored := IsActive(c) && hasPolicy(c, policy)
			return err == nil && (c == nil || isRestored), err
		},
	}
}

// awaitHealthCheck waits for the first result of a restored container's health check, or until it serves,
// since users cannot be sent back to it before. A bad result is only reported: it must not block the way back.
func awaitHealthCheck(ctx context.Context, pr actions.Progress, e *docker.Engine, t fleet.Target, within time.Duration, serves func(context.Context) bool) {
	waiting, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	for {
		c, err := FindContainer(ctx, e, t)
		hasCheck := err == nil && c != nil && c.Health != ""
		if !hasCheck || c.Health == docker.Healthy {
			return
		}
		if c.Health == docker.Starting && serves(waiting) {
			return
		}
		if c.Health != docker.Starting || !retry.Rest(waiting, healthPace, nil) {
			pr.Log("%s runs again, but its health check has not passed", t)
			return
		}
	}
}

// hasPolicy reports whether a container needs no change to have a restart policy.
func hasPolicy(c *docker.Container, policy string) bool {
	return c == nil || policy == "" || c.Policy == policy
}

// SetPolicy gives a container a restart policy, unless policy is "" or the container is gone.
func SetPolicy(ctx context.Context, e *docker.Engine, t fleet.Target, policy string) error {
	c, err := FindContainer(ctx, e, t)
	if err != nil || hasPolicy(c, policy) {
		return err
	}
	return e.SetPolicy(ctx, c.ID, policy)
}

// Disarm returns a step that keeps a replaced container from starting at its engine's next
// boot. A rollback leaves it so, since the container would only take the port from its
// successor.
func Disarm(e *docker.Engine, t fleet.Target) actions.Step {
	return actions.Step{
		Target: t, Key: StepDisarm, Name: "turn off the restart policy of " + t.String() + " (replaced earlier)",
		Done: func(ctx context.Context) (bool, error) {
			c, err := FindContainer(ctx, e, t)
			if err != nil || hasPolicy(c, docker.NoRestart) || c.State == docker.Running { // a rollback has brought it back
				return err == nil, err
			}
			return false, actions.Observed("its restart policy is " + c.Policy)
		},
		Do:     func(ctx context.Context, _ actions.Progress) error { return SetPolicy(ctx, e, t, docker.NoRestart) },
		Undo:   func(context.Context, actions.Progress) error { return nil },
		Undone: func(context.Context) (bool, error) { return true, nil },
	}
}

// crashWait is how long a container that has restarted before must stay up to count as running.
const crashWait = 10 * time.Second

// checkStopped returns nil if the container is seen not running. One in a crash loop runs for moments
// and serves nobody, so its next exit is awaited.
func checkStopped(ctx context.Context, e *docker.Engine, t fleet.Target) error {
	first, err := FindContainer(ctx, e, t)
	waiting, cancel := context.WithTimeout(ctx, crashWait)
	defer cancel()
	pause := retry.Backoff{Min: 50 * time.Millisecond, Max: 250 * time.Millisecond}
	staysUp := func(c *docker.Container) bool {
		return c != nil && c.State == docker.Running && c.Restarts == first.Restarts
	}

	for c := first; err == nil && staysUp(c); c, err = FindContainer(ctx, e, t) {
		if c.Restarts == 0 || !pause.Wait(waiting) {
			return errors.New("it is running; make a new plan")
		}
	}
	return err
}

// Remove returns a step that removes a container that has been stopped.
func Remove(e *docker.Engine, t fleet.Target, name string) actions.Step {
	return actions.Step{
		Effects:  []actions.Effect{{Verb: actions.Destroys, Target: t, DespiteHold: true}},
		Requires: []actions.Precondition{{Text: "the container is stopped", Holds: func(ctx context.Context) error { return checkStopped(ctx, e, t) }}},
		Target:   t, Key: StepRemove, Name: name, Final: "the container is removed; its image stays",
		Done: func(ctx context.Context) (bool, error) {
			c, err := FindContainer(ctx, e, t)
			if err != nil || c == nil {
				return err == nil, err
			}
			return false, actions.Observed(fmt.Sprintf("it is %s", c.State))
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := carryover.Remove(ctx, pr, e, t.ID, true, false)
			if docker.IsNotFound(err) {
				return nil
			}
			return err
		},
	}
}

// Repeatable returns a step whose function goes by the current state. It has no undo of its own.
func Repeatable(s fleet.Service, key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	done := false // used by a single lane, so no race
	return Stays(actions.Step{Target: s.Target(), Key: key, Name: name, Timeout: GraceLimit,
		Done: func(context.Context) (bool, error) { return done, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := do(ctx, pr)
			done = err == nil
			return err
		}})
}

// Check returns a read-only step. It has nothing to undo and is repeated on resume.
func Check(s actions.Step, do func(context.Context, actions.Progress) error) actions.Step {
	passed := false // used by a single lane, so no race
	s.Looks = true
	s.Done = func(context.Context) (bool, error) { return passed, nil }
	s.Do = func(ctx context.Context, p actions.Progress) error {
		err := do(ctx, p)
		passed = err == nil
		cutShort := errors.Is(ctx.Err(), context.Canceled)
		if !passed && (cutShort || errors.As(err, new(InconclusiveError))) {
			p.Note(actions.Notes{NoteInconclusive: {"true"}})
		}
		return actions.NothingDone(err)
	}
	s.Undo = func(context.Context, actions.Progress) error { return nil }
	s.Undone = func(context.Context) (bool, error) { return true, nil }
	return s
}

// Stays makes a rollback leave the step's effect in place.
func Stays(s actions.Step) actions.Step {
	s.Final = ""
	s.Undo = func(context.Context, actions.Progress) error { return nil }
	s.Undone = func(context.Context) (bool, error) { return true, nil }
	return s
}

// noteStop records that a web container is about to be stopped, so that a rollback which takes over
// sends no user there. Its restart policy cannot show that, since no label says what it was.
func noteStop(ctx context.Context, e *docker.Engine, s fleet.Service, t fleet.Target) {
	c, _ := FindContainer(ctx, e, t)
	if c == nil {
		return
	}

	all, _ := e.Brief(ctx, fleet.LabelService+"="+s.Name)
	_ = Amend(ctx, e, s.Name, func(h *record.History) { // on failure, the rollback's watch remains
		stopping := map[string]time.Time{c.ID: c.Started}
		for _, other := range all { // a worker may still be in its grace period
			if started, isNoted := h.Stopping[other.ID]; isNoted && other.ID != c.ID && IsActive(other) {
				stopping[other.ID] = started
			}
		}
		h.Stopping = stopping
	})
}

// GraceLimit is the timeout of a step that stops workers. The engine applies their own grace
// periods, and a stop ends early if the engine hangs.
const GraceLimit = 24 * time.Hour
