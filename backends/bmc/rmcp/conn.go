// Package rmcp is the network side of one RMCP+ session (IPMI v2.0 section 13),
// put under the IPMI client library. The library takes any datagram from the
// BMC's address for an answer, checked or not, and a malformed one makes it panic
// in a goroutine of its own. Here nothing passes to it but answers that fit what
// was asked and, once the session stands, carry its authentication code.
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

// Conn is the UDP socket of one session, from the first datagram to the last. It
// is a net.Conn for the library, and a Dialer that gives itself away once.
type Conn struct {
	net.Conn

	mu        sync.Mutex
	handshake handshake
	last      []byte          // what was written last
	asked     time.Time       // when that was written first
	latency   time.Duration   // of the last answer
	answers   int             // that were passed on
	once      map[string]bool // what was written since Once, nil without it
	patience  time.Duration   // for each answer meanwhile
	deaf      bool            // reads fail at once
	stopped   int             // which caller's context has ended, 0 for none
	caller    int
	given     bool
}

// Account is who logs in. Key is the BMC's second key (K_G), nil where it has none.
type Account struct {
	User, Password string
	Key            []byte
}

// Dial opens the socket. The name is resolved within ctx; nothing is sent yet.
func Dial(ctx context.Context, address string, who Account) (*Conn, error) {
	var d net.Dialer
	udp, err := d.DialContext(ctx, "udp", address)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: udp, handshake: handshake{Account: who}}, nil
}

// Dial gives the connection to the library, which would open a new socket for
// every datagram after it was closed.
func (c *Conn) Dial(string, string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.given {
		return nil, net.ErrClosed
	}
	c.given = true
	return c, nil
}

// Told returns what is known of the BMC so far.
func (c *Conn) Told() Told {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.handshake.told
}

// Answers counts what was passed on to the library.
func (c *Conn) Answers() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers
}

// Follow makes reads end as soon as ctx is done, until the returned function is
// called. Without it the library would hold the socket until its own limit.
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

// Once keeps what is written from being written again until the returned
// function is called, and waits so long for the answer in each try of the library:
// it repeats what was not answered, and a BMC that does not notice the repetition
// would act twice.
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

// Deafen makes every read fail at once: what is written from now on is sent, but
// nobody waits for an answer.
func (c *Conn) Deafen() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deaf = true
	_ = c.Conn.SetReadDeadline(time.Unix(1, 0))
}

var errDeaf = errors.New("rmcp: nobody waits for an answer")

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
		deaf := c.deaf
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

// patient is how many times as long as for the last answer the next one is waited for: a
// slow BMC answers what was asked twice one after the other.
const patient = 4

// SetReadDeadline sets the deadline unless reads are to end at once anyway. A BMC that is
// slow gets more time: asked again too soon, it would begin the login anew.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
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
