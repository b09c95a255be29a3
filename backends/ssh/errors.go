package ssh

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"

	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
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
type reason = fleet.Cause[Host]

var (
	errUnknownKey    = &reason{Trouble: UnknownKey, Why: "host key is unknown", Hint: "log in once by hand and check the fingerprint: ssh HOST"}
	errRefused       = &reason{Trouble: Refused, Why: "connection refused", Hint: "the host is up: check that sshd is running"}
	errNoJump        = &reason{Trouble: Unreachable, Why: "its jump host or proxy reports a refused connection", Hint: "check the jump host; try: ssh HOST"}
	errStalled       = &reason{Trouble: Mute, Why: "sshd sends its banner, but the login does not finish", Hint: "the host or this machine may be overloaded: check their load", Err: context.DeadlineExceeded}
	errSilentWay     = &reason{Trouble: Unreachable, Why: "no answer through its jump host or proxy", Hint: "check the jump host or proxy, then the host; try: ssh HOST", Err: context.DeadlineExceeded}
	errSilentSocket  = &reason{Trouble: Failed, Why: "logged in, but the forwarded connection gets no answer", Err: context.DeadlineExceeded}
	errNoName        = &reason{Trouble: Unreachable, Why: "host name does not resolve", Hint: "check the address HOST"}
	errWantsPassword = &reason{Trouble: Denied, Why: "login refused: the server wants a password or a second factor", Hint: "set ControlMaster auto and a ControlPath in your ssh_config, and keep a login open: ssh HOST"}
	errProxyDenied   = &reason{Trouble: Denied, Why: "login refused", Hint: "try the ProxyCommand or the jump host by hand; if it asks for a password, keep a ControlMaster open to it"}
	errNoRoute       = &reason{Trouble: Unreachable, Why: "no route to the host", Hint: "check the host and the network"}
)

// changedKey explains how to remove a host's old key. name is the host's name in
// known_hosts.
func changedKey(name, file string) *reason {
	r := &reason{Trouble: ChangedKey, Why: "host key has changed", Hint: "someone may be intercepting the connection; if the host was reinstalled, "}
	if name == "" {
		r.Hint += "ssh HOST shows how to remove the old key"
	} else {
		r.Hint += "run: " + shellquote.Join("ssh-keygen", "-R", name, "-f", file)
	}
	return r
}

func noAnswer(accepted bool) *reason {
	if accepted {
		return &reason{Trouble: Mute, Why: "sshd accepts connections but does not answer", Hint: "the host may be hung or overloaded: check its console", Err: context.DeadlineExceeded}
	}
	return &reason{Trouble: Unreachable, Why: "no answer on the SSH port", Hint: "check the host and the network", Err: context.DeadlineExceeded}
}

func lost(err error) *reason { return &reason{Trouble: Lost, Why: "connection lost", Err: err} }

func denied(offered int, locked bool) *reason {
	r := &reason{Trouble: Denied, Why: "login refused", Hint: "check that your key is in the agent and authorized there; try: ssh HOST"}
	switch {
	case locked:
		r.Hint = "a key needs its passphrase: load it with ssh-add"
	case offered == 0:
		r.Hint = "there was no key to offer: load one with ssh-add"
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
	return &reason{Trouble: Unreachable, Why: err.Error(), Err: err}
}

// IsStalled reports whether the host has greeted, and then did not finish the login or the script.
func IsStalled(err error) bool { return errors.Is(err, errStalled) || fleet.TroubleOf(err) == Slow }

// isOwnDenial reports whether the host itself has refused a login, rather than its jump host.
func isOwnDenial(err error) bool {
	_, isJumps := errors.AsType[*jumpError](err)
	return reasonOf(err).Trouble == Denied && !isJumps
}

// isSilence reports whether a broken path could have caused the failure.
func isSilence(r *reason) bool {
	return slices.Contains([]fleet.Trouble{Mute, Unreachable, Lost, Slow}, r.Trouble)
}

func reasonOf(err error) *reason {
	r := &reason{}
	switch {
	case err == nil, errors.As(err, &r):
		return r
	case errors.Is(err, context.DeadlineExceeded):
		return &reason{Trouble: Slow, Why: "logged in, but the command did not finish in time"}
	case errors.Is(err, context.Canceled):
		return &reason{Trouble: Failed, Why: "cancelled"}
	}
	return &reason{Trouble: Failed, Why: err.Error()}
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
		own := r.Trouble
		way = Way{Via: jump.name, Broken: true}
		r = jump.describe()
		if mayHaveRun := !errors.Is(err, jump) && (own == Lost || own == Slow); mayHaveRun {
			r.Trouble = own
		}
	case way.Unproven && errors.Is(r, context.DeadlineExceeded) && isSilence(r):
		r = errSilentWay // ssh reports a mute server even if its proxy has reached none
	}

	return &fleet.Error{Where: "host " + h.spec.Name, Op: op, Trouble: r.Trouble, Why: sanitize.Line(r.Why),
		Hint: sanitize.Line(strings.ReplaceAll(r.Hint, "HOST", h.spec.SSH.Address)), Err: way.Wrap(err)}
}

// lastLine returns the last line of a program's error message, which usually gives the
// cause.
func lastLine(text string) string {
	text = strings.TrimSpace(sanitize.Lines(text))
	text = text[strings.LastIndexByte(text, '\n')+1:]
	return strings.ToValidUTF8(text[:min(len(text), 300)], "")
}
