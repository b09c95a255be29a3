package simulation

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// current is the world that owns the network. There is one at a time.
var current atomic.Pointer[world]

// sockets implements network.Sockets. Nothing reaches the real network.
type sockets struct{}

func (sockets) Listen(_, address string) (net.Listener, error) {
	return current.Load().net.listen(address)
}

func (sockets) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	w := current.Load()
	p := w.caller()
	server, to, errno := w.route(p, address)
	if errno != 0 {
		return nil, dialError(address, errno)
	}
	c, err := w.net.dial(to)
	if err != nil {
		return nil, err
	}
	if p != nil {
		p.connect(c, server)
	}
	return c, nil
}

func dialError(address string, errno syscall.Errno) error {
	return &net.OpError{Op: "dial", Net: "tcp", Addr: addr(address), Err: os.NewSyscallError("connect", errno)}
}

func addr(address string) net.Addr {
	if at, err := netip.ParseAddrPort(address); err == nil {
		return net.TCPAddrFromAddrPort(at)
	}
	return &net.UnixAddr{Net: "unix", Name: address}
}

// memory is a network whose connections block in a way that lets the clock of synctest advance.
type memory struct {
	listeners sync.Map
	ports     atomic.Int32 // handed out so far
}

type listener struct {
	net     *memory
	address string
	queue   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (m *memory) listen(address string) (net.Listener, error) {
	if host, ok := strings.CutSuffix(address, ":0"); ok {
		address = fmt.Sprint(host, ":", 2221+m.ports.Add(1)) // the first is sshServer
	}
	l := &listener{net: m, address: address, queue: make(chan net.Conn), closed: make(chan struct{})}
	if _, taken := m.listeners.LoadOrStore(address, l); taken {
		return nil, syscall.EADDRINUSE
	}
	return l, nil
}

func (m *memory) dial(address string) (*conn, error) {
	if found, ok := m.listeners.Load(address); ok {
		l, up, down := found.(*listener), newStream(), newStream()
		select {
		case l.queue <- &conn{in: up, out: down, address: address}:
			return &conn{in: down, out: up, address: address}, nil
		case <-l.closed:
		}
	}
	return nil, dialError(address, syscall.ECONNREFUSED)
}

func (l *listener) Addr() net.Addr { return addr(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		l.net.listeners.Delete(l.address)
		close(l.closed)
	})
	return nil
}

// lag is how long a request to a slow server takes.
const lag = 1100 * time.Millisecond

// stream is one direction of a connection.
type stream struct {
	mu       sync.Mutex
	data     []byte
	ended    bool // the writer has closed it
	closed   bool // the reader has
	mute     bool // what is written is lost
	late     bool // what has been written arrives after a lag
	deadline time.Time
	changed  chan struct{}
}

func newStream() *stream { return &stream{changed: make(chan struct{}, 1)} }

func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *stream) silence() { s.change(func() { s.mute = true }) }

type conn struct {
	in, out *stream
	address string
	server  string                           // its name, on the side of a process
	tap     func(data []byte) (after func()) // sees what a process writes, before it is sent
}

func (c *conn) Read(p []byte) (n int, err error) {
	for s := c.in; ; {
		s.mu.Lock()
		deadline := s.deadline
		if s.late && len(s.data) > 0 {
			s.late = false
			s.mu.Unlock()
			time.Sleep(lag)
			continue
		}
		switch {
		case s.closed:
			err = net.ErrClosed
		case !deadline.IsZero() && !time.Now().Before(deadline):
			err = os.ErrDeadlineExceeded
		case len(s.data) > 0:
			n = copy(p, s.data)
			s.data = s.data[n:]
		case s.ended && !s.mute:
			err = io.EOF
		}
		s.mu.Unlock()
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		var late <-chan time.Time
		if !deadline.IsZero() {
			late = time.After(time.Until(deadline))
		}
		select {
		case <-s.changed:
		case <-late:
		}
	}
}

func (c *conn) Write(p []byte) (n int, err error) {
	if c.tap != nil {
		if after := c.tap(p); after != nil {
			defer after()
		}
	}
	s := c.out
	s.change(func() {
		if s.ended || s.closed {
			err = syscall.EPIPE
		} else if n = len(p); !s.mute {
			s.data = append(s.data, p...)
		}
	})
	return n, err
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.closed = true })
	c.out.change(func() { c.out.ended, c.out.mute = true, false })
	return nil
}

func (c *conn) LocalAddr() net.Addr              { return addr("127.0.0.1:1") }
func (c *conn) RemoteAddr() net.Addr             { return addr(c.address) }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil } // a write never waits for the reader

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.deadline = t })
	return nil
}
