package bmc

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// reason is a failure with a user-facing explanation, not yet tied to an operation.
type reason = fleet.Cause[Controller]

var errClosed = &reason{Trouble: bmcstate.Other, Why: "Ringside closed the connection"}

// fail wraps a driver error in a *fleet.Error. It returns nil if err is nil.
func (c *Controller) fail(op string, err error) error {
	if err == nil {
		return nil
	}
	out := &fleet.Error{Where: "bmc " + c.host.Name, Op: op, Trouble: bmcstate.Other, Err: err}
	var done *fleet.Error
	var r *reason
	switch {
	case errors.As(err, &done):
		return done
	case errors.As(err, &r):
		out.Trouble, out.Why, out.Hint, out.Err = r.Trouble, r.Why, r.Hint, r.Err
	case errors.Is(err, context.Canceled):
		out.Why = "cancelled"
	case errors.Is(err, context.DeadlineExceeded):
		out.Trouble, out.Why = bmcstate.Silent, "timed out"
	default:
		out.Why = sanitize.Line(err.Error())
	}
	return out
}

// troubleOf returns the kind of a failure, or Other if it is not a BMC error.
func troubleOf(err error) bmcstate.Trouble {
	var e *fleet.Error
	var r *reason
	switch {
	case errors.As(err, &e):
		return e.Trouble
	case errors.As(err, &r):
		return r.Trouble
	}
	return bmcstate.Other
}

// interrupted returns the error for a change that was abandoned after being sent.
func interrupted(ctx context.Context) error {
	return &reason{Trouble: bmcstate.Other, Why: "interrupted after sending: the command may still have run", Hint: "check the state before you retry", Err: ctx.Err()}
}

// refused reports whether err means that a port is closed. Windows uses its own error codes.
func refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || err != nil && strings.Contains(err.Error(), "refused")
}

func timedOut(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// badName explains a DNS error. It returns nil for other errors.
func badName(address string, err error) *reason {
	var dns *net.DNSError
	if !errors.As(err, &dns) {
		return nil
	}
	if dns.IsTimeout {
		return &reason{Trouble: bmcstate.Silent, Why: "DNS lookup timed out for " + address, Hint: "check the network and DNS", Err: err}
	}
	return &reason{Trouble: bmcstate.Other, Why: "the name " + sanitize.Line(dns.Name) + " cannot be resolved: " + sanitize.Line(dns.Err), Hint: "check bmc.address", Err: err}
}
