package cli

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet/advice"
	"ringside/views/console"
)

// codes maps errors from other packages to exit codes. The first match wins.
var codes = []struct {
	is   error
	code int
}{
	{console.ErrInterrupted, ExitCancelled},
	{console.ErrNoTerminal, ExitUsage},
	{actions.ErrBlocked, ExitBlocked},
	{actions.ErrReadOnly, ExitBlocked},
	{actions.ErrNotApproved, ExitBlocked},
	{schedule.ErrAllSkipped, ExitBlocked},
	{actions.ErrNoWay, ExitBlocked},
	{actions.ErrNotConfirmed, ExitUsage},
	{actions.ErrStopping, ExitCancelled},
	{context.Canceled, ExitCancelled},
}

// WithCode attaches the matching exit code to err.
func WithCode(err error) error {
	var c *CodedError
	if err == nil || errors.As(err, &c) {
		return err
	}
	for _, x := range codes {
		if errors.Is(err, x.is) {
			return &CodedError{x.code, err}
		}
	}
	var held *actions.HeldError
	if errors.As(err, &held) {
		return &CodedError{ExitBlocked, err}
	}
	var argument *actions.ArgumentError
	if errors.As(err, &argument) {
		return &CodedError{ExitUsage, err}
	}
	var crash *console.CrashError
	if errors.As(err, &crash) {
		return &CodedError{ExitCrash, err}
	}
	return &CodedError{ExitFailed, err}
}

// Exit codes. Scripts depend on these values.
const (
	ExitDone      = 0   // success, or nothing to do
	ExitPlanned   = 1   // --dry-run: changes would be made
	ExitUsage     = 2   // invalid command line or configuration; nothing was started
	ExitFailed    = 3   // some targets failed, or an engine did not answer
	ExitBlocked   = 4   // blocked by a guard, another run's lock or --read-only; nothing was started
	ExitCrash     = 70  // a bug in ringside
	ExitCancelled = 130 // cancelled, or interrupted by a signal
)

// CodedError is an error with an exit code. A nil err means that the message has already been
// printed.
type CodedError struct {
	Code int
	err  error
}

func (c *CodedError) Error() string {
	if c.err == nil {
		return ""
	}
	return c.err.Error()
}

func (c *CodedError) Unwrap() error { return c.err }

func Exitf(code int, format string, args ...any) error {
	return &CodedError{code, advice.Errorf(format, args...)}
}

func Usagef(format string, args ...any) error { return Exitf(ExitUsage, format, args...) }

// ExitQuietly returns an exit code without a message, for use when everything has already been
// printed.
func ExitQuietly(code int) error {
	if code == ExitDone {
		return nil
	}
	return &CodedError{Code: code}
}

// Report prints an error and returns its exit code. An error without a code is a
// command-line parsing error.
func (w *Output) Report(err error) int {
	if err == nil {
		return ExitDone
	}
	var c *CodedError
	if !errors.As(err, &c) {
		w.Complain("%v\nSee ringside --help", err)
		return ExitUsage
	}
	if c.err != nil {
		w.Complain("%v", c.err)
	}
	return c.Code
}

// Exit codes of monitoring plugins (Nagios Plugin Development Guidelines, 2.2).
const (
	PluginOK = iota
	PluginWarning
	PluginCritical
	PluginUnknown
)

var PluginWords = [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

// CodeOf returns the exit code for err.
func CodeOf(err error) int {
	var c *CodedError
	if errors.As(WithCode(err), &c) {
		return c.Code
	}
	return ExitDone
}
