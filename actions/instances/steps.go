package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// pace is the maximum interval between two checks of an instance.
const pace = 3 * time.Second

// machine is one instance and its cloud.
type machine struct {
	cloud *cloud.Client
	id    string
	where cloud.Where // as planned; zero if the run did not record it
	shown *shown      // nil if the run did not record it
}

// is reports whether the instance has settled in the given state. If not, the error
// describes its current state.
func (m machine) is(ctx context.Context, want cloud.State) (bool, error) {
	in, err := m.cloud.Get(ctx, m.id)
	if err == nil && in.State == cloud.Deleted { // an instance of another account looks deleted
		err = m.samePlace(ctx)
	}
	if err != nil || settled(in, want) {
		return err == nil, err
	}
	return false, actions.Observed(in.Status())
}

func settled(in cloud.Instance, want cloud.State) bool { return in.State == want && in.Requested == "" }

func (m machine) ask(ctx context.Context, v cloud.Verb) error {
	err := m.cloud.Do(ctx, v, m.id)
	if cloud.Refused(err) {
		return actions.NothingDone(err)
	}
	return err
}

var opposite = map[cloud.Verb]cloud.Verb{cloud.Start: cloud.Stop, cloud.Stop: cloud.Start}

// stateStep starts, stops or deletes an instance. It does its own waiting, so that it can
// fail as soon as the cloud reports an error.
func (m machine) stateStep(v cloud.Verb) actions.Step {
	s := actions.Step{Detached: true, Final: "a deleted instance cannot be restored",
		Done: func(ctx context.Context) (bool, error) { return m.is(ctx, v.Goal()) },
		Do: func(ctx context.Context, p actions.Progress) error {
			err := m.ask(ctx, v)
			if err != nil && !cloud.Refused(err) { // the request may have succeeded even if the response was lost
				if in, e := m.cloud.Get(ctx, m.id); e == nil && (in.State == v.Goal() || in.Requested == v.Goal()) {
					err = nil
				}
			}
			if err != nil {
				return err
			}
			return m.await(ctx, v, p.Detail)
		}}
	if v == cloud.Delete {
		s.Requires = m.deletable()
	} else if v.Graceful() == cloud.Stop && m.shown != nil {
		s.Requires = []actions.Precondition{m.losesOnly(cloud.StopLoss{})}
	}
	if back, ok := opposite[v.Graceful()]; ok {
		s.Final = ""
		s.Undo = func(ctx context.Context, p actions.Progress) error {
			if err := m.ask(ctx, back); err != nil {
				return err
			}
			return m.await(ctx, back, p.Detail)
		}
		s.Undone = func(ctx context.Context) (bool, error) { return m.is(ctx, back.Goal()) }
	}
	return s
}

// destructiveStop stops an instance that loses data by it. One that only loses its local disks
// can be started again.
func (m machine) destructiveStop(v cloud.Verb, loss cloud.StopLoss) actions.Step {
	s := m.stateStep(v)
	s.Requires = []actions.Precondition{m.same(), m.losesOnly(loss)}
	if !loss.Deletes {
		return s
	}
	stop := s.Do
	s.Undo, s.Undone, s.Final = nil, nil, loss.Why
	s.Done = func(ctx context.Context) (bool, error) {
		in, err := m.cloud.Get(ctx, m.id)
		if in.State == cloud.Deleted {
			err = m.samePlace(ctx)
		}
		return err == nil && (settled(in, cloud.Stopped) || in.State == cloud.Deleted), err
	}
	s.Do = func(ctx context.Context, p actions.Progress) error {
		err := stop(ctx, p)
		if gone, _ := m.is(ctx, cloud.Deleted); gone {
			return nil
		}
		return err
	}
	return s
}

const usualShutdown = time.Minute

// await returns once the instance has the state that the verb leads to, or the cloud has given up.
func (m machine) await(ctx context.Context, v cloud.Verb, log func(string, ...any)) error {
	goal := v.Goal()
	if goal == cloud.Rebooted {
		goal = cloud.Running
	}

	began := time.Now()
	for last, pause := "unknown", (retry.Backoff{Min: 200 * time.Millisecond, Max: pace}); ; {
		in, err := m.cloud.Get(ctx, m.id)
		now := in.Status()
		switch {
		case err != nil:
			now = "unknown: " + fleet.Reason(err)
		case settled(in, goal):
			return nil
		case in.Requested == "" && (in.State == cloud.Failed || in.State == cloud.Deleted || in.Fault != ""):
			return errors.New("accepted, but the instance is now " + now)
		}

		if failure, unread := m.cloud.Failure(ctx, v, m.id); failure != "" {
			return errors.New(failure)
		} else if unread != nil && err == nil {
			now += "; cannot read its action log: " + fleet.Reason(unread)
		}

		if v == cloud.Stop && err == nil && time.Since(began) > usualShutdown {
			now += "; a hung guest ignores a shutdown: cut its power with instances force"
		}
		if now != last && ctx.Err() == nil {
			last = now
			log("now: %s", now)
		}
		if !pause.Wait(ctx) {
			return fmt.Errorf("accepted, but not finished; last seen: %s: %w", last, context.Cause(ctx))
		}
	}
}

// rebootStep reboots an instance. Only OpenStack reports a reboot, so on other clouds the
// step ends as Sent.
func (m machine) rebootStep(v cloud.Verb, asked time.Time) actions.Step {
	var sent atomic.Bool
	s := actions.Step{Once: true, Final: "what runs there is interrupted",
		Do: func(ctx context.Context, _ actions.Progress) error {
			err := m.ask(ctx, v)
			sent.Store(err == nil)
			return err
		},
		Done: func(context.Context) (bool, error) {
			if !sent.Load() {
				return false, nil
			}
			return true, actions.Unconfirmed("this kind of cloud does not report reboots")
		}}
	if m.cloud.Kind != cloud.OpenStack {
		return s
	}

	s.Detached = true
	s.Do = func(ctx context.Context, p actions.Progress) error {
		if err := m.ask(ctx, v); err != nil {
			return err
		}
		return m.awaitReboot(ctx, v, p.Detail)
	}
	s.Begun = func(ctx context.Context) (bool, error) {
		events, err := m.cloud.History(ctx, m.id)
		if !slices.ContainsFunc(events, func(e cloud.Event) bool { return e.Action == "reboot" && e.At.After(asked) }) {
			return false, err
		}
		return true, m.awaitReboot(ctx, v, func(string, ...any) {})
	}
	return s
}

// awaitReboot asks the action log in the end, since a server whose reboot nova gave up runs too.
func (m machine) awaitReboot(ctx context.Context, v cloud.Verb, log func(string, ...any)) error {
	if err := m.await(ctx, v, log); err != nil {
		return err
	}

	switch failure, unread := m.cloud.Failure(ctx, v, m.id); {
	case unread != nil:
		return actions.Unconfirmed("it runs, but its action log cannot be read: " + fleet.Reason(unread))
	case failure != "":
		return errors.New(failure)
	}
	return nil
}

// effectsOf returns what a verb, and its undo, does to an instance. loss is what a stop costs it.
func effectsOf(v cloud.Verb, t fleet.Target, loss cloud.StopLoss) (do, undo []actions.Effect) {
	down, up := actions.TakesDown.On(t), actions.Starts.On(t)
	switch {
	case v == cloud.Delete, loss.Deletes:
		return append(down, actions.Destroys.On(t)...), nil
	case loss.Why != "":
		return append(down, actions.Destroys.On(fleet.Target{Kind: "disks", Scope: t.String(), Name: "local-disks"})...), up
	case v == cloud.Stop:
		return down, up
	case v == cloud.Start:
		return up, down
	case v == cloud.Reboot:
		return []actions.Effect{{Verb: actions.TakesDown, Target: t, Manner: actions.ByRestart}}, nil
	}
	return nil, nil
}
