package bmc

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/backends/bmc/bmcstate"
)

// With driver: auto, a BMC is one device with two protocols. The main one is asked first.

const standInFor = 5 * time.Minute // then detection runs again

// unsentError is the failure of a command that is certain not to have run.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

func isUnsent(err error) bool { return errors.As(err, new(unsentError)) }

// isUnavailable reports whether a protocol can answer nothing at the moment.
func isUnavailable(err error) bool {
	return slices.Contains([]bmcstate.Trouble{bmcstate.Silent, bmcstate.Refused, bmcstate.SessionsFull}, troubleOf(err))
}

// lacksAnswer reports whether the other protocol may do better. A refused password never qualifies.
func lacksAnswer(err error) bool {
	return isUnavailable(err) || slices.Contains([]bmcstate.Trouble{bmcstate.Booting, bmcstate.Unsupported, bmcstate.Rejected}, troubleOf(err))
}

// ask is call for an operation that is safe to repeat over the other protocol.
func (c *Controller) ask(ctx context.Context, op string, limit time.Duration, do func(context.Context, driver) error) error {
	return c.call(ctx, op, limit, func(ctx context.Context, main driver) error {
		first := do(ctx, main)
		c.noteUpdating(SaysUpdating(first))
		if !lacksAnswer(first) {
			return first
		}

		tried, second := c.tryOther(ctx, main, first, do)
		if tried && second == nil {
			return nil
		}
		return explainBoth(first, second)
	})
}

// sendOnce is call for a command that must not run twice. It takes the other protocol only after an unsentError.
func (c *Controller) sendOnce(ctx context.Context, op string, limit time.Duration, do func(context.Context, driver) error) error {
	return c.call(ctx, op, limit, func(ctx context.Context, main driver) error {
		first := do(ctx, main)
		if !isUnsent(first) || !lacksAnswer(first) || (SaysUpdating(first) && mindsUpdate(ctx)) {
			return first
		}

		tried, second := c.tryOther(ctx, main, first, do)
		if tried && !isUnsent(second) {
			return second
		}
		return explainBoth(first, second)
	})
}

// tryOther runs do over the other protocol, which stands in for a while if the main one is unavailable.
func (c *Controller) tryOther(ctx context.Context, main driver, failure error, do func(context.Context, driver) error) (tried bool, err error) {
	other := c.findOther(main, failure)
	if other == nil || ctx.Err() != nil {
		return false, nil
	}

	err = do(ctx, other)
	c.noteUpdating(SaysUpdating(err))
	workaround := c.describeWorkaround(main, other, failure)
	if err == nil && troubleOf(failure) != bmcstate.Unsupported {
		c.changeVisit(func(v *visit) { v.notes.WorkedAround = appendNew(v.notes.WorkedAround, workaround) })
	}

	if err == nil && isUnavailable(failure) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.closing.Err() == nil {
			c.driver = other
			c.standsInUntil = time.Now().Add(standInFor)
			c.standsInFor = workaround
		}
	} else if r, isRedfish := other.(*redfish); isRedfish {
		c.releaseRedfish(ctx, r)
	}
	return true, err
}

// findOther returns the protocol to try after a failure of the main one, or nil.
func (c *Controller) findOther(main driver, failure error) driver {
	if !c.auto() {
		return nil
	}
	i, r := c.drivers()
	if main.name() == "ipmi" {
		return r
	}

	// Detection has found no IPMI, so it is not worth its timeout for a missing feature.
	isMissingFeature := troubleOf(failure) == bmcstate.Unsupported
	if isMissingFeature {
		return nil
	}
	return i
}

// explainBoth returns the first error, with the second if the user can fix that.
func explainBoth(first, second error) error {
	main, isExplained := errors.AsType[*reason](first)
	other, _ := errors.AsType[*reason](second)
	isFixable := troubleOf(second) == bmcstate.BadTLS || troubleOf(second) == bmcstate.WrongPassword
	if !isExplained || other == nil || !isFixable {
		return first
	}

	both := *main
	both.Why += "; the other protocol fails too: " + other.Why
	return &both
}
