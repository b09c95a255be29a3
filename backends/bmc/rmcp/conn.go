// Package rmcp is the transport for one RMCP+ session (IPMI v2.0 section 13), underneath the
// IPMI client library. The library accepts any datagram from the BMC's address as a
// response, and a malformed one makes it panic in its own goroutine. This package passes on
// only responses that match the request and, once the session is established, are
// authenticated.
package rmcp

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Conn is the UDP socket for the lifetime of one session. To the library it is both a
// net.Conn and a Dialer that returns itself once.
type Conn struct {
	net.Conn

	mu        sync.Mutex
	handshake handshake
	last      []byte          // the last datagram written
	asked     time.Time       // when it was first written
	latency   time.Duration   // latency of the last response
	answers   int             // number of responses passed on
	once      map[string]bool // datagrams written during Once; nil at other times
	patience  time.Duration   // response timeout during Once
	deaf      bool            // reads fail immediately
	stopped   int             // the caller whose context is done, or 0
	caller    int
	given     bool
}

// Account holds the login credentials. Key is the BMC's K_G key, or nil if it has none.
type Account struct {
	User, Password string
	Key            []byte
}

// Dial resolves address and opens the socket. It sends nothing.
func Dial(ctx context.Context, address string, who Account) (*Conn, error) {
	var d net.Dialer
	udp, err := d.DialContext(ctx, "udp", address)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: udp, handshake: handshake{Account: who}}, nil
}

// Dial returns c the first time and fails afterwards. Otherwise, after c is closed, the
// library would open a new socket for every datagram.
func (c *Conn) Dial(string, string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.given {
		return nil, net.ErrClosed
	}
	c.given = true
	return kept{c}, nil
}

// ErrKept is returned to the library when it closes the socket. After a successful Close,
// the library would discard the socket, and a keepalive that was waiting for its turn would
// panic.
var ErrKept = errors.New("rmcp: closed")

type kept struct{ *Conn }

func (k kept) Close() error {
	_ = k.Conn.Close() // nothing is buffered
	return ErrKept
}

// Told returns what the BMC has reported so far.
func (c *Conn) Told() Told {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.handshake.told
}

// Answers returns the number of responses passed to the library.
func (c *Conn) Answers() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers
}

// Follow interrupts reads when ctx is done, until release is called. Without it, the library
// would hold the socket until its own timeout.
func (c *Conn) Follow(ctx context.Context) (release func()) {
	c.mu.Lock()
	c.caller++
	me := c.caller
	c.mu.Unlock()
	stop := context.AfterFunc(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.caller == me {
			c.stopped = me
			_ = c.Conn.SetReadDeadline(time.Unix(1, 0))
		}
	})
	return func() {
		stop()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.caller++
		c.stopped = 0
	}
}

// Once suppresses retransmissions until release is called, and uses patience as the timeout
// for each of the library's attempts. The library resends unanswered requests, and a BMC
// that fails to detect the duplicate would run the command twice.
func (c *Conn) Once(patience time.Duration) (release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.once, c.patience = map[string]bool{}, patience
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.once = nil
	}
}

// Deafen makes all further reads fail immediately. Writes are still sent.
func (c *Conn) Deafen() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deaf = true
	_ = c.Conn.SetReadDeadline(time.Unix(1, 0))
}

var errDeaf = errors.New("rmcp: not waiting for a response")

func (c *Conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	if c.once[string(p)] {
		c.mu.Unlock()
		return len(p), nil
	}
	if c.once != nil {
		c.once[string(p)] = true
	}
	if !bytes.Equal(p, c.last) {
		c.last, c.asked = bytes.Clone(p), time.Now()
	}
	c.handshake.sent(p)
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *Conn) Read(p []byte) (int, error) {
	for {
		c.mu.Lock()
		deaf := c.deaf || c.handshake.listening
		c.mu.Unlock()
		if deaf {
			return 0, errDeaf
		}
		n, err := c.Conn.Read(p)
		if err != nil {
			if c.isDeaf() && errors.Is(err, os.ErrDeadlineExceeded) {
				err = errDeaf
			}
			return 0, err
		}
		n = repairCapabilities(p, n)
		c.mu.Lock()
		ok := c.handshake.received(p[:n])
		if ok {
			c.latency = time.Since(c.asked)
			c.answers++
		}
		c.mu.Unlock()
		if ok {
			return n, nil
		}
	}
}

func (c *Conn) isDeaf() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.deaf
}

// patient is the minimum timeout as a multiple of the last latency. A slow BMC answers
// duplicate requests one after the other.
const patient = 4

// SetReadDeadline sets the deadline, unless reads are already interrupted. A slow BMC gets
// extra time, because retransmitting too soon would restart the login.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.handshake.listening:
		return nil
	case c.deaf || c.stopped != 0:
		t = time.Unix(1, 0)
	case c.once != nil:
		t = time.Now().Add(max(c.patience, patient*c.latency))
	default:
		if least := time.Now().Add(patient * c.latency); t.Before(least) {
			t = least
		}
	}
	return c.Conn.SetReadDeadline(t)
}
