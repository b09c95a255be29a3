package ssh

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Kinds of failure. A script's non-zero exit code does not count as one.
const (
	UnknownKey    fleet.Trouble = "unknown key"
	ChangedKey    fleet.Trouble = "changed key"
	Denied        fleet.Trouble = "login refused"
	Refused       fleet.Trouble = "connection refused"
	Mute          fleet.Trouble = "mute" // accepts connections but never responds
	Unreachable   fleet.Trouble = "unreachable"
	Lost          fleet.Trouble = "connection lost"
	Slow          fleet.Trouble = "timed out" // logged in, but the script did not finish
	Misconfigured fleet.Trouble = "bad settings"
	Failed        fleet.Trouble = "failed"
)

// reason describes a failure. The why field never names the host, so that hosts with the
// same failure can be reported together. In hint, HOST is a placeholder for the host's
// address.
type reason struct {
	trouble   fleet.Trouble
	why, hint string
	err       error
}

func (r *reason) Error() string { return r.why }
func (r *reason) Unwrap() error { return r.err }

var (
	errUnknownKey   = &reason{UnknownKey, "host key is unknown", "log in once by hand and check the fingerprint: ssh HOST", nil}
	errRefused      = &reason{Refused, "connection refused", "the host is up: check that sshd is running", nil}
	errNoJump       = &reason{Unreachable, "its jump host or proxy reports a refused connection", "check the jump host; try: ssh HOST", nil}
	errStalled      = &reason{Mute, "sshd greets, but the login does not finish", "the host or this machine may be overloaded: check their load", context.DeadlineExceeded}
	errSilentWay    = &reason{Unreachable, "no answer through its jump host or proxy", "check that first, then the host; try: ssh HOST", context.DeadlineExceeded}
	errSilentSocket = &reason{Failed, "logged in, but the forwarded connection gets no answer", "", context.DeadlineExceeded}
	errNoName       = &reason{Unreachable, "host name does not resolve", "check the address HOST", nil}
	errNoRoute      = &reason{Unreachable, "no route to the host", "check the host and the network", nil}
)

// changedKey explains how to remove a host's old key. name is the host's name in
// known_hosts.
func changedKey(name, file string) *reason {
	r := &reason{ChangedKey, "host key has changed", "someone may be intercepting the connection; if the host was reinstalled, ", nil}
	if name == "" {
		r.hint += "ssh HOST shows how to remove the old key"
	} else {
		r.hint += "run: " + Quote("ssh-keygen", "-R", name, "-f", file)
	}
	return r
}

func noAnswer(accepted bool) *reason {
	if accepted {
		return &reason{Mute, "sshd accepts connections but does not answer", "the host may be hung or overloaded: check its console", context.DeadlineExceeded}
	}
	return &reason{Unreachable, "no answer on the SSH port", "check the host and the network", context.DeadlineExceeded}
}

func lost(err error) *reason { return &reason{Lost, "connection lost", "", err} }

func denied(offered int, locked bool) *reason {
	r := &reason{Denied, "login refused", "check that your key is in the agent and authorized there; try: ssh HOST", nil}
	switch {
	case locked:
		r.hint = "a key needs its passphrase: load it with ssh-add"
	case offered == 0:
		r.hint = "there was no key to offer: load one with ssh-add"
	}
	return r
}

func dialFailure(err error) error {
	var dns *net.DNSError
	var network net.Error
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &dns):
		return errNoName
	case errors.Is(err, syscall.ECONNREFUSED), strings.Contains(err.Error(), "refused"): // Windows uses a different error number
		return errRefused
	case errors.As(err, &network) && network.Timeout():
		return noAnswer(false)
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return errNoRoute
	}
	return &reason{Unreachable, err.Error(), "", err}
}

// IsStalled reports whether the host has greeted, and then did not finish the login or the script.
func IsStalled(err error) bool { return errors.Is(err, errStalled) || fleet.TroubleOf(err) == Slow }

// isSilence reports whether a broken path could have caused the failure.
func (r *reason) isSilence() bool {
	return slices.Contains([]fleet.Trouble{Mute, Unreachable, Lost, Slow}, r.trouble)
}

func reasonOf(err error) *reason {
	r := &reason{}
	switch {
	case err == nil, errors.As(err, &r):
		return r
	case errors.Is(err, context.DeadlineExceeded):
		return &reason{trouble: Slow, why: "logged in, but the command did not finish in time"}
	case errors.Is(err, context.Canceled):
		return &reason{trouble: Failed, why: "cancelled"}
	}
	return &reason{trouble: Failed, why: err.Error()}
}

// fail turns any error into a *fleet.Error. It may ask the jump host, for up to pingLimit.
func (h *Host) fail(op string, err error) error {
	if _, done := errors.AsType[*fleet.Error](err); done || err == nil {
		return err
	}

	r := reasonOf(err)
	way := h.Way()
	switch jump := h.link.Load().findBrokenJump(err); {
	case jump != nil:
		own := r.trouble
		way = Way{Via: jump.name, Broken: true}
		r = jump.describe()
		if mayHaveRun := !errors.Is(err, jump) && (own == Lost || own == Slow); mayHaveRun {
			r.trouble = own
		}
	case way.Unproven && errors.Is(r, context.DeadlineExceeded) && r.isSilence():
		r = errSilentWay // ssh reports a mute server even if its proxy has reached none
	}

	return &fleet.Error{Where: "host " + h.spec.Name, Op: op, Trouble: r.trouble, Why: sanitize.Line(r.why),
		Hint: sanitize.Line(strings.ReplaceAll(r.hint, "HOST", h.spec.SSH.Address)), Err: way.Wrap(err)}
}

// lastLine returns the last line of a program's error message, which usually gives the
// cause.
func lastLine(text string) string {
	text = strings.TrimSpace(sanitize.Lines(text))
	text = text[strings.LastIndexByte(text, '\n')+1:]
	return strings.ToValidUTF8(text[:min(len(text), 300)], "")
}
