package cloud

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// Pace is the longest interval between two looks at an instance that is changing.
const Pace = 3 * time.Second

// IsSettled reports whether the instance has a state, and is not on its way to another.
func (in Instance) IsSettled(state State) bool { return in.State == state && in.Requested == "" }

// Change starts, stops or deletes an instance, and waits until the cloud shows that.
func (c *Client) Change(ctx context.Context, v Verb, id string, log func(string, ...any)) error {
	err := c.Do(ctx, v, id)
	for fleet.TroubleOf(err) == Throttled && retry.Sleep(ctx, Pace) == nil { // a step has more time than one call
		err = c.Do(ctx, v, id)
	}

	if mayHaveArrived := err != nil && !Refused(err); mayHaveArrived {
		if in, unread := c.Get(ctx, id); unread == nil && (in.State == v.Goal() || in.Requested == v.Goal()) {
			err = nil
		}
	}
	if err != nil {
		return err
	}
	return c.Await(ctx, v, id, log)
}

const usualShutdown = time.Minute

// shutdownLooks is after how many looks a shutdown is sent again on KVM, where a guest that still boots does not
// notice it. That is about every ten seconds, as nova does.
const shutdownLooks = 4

// Await returns once the instance has the state that the verb leads to, or the cloud has given up.
func (c *Client) Await(ctx context.Context, v Verb, id string, log func(string, ...any)) error {
	goal := v.Goal()
	if goal == Rebooted {
		goal = Running
	}

	began := time.Now()
	looks := 0
	for last, pause := "unknown", (retry.Backoff{Min: 200 * time.Millisecond, Max: Pace}); ; {
		in, err := c.Get(ctx, id)
		now := in.Status()
		switch {
		case err != nil:
			now = "unknown: " + fleet.Reason(err)
		case in.IsSettled(goal):
			return nil
		case in.Requested == "" && (in.State == Failed || in.State == Deleted || in.Fault != ""):
			return errors.New("accepted, but the instance is now " + now)
		}

		if failure, unread := c.Failure(ctx, v, id); failure != "" {
			return errors.New(failure)
		} else if unread != nil && err == nil {
			now += "; cannot read its action log: " + fleet.Reason(unread)
		}

		looks++
		if mayHaveMissedIt := v == Stop && c.Kind == KVM && in.State == Running; mayHaveMissedIt && looks%shutdownLooks == 0 {
			_ = c.Do(ctx, Stop, id) // the next look shows the result
		}
		if v == Stop && err == nil && time.Since(began) > usualShutdown {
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
