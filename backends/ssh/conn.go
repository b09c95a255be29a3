package ssh

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
)

// A connection that forwards others is closed after this many silent beats. Nothing else would
// end a stream of logs from a server that is gone.
const (
	beat        = 5 * time.Second
	missedBeats = 4
)

// conn is a reference-counted connection.
type conn struct {
	*gossh.Client
	link     *link
	heard    *atomic.Int64 // counts what has arrived
	hangUp   func()
	isMaster bool // the system's ssh holds the connection

	forwards     atomic.Int32 // open forwarded connections and streams
	streams      atomic.Int32 // sessions that stay open
	abandoned    atomic.Int32 // sessions that nobody waits for
	runsCommands atomic.Bool  // the server is known to accept them
	isClosed     atomic.Bool  // by Ringside

	// Guarded by link.mu.
	users   int
	idle    *time.Timer
	pending *ping
}

// start registers a new connection, and watches it until it ends. The caller holds link.mu.
func (c *conn) start() {
	c.idle = time.AfterFunc(idleLimit, func() {
		c.link.mu.Lock()
		defer c.link.mu.Unlock()
		if c.users == 0 {
			c.retireLocked()
		}
	})
	if !c.link.pool.add(c) {
		c.retireLocked()
		return
	}

	open, ended := context.WithCancel(c.link.pool.ctx)
	safe.Go("ssh heartbeat", func() { c.keepAlive(open) })
	safe.Go("ssh connection", func() {
		_ = c.Wait()
		ended()
		if !c.isClosed.Load() {
			c.link.tracked.NoteBreak()
		}
		c.retire()
		c.close()
	})
}

func (c *conn) close() {
	c.isClosed.Store(true)
	c.idle.Stop()
	c.hangUp()
	c.link.pool.remove(c)
}

// release ends one use of the connection.
func (c *conn) release() {
	c.link.mu.Lock()
	defer c.link.mu.Unlock()

	c.users--
	if c.link.conn != c || c.users == 0 && c.isExtra() {
		c.retireLocked()
		return
	}
	c.idle.Reset(idleLimit)
}

// isExtra reports whether too many connections of its kind are open to keep this one idle.
func (c *conn) isExtra() bool {
	if jump := c.link.jump; jump != nil {
		if through := jump.current(); through != nil && through.forwards.Load() > maxKeptPerJump {
			return true
		}
	}
	if c.isMaster {
		return c.link.pool.masters.Load() > maxKeptMasters
	}
	return c.link.pool.countOpen() > maxKept
}

// retire gives the connection no new users, and closes it after the last one.
func (c *conn) retire() {
	c.link.mu.Lock()
	defer c.link.mu.Unlock()
	c.retireLocked()
}

// retireAsLost is for a connection that has failed.
func (c *conn) retireAsLost() {
	c.link.tracked.NoteBreak()
	c.retire()
}

func (c *conn) retireLocked() {
	if c.link.conn == c {
		c.link.conn = nil
	}
	if c.users == 0 {
		c.close()
	}
}

// ping is a request whose only purpose is its answer.
type ping struct {
	done     chan struct{}
	answered atomic.Bool
}

// ping sends one, unless one is on its way.
func (c *conn) ping() *ping {
	c.link.mu.Lock()
	defer c.link.mu.Unlock()
	if c.pending != nil {
		return c.pending
	}

	p := &ping{done: make(chan struct{})}
	c.pending = p
	safe.Go("ssh ping", func() {
		defer close(p.done)
		p.answered.Store(c.exchangePing())

		c.link.mu.Lock()
		defer c.link.mu.Unlock()
		c.pending = nil
	})
	return p
}

func (c *conn) exchangePing() bool {
	const name = "keepalive@openssh.com"
	if !c.isMaster {
		_, _, err := c.SendRequest(name, true, nil)
		return err == nil
	}

	// A master does not pass that request on. The refusal of an unknown channel is as good.
	ch, _, err := c.OpenChannel(name, nil)
	if err == nil {
		ch.Close()
	}
	return err == nil || isRejected(err)
}

func isRejected(err error) bool {
	_, ok := errors.AsType[*gossh.OpenChannelError](err)
	return ok
}

// pingLimit is how long the server may take to show that the connection works.
const pingLimit = 3 * time.Second

// check reports whether the server answers now, and retires the connection if not.
func (c *conn) check() bool {
	before := c.heard.Load()
	p := c.ping()
	select {
	case <-p.done:
	case <-time.After(pingLimit):
	}

	works := p.answered.Load() || c.heard.Load() != before // the ping may wait behind a transfer
	if !works {
		c.retireAsLost()
	}
	return works
}

func (c *conn) keepAlive(ctx context.Context) {
	if c.isMaster { // it has ServerAliveInterval
		return
	}

	for missed := 0; missed < missedBeats; missed++ {
		before := c.heard.Load()
		if missed > 0 {
			c.ping()
		}
		if retry.Sleep(ctx, beat) != nil {
			return
		}
		if c.heard.Load() != before || c.forwards.Load() == 0 {
			missed = -1
		}
	}
	c.link.tracked.NoteBreak()
	c.close()
}

// listened counts the reads from a connection that bring something.
type listened struct {
	net.Conn
	heard *atomic.Int64
}

func (l listened) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	if n > 0 {
		l.heard.Add(1)
	}
	return n, err
}
