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
			return m.await(ctx, v, p)
		}}
	if v == cloud.Delete {
		s.Requires = m.deletable()
	} else if v.Graceful() == cloud.Stop && m.shown != nil {
		s.Requires = []actions.Precondition{m.losesOnly(cloud.StopLoss{})}
	}
	if back, ok := opposite[v.Graceful()]; ok {
		s.Final = ""
		s.Undo = func(ctx context.Context, _ actions.Progress) error { return m.ask(ctx, back) }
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

func (m machine) await(ctx context.Context, v cloud.Verb, p actions.Progress) error {
	for last, pause := "unknown", (retry.Backoff{Min: 200 * time.Millisecond, Max: pace}); ; {
		in, err := m.cloud.Get(ctx, m.id)
		now := in.Status()
		switch {
		case err != nil:
			now = "unknown: " + fleet.Reason(err)
		case settled(in, v.Goal()):
			return nil
		case in.Requested == "" && (in.State == cloud.Failed || in.State == cloud.Deleted || in.Fault != ""):
			return errors.New("accepted, but the instance is now " + now)
		}
		if now != last && ctx.Err() == nil {
			last = now
			p.Log("now: %s", now)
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
		Done: func(ctx context.Context) (bool, error) {
			switch {
			case !sent.Load():
				return false, nil
			case m.cloud.Kind != cloud.OpenStack:
				return true, actions.Unconfirmed("this kind of cloud does not report reboots")
			}
			return m.is(ctx, cloud.Running)
		}}
	if m.cloud.Kind == cloud.OpenStack {
		s.Begun = func(ctx context.Context) (bool, error) {
			events, err := m.cloud.History(ctx, m.id)
			return slices.ContainsFunc(events, func(e cloud.Event) bool { return e.Action == "reboot" && e.Error == "" && e.At.After(asked) }), err
		}
	}
	return s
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
