package ssh

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Host is an account on a server. Hosts that ssh_config treats alike share one connection. Any
// error that its methods return is a *fleet.Error.
type Host struct {
	pool *Pool
	spec fleet.Host
	bulk bool
	link atomic.Pointer[link] // nil until first use
}

// ErrUnshared means that the host has no shared connection: each call must start the system's ssh.
var ErrUnshared = errors.New("needs the ssh program")

// OpLogIn is the Op of the error of a login.
const OpLogIn = "log in"

// Spec returns the host's fleet configuration.
func (h *Host) Spec() fleet.Host { return h.spec }

// Via returns how the host is reached: "built-in client" or "system ssh".
func (h *Host) Via() string {
	if l := h.link.Load(); l != nil && l.usesProgram.Load() {
		return "system ssh"
	}
	return "built-in client"
}

// ForBulk returns the host with a second connection, on which a large transfer delays no other call.
func (h *Host) ForBulk() *Host { return &Host{pool: h.pool, spec: h.spec, bulk: true} }

// TrackedLink is for a caller that reuses forwarded connections, and so reports its own requests. It returns
// nil if the host has no shared connection yet.
func (h *Host) TrackedLink() *network.Link {
	if l := h.link.Load(); l != nil && !l.unshared.Load() {
		return l.tracked
	}
	return nil
}

// ExplainSilence is for a forwarded connection that broke or timed out. It returns the fault of the
// login or of a jump host, or nil if it knows of none.
func (h *Host) ExplainSilence() error {
	l := h.link.Load()
	if l == nil || l.unshared.Load() {
		return nil
	}
	if jump := l.findBrokenJump(lost(nil)); jump != nil {
		return h.fail("connect", jump)
	}

	l.mu.Lock()
	c, attempt := l.conn, l.login
	l.mu.Unlock()
	switch {
	case c != nil:
		safe.Go("ssh check", func() { c.check() }) // for the next call
		return nil
	case attempt != nil:
		return h.fail(OpLogIn, attempt.silence())
	}
	return h.fail("connect", lost(nil))
}

// WatchForDrop returns a function that reports whether the present connection has broken since. On a
// forwarded stream, that looks like its regular end.
func (h *Host) WatchForDrop() (hasDropped func() bool) {
	var c *conn
	if l := h.link.Load(); l != nil {
		c = l.current()
	}
	return func() bool { return c != nil && !c.check() }
}

// resolve finds the host's link by the present ssh_config.
func (h *Host) resolve(ctx context.Context) (*link, error) {
	l, err := h.pool.linkTo(ctx, *h.spec.SSH, maxJumps)
	if err == nil {
		if h.bulk && !l.unshared.Load() {
			l = l.spare()
		}
		h.link.Store(l)
	} else if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = &reason{Trouble: Failed, Why: "reading ssh_config took too long", Hint: "check this machine's load; try: ssh -G HOST", Err: ctx.Err()}
	}
	return l, err
}

// currentLink is like resolve, but reads ssh_config only if a login is due.
func (h *Host) currentLink(ctx context.Context) (*link, error) {
	if l := h.link.Load(); l != nil && (l.unshared.Load() || l.current() != nil) {
		return l, nil
	}
	return h.resolve(ctx)
}

// Verify logs in again unless a login has worked within maxAge. An old connection keeps working
// after sshd dies, the host key changes or the login is revoked, so it would hide those problems.
// If the new login fails, the old connection stays in use. A maxAge of 0 shortens the pause after a refusal.
func (h *Host) Verify(ctx context.Context, maxAge time.Duration) error {
	if l := h.link.Load(); l != nil && l.isVerified(maxAge) {
		return nil
	}

	l, err := h.resolve(ctx)
	if err != nil {
		return h.fail(OpLogIn, err)
	}

	u := routine
	if maxAge == 0 {
		u = urgent
	}
	err = l.connectUnlessPaused(ctx, u, func() bool { return l.loggedInWithin(maxAge) })
	if errors.Is(err, ErrUnshared) {
		return nil
	}
	return h.fail(OpLogIn, err)
}

// IsConnected reports whether the host has a shared connection that answers now.
func (h *Host) IsConnected() bool {
	l := h.link.Load()
	if l == nil {
		return false
	}
	c := l.current()
	return c != nil && c.check()
}

// Connect logs in unless there is already a connection. Unlike Verify, it accepts an old
// connection even if new logins fail.
func (h *Host) Connect(ctx context.Context) error {
	l, err := h.currentLink(ctx)
	if err == nil {
		err = l.ensure(ctx)
	}
	if errors.Is(err, ErrUnshared) {
		return nil
	}
	return h.fail(OpLogIn, err)
}

// Resolved returns the name or address that ssh_config makes of the host's address, or "".
func (h *Host) Resolved(ctx context.Context) string {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return ""
	}
	return s.Host
}
