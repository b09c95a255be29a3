package cloud

import (
	"context"
	"errors"
	"net"
	"net/url"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// Kinds of failure.
const (
	Silent      fleet.Trouble = "silent"
	Unreachable fleet.Trouble = "unreachable"
	BadLogin    fleet.Trouble = "login"
	Denied      fleet.Trouble = "denied"
	Throttled   fleet.Trouble = "throttled"
	NotFound    fleet.Trouble = "not found" // the instance does not exist
	Conflict    fleet.Trouble = "conflict"  // not allowed in the instance's current state
	Rejected    fleet.Trouble = "rejected"
	Unsupported fleet.Trouble = "unsupported"
	Garbled     fleet.Trouble = "garbled"
	Partial     fleet.Trouble = "partial" // a list lacks some instances
	Broken      fleet.Trouble = "broken"  // the cloud failed, so the outcome is unknown
)

// Refused reports whether err means that the cloud changed nothing.
func Refused(err error) bool {
	switch fleet.TroubleOf(err) {
	case BadLogin, Denied, Throttled, NotFound, Conflict, Rejected, Unsupported:
		return true
	}
	return false
}

// reason is a failure with an explanation, but no location yet.
type reason = fleet.Cause[Instance]

var errNoInstance = &reason{Trouble: NotFound, Why: "the instance does not exist"}

func is(err error, t fleet.Trouble) bool { return err != nil && explain(err).Trouble == t }

func explain(err error) *reason {
	var (
		r       *reason
		known   *fleet.Error
		network net.Error
		request *url.Error
	)
	switch {
	case errors.As(err, &r):
		return r
	case errors.As(err, &known): // from SSH
		return &reason{Trouble: Unreachable, Why: known.Where + ": " + known.Why, Hint: known.Hint}
	case errors.As(err, new(bound.PartialError)):
		return &reason{Trouble: Partial, Why: err.Error()}
	case bound.Of(err) != nil:
		return &reason{Trouble: Garbled, Why: bound.Of(err).Error()}
	case errors.Is(err, context.Canceled):
		return &reason{Trouble: Silent, Why: "cancelled"}
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return &reason{Trouble: Silent, Why: "timed out", Hint: "check the cloud's status and the network"}
	case errors.As(err, &request):
		return &reason{Trouble: Unreachable, Why: request.Err.Error(), Hint: "check the address and the network"}
	case network != nil:
		return &reason{Trouble: Unreachable, Why: err.Error(), Hint: "check that the service is running and that you have access to it"}
	}
	return &reason{Trouble: Garbled, Why: err.Error()}
}
