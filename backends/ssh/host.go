package ssh

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Host is one host and its persistent connection. Any error that its methods return is a
// *fleet.Error.
type Host struct {
	pool     *Pool
	spec     fleet.Host
	sessions chan struct{}

	mu      sync.Mutex
	conn    *conn  // nil if not connected
	login   *login // login in progress; nil if none
	failed  bool   // the latest login failed
	program bool   // this host is reached through the system's ssh
}

// conn is a reference-counted connection, guarded by Host.mu.
type conn struct {
	*gossh.Client
	opened time.Time
	users  int
	idle   *time.Timer
	close  func()
}

// login is one attempt to connect. All callers that need a connection share it, and it
// continues even if they give up.
type login struct {
	done     chan struct{}
	accepted atomic.Bool // the TCP connection is established
	err      error
}

// errProgram means that the host has to be reached through the system's ssh.
var errProgram = errors.New("needs the ssh program")

// Spec returns the host's fleet configuration.
func (h *Host) Spec() fleet.Host { return h.spec }

// Via returns how the host is reached: "built-in client" or "system ssh".
func (h *Host) Via() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.program {
		return "system ssh"
	}
	return "built-in client"
}

// Verify logs in again unless the current connection is younger than maxAge. An old
// connection keeps working after sshd dies, the host key changes or the login is revoked,
// so it would hide those problems. If the new login fails, the old connection stays in use.
func (h *Host) Verify(ctx context.Context, maxAge time.Duration) error {
	h.mu.Lock()
	fresh := h.program || h.conn != nil && !h.failed && time.Since(h.conn.opened) < maxAge
	h.mu.Unlock()
	if fresh {
		return nil
	}
	if err := h.connect(ctx); !errors.Is(err, errProgram) {
		return h.fail("log in", err)
	}
	return nil
}

// Connect logs in unless there is already a connection. Unlike Verify, it accepts an old
// connection even if new logins fail.
func (h *Host) Connect(ctx context.Context) error {
	c, err := h.acquire(ctx)
	if err == nil {
		h.release(c, false)
	} else if !errors.Is(err, errProgram) {
		return h.fail("log in", err)
	}
	return nil
}

// acquire returns the current connection, logging in first if there is none.
func (h *Host) acquire(ctx context.Context) (*conn, error) {
	for tries := 0; ; tries++ {
		h.mu.Lock()
		c, program := h.conn, h.program
		if c != nil {
			c.users++
		}
		h.mu.Unlock()
		switch {
		case c != nil:
			return c, nil
		case program:
			return nil, errProgram
		case tries == 2:
			return nil, lost(nil)
		}
		if err := h.connect(ctx); err != nil {
			return nil, err
		}
	}
}

// release ends one use of a connection. A suspect connection is not reused.
func (h *Host) release(c *conn, suspect bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.users--
	if h.conn != c || suspect || c.users == 0 && h.pool.open.Load() > maxKept {
		h.retire(c)
		return
	}
	c.idle.Reset(idleLimit)
}

// retire closes a connection as soon as it is no longer in use. The caller holds h.mu.
func (h *Host) retire(c *conn) {
	if h.conn == c {
		h.conn = nil
	}
	if c.users == 0 {
		c.close()
	}
}

// connect starts a login, or joins the one in progress, and waits for it.
func (h *Host) connect(ctx context.Context) error {
	h.mu.Lock()
	l := h.login
	if l == nil {
		l = &login{done: make(chan struct{})}
		h.login = l
		safe.Go("ssh "+h.spec.Name, func() { h.finish(l) })
	}
	h.mu.Unlock()
	select {
	case <-l.done:
		return l.err
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return noAnswer(l.accepted.Load())
		}
		return ctx.Err()
	}
}

// finish performs a login and keeps the resulting connection.
func (h *Host) finish(l *login) {
	client, err := h.dial(l)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer close(l.done)
	h.login, h.failed, h.program, l.err = nil, err != nil, errors.Is(err, errProgram), err
	if err != nil {
		return
	}
	if h.conn != nil {
		h.retire(h.conn)
	}
	c := &conn{Client: client, opened: time.Now()}
	retire := func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.retire(c)
	}
	h.pool.open.Add(1)
	c.idle = time.AfterFunc(idleLimit, retire)
	c.close = sync.OnceFunc(func() { c.idle.Stop(); client.Close(); h.pool.open.Add(-1) })
	h.conn = c
	if h.pool.ctx.Err() != nil {
		h.retire(c)
	}
	safe.Go("ssh "+h.spec.Name, func() { _ = client.Wait(); retire() })
}

// open opens a channel on the current connection and returns a function that releases it.
// The connection may have died unnoticed. Nothing has been sent at this point, so it is
// safe to retry once on a new connection.
func open[T interface{ Close() error }](ctx context.Context, h *Host, channel func(*gossh.Client) (T, error)) (ch T, release func(suspect bool), err error) {
	type opened struct {
		ch  T
		err error
	}
	for range 2 {
		var c *conn
		if c, err = h.acquire(ctx); err != nil {
			return ch, nil, err
		}
		done := make(chan opened, 1)
		safe.Go("ssh "+h.spec.Name, func() { ch, err := channel(c.Client); done <- opened{ch, err} })
		select {
		case o := <-done:
			var refused *gossh.OpenChannelError
			switch {
			case o.err == nil:
				return o.ch, func(suspect bool) { h.release(c, suspect) }, nil
			case errors.As(o.err, &refused):
				h.release(c, false)
				return ch, nil, o.err
			}
			err = lost(o.err)
		case <-time.After(loginLimit):
			err = noAnswer(true)
		case <-ctx.Done():
			h.release(c, true)
			return ch, nil, ctx.Err()
		}
		h.release(c, true)
	}
	return ch, nil, err
}

// Resolved returns the name or address that ssh_config makes of the host's address, or "".
func (h *Host) Resolved(ctx context.Context) string {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return ""
	}
	return s.Host
}
