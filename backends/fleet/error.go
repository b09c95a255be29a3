package fleet

import (
	"errors"

	"ringside/backends/base/sanitize"
)

// Trouble is a short name for a kind of failure that needs distinct handling, such as
// "silent" or "wrong password". Each backend defines its own.
type Trouble string

// Error describes what failed, where, why, and what to do next. All backends report failures
// with it. It never contains a secret.
type Error struct {
	Where   string // "engine tokyo-1", "cluster objects: node 10.0.0.17"
	Op      string // "list containers"
	Trouble Trouble
	Why     string // "permission denied on /var/run/docker.sock"
	Hint    string // what to do next; "" if the only advice is to retry
	Err     error  // the cause, for errors.Is and errors.As
}

func (e *Error) Error() string { return e.Where + ": " + e.Op + ": " + e.reason() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

func (e *Error) reason() string {
	if e.Hint == "" {
		return e.Why
	}
	return e.Why + " (" + e.Hint + ")"
}

// Reason returns the cause and hint of err, for places where the subject is already clear.
func Reason(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.reason()
	}
	return sanitize.Line(err.Error())
}

// Short is like Reason, but includes the operation.
func Short(err error) string {
	var e *Error
	if errors.As(err, &e) && e.Op != "" {
		return e.Op + ": " + e.reason()
	}
	return Reason(err)
}

// TroubleOf returns the kind of failure, or "" if no backend classified it.
func TroubleOf(err error) Trouble {
	var e *Error
	if errors.As(err, &e) {
		return e.Trouble
	}
	return ""
}

// Cause is an explained failure that is not yet tied to a place and an operation. Of is a type of the
// backend that it comes from, so that a backend which reads over SSH does not take SSH's causes for its own.
type Cause[Of any] struct {
	Trouble   Trouble
	Why, Hint string
	Err       error
}

func (c *Cause[Of]) Error() string { return c.Why }
func (c *Cause[Of]) Unwrap() error { return c.Err }
