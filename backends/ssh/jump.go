package ssh

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

const maxJumps = 8

// Way is what lies between Ringside and a host. The zero value is a direct connection.
type Way struct {
	Via      string // the jump host, or a name for the ProxyCommand
	Broken   bool   // Via has failed, so nothing is known about the host
	Unproven bool   // Ringside cannot ask Via itself, so a failure may be of either
}

// WayOf returns the way on which an error occurred.
func WayOf(err error) Way {
	var known interface{ Way() Way }
	if errors.As(err, &known) {
		return known.Way()
	}
	return Way{}
}

// Wrap returns an error for which WayOf returns w.
func (w Way) Wrap(err error) error { return wayError{err, w} }

type wayError struct {
	error
	way Way
}

func (e wayError) Way() Way      { return e.way }
func (e wayError) Unwrap() error { return e.error }

// Way returns the way of the latest call.
func (h *Host) Way() Way {
	l := h.link.Load()
	switch {
	case l == nil, !l.settings.isProxied():
		return Way{}
	case l.jump != nil:
		return Way{Via: sanitize.Line(l.jump.to.Address), Unproven: !l.sharesJump()}
	}
	return Way{Via: l.settings.proxyName(), Unproven: true}
}

func (l *link) sharesJump() bool {
	return l.jump != nil && !l.jump.unshared.Load() && !l.unshared.Load()
}

// jumpError is the failure of a jump host.
type jumpError struct {
	name string
	err  error
}

func (e *jumpError) Error() string { return "jump host " + e.name + ": " + e.err.Error() }
func (e *jumpError) Unwrap() error { return e.err }

// describe returns the failure as the hosts behind it report it.
func (e *jumpError) describe() *reason {
	own := reasonOf(e.err)
	r := &reason{Trouble: own.Trouble, Why: "jump host " + e.name + ": " + own.Why, Hint: own.Hint}
	if isSilence(own) || own.Trouble == Refused {
		r.Trouble = Unreachable
		r.Hint = "check the jump host; try: ssh HOST"
	}
	r.Hint = strings.ReplaceAll(r.Hint, "HOST", e.name)
	return r
}

// failAsJump blames l for an error, or an earlier jump host that has caused it.
func (l *link) failAsJump(err error) *jumpError {
	return cmp.Or(l.findBrokenJump(err), &jumpError{sanitize.Line(l.to.Address), err})
}

// findBrokenJump returns the failure of a jump host that explains err, or nil. Silence counts
// against the host only if its jump host answers afterwards.
func (l *link) findBrokenJump(err error) *jumpError {
	if known, ok := errors.AsType[*jumpError](err); ok {
		return known
	}
	if l == nil || !l.sharesJump() || !isSilence(reasonOf(err)) {
		return nil
	}

	if c := l.jump.current(); c != nil && c.check() {
		return nil
	}
	return l.jump.failAsJump(noAnswer(false))
}

// dialThroughJump has the jump host connect to the SSH port.
func (l *link) dialThroughJump(ctx context.Context, address string) (net.Conn, error) {
	c, err := l.jump.forward(ctx, "tcp", address)
	rejected, _ := errors.AsType[*gossh.OpenChannelError](err)
	switch {
	case err == nil:
		return c, nil
	case errors.Is(err, context.DeadlineExceeded):
		return nil, noAnswer(false)
	case rejected == nil:
		return nil, l.jump.failAsJump(err)
	case strings.Contains(rejected.Message, "Connection refused"):
		return nil, errRefused
	case strings.Contains(rejected.Message, "timed out"):
		return nil, noAnswer(false)
	case strings.Contains(rejected.Message, "No route to host"), strings.Contains(rejected.Message, "Host is"):
		return nil, errNoRoute
	}

	// The jump host has answered, so it is alive. Its refusal is no sign that the host is silent, either.
	via := sanitize.Line(l.jump.to.Address)
	hint := "check that " + via + " can resolve and reach the address of HOST"
	if rejected.Reason == gossh.Prohibited {
		hint = "check AllowTcpForwarding and PermitOpen in the sshd_config of " + via
	}
	return nil, &reason{Trouble: Failed, Why: via + " does not forward the connection: " + lastLine(rejected.Message), Hint: hint}
}

func (s *settings) isProxied() bool { return s.Jump != "" || s.ProxyDigest != "" }

func (s *settings) proxyName() string {
	return sanitize.Line(cmp.Or(s.Jump, "ProxyCommand "+s.ProxyDigest))
}

// plainJump matches the ProxyCommand that means the same as ProxyJump: "ssh -W %h:%p gate".
var plainJump = lazyregexp.New(`^ssh(?: -q)?(?: -W %h:%p(?: -q)? (\w[\w.@-]*)| (\w[\w.@-]*)(?: -q)? -W %h:%p)$`)

// configOption matches a -F whose file needs no shell.
var configOption = lazyregexp.New(` -F ((?:~/)?[\w./][\w./#@+-]*)`)

// parseProxyCommand returns the jump host and its ssh_config, if the command means the same as ProxyJump.
func parseProxyCommand(command string) (jump, config string) {
	if m := configOption.FindStringSubmatch(command); m != nil {
		config = expandHome(m[1])
		command = strings.Replace(command, m[0], "", 1)
	}
	if m := plainJump.FindStringSubmatch(command); m != nil {
		return m[1] + m[2], config
	}
	return "", ""
}

// lastJump returns the login that ssh would use for the last jump host before a host.
func (s *settings) lastJump(to fleet.SSH) (jump fleet.SSH, ok bool) {
	if s.Jump == "" || strings.Contains(s.Jump, "%") {
		return jump, false
	}

	comma := strings.LastIndexByte(s.Jump, ',')
	jump = parseJump(s.Jump[comma+1:])
	if comma >= 0 {
		jump.Extra = "ProxyJump=" + s.Jump[:comma]
	}
	jump.Config = s.JumpConfig
	if s.ProxyDigest == "" { // ssh passes -F on only for ProxyJump
		jump.Config = to.Config
	}
	return jump, true
}

// parseJump reads "[ssh://][user@]host[:port]".
func parseJump(text string) (jump fleet.SSH) {
	text = strings.TrimPrefix(text, "ssh://")
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		jump.User = text[:at]
		text = text[at+1:]
	}
	if host, port, err := net.SplitHostPort(text); err == nil {
		jump.Port, _ = strconv.Atoi(port)
		text = host
	}
	jump.Address = strings.Trim(text, "[]")
	return jump
}

// Jumps returns the names and addresses of the hosts that ProxyJump leads through.
func (h *Host) Jumps(ctx context.Context) (out []string, err error) {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return nil, h.fail("read ssh_config", err)
	}
	for hop := range strings.SplitSeq(s.Jump, ",") {
		name := parseJump(hop).Address
		if name == "" {
			continue
		}
		via, err := h.pool.config.settings(ctx, fleet.SSH{Address: name, Config: cmp.Or(s.JumpConfig, h.spec.SSH.Config)})
		if err != nil {
			return nil, h.fail("read ssh_config", err)
		}
		out = append(out, name, via.Host)
	}
	return out, nil
}
