package ssh

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Passage reaches the sockets of an engine's host. Unlike a Host, it does so even without a shared
// connection. It leaves all logins to the program in RINGSIDE_SSH, if there is one.
type Passage struct {
	*Host

	mu      sync.Mutex
	tunnels map[string]*tunnel // by address; nil once it is closed
}

// Passage returns a passage for a login. It does not connect.
func (p *Pool) Passage(to fleet.SSH) *Passage {
	h := p.Reach(to)
	if HasOwnProgram() { // it need not know "ssh -G"
		l := p.newLink(to, defaults(to), nil, 0)
		l.unshared.Store(true)
		h.link.Store(l)
	}
	return h.newPassage()
}

func (h *Host) newPassage() *Passage { return &Passage{Host: h, tunnels: map[string]*tunnel{}} }

// Branch returns a passage to the same host that is closed separately.
func (p *Passage) Branch() *Passage { return p.newPassage() }

// ForBulk is like Branch, over the host's connection for large transfers.
func (p *Passage) ForBulk() *Passage {
	if !p.IsShared() {
		return p.Branch()
	}
	return p.Host.ForBulk().newPassage()
}

// IsShared reports whether the host has a shared connection, as far as is known. If not, Dial
// succeeds whether or not anything listens.
func (p *Passage) IsShared() bool {
	l := p.link.Load()
	return l == nil || !l.unshared.Load()
}

// Dial is like that of a Host.
func (p *Passage) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := p.Host.Dial(ctx, network, address)
	if !errors.Is(err, ErrUnshared) {
		return c, err
	}

	switch l := p.link.Load(); {
	case !l.needsUsersMaster.Load():
		c, err = p.dialTunnel(ctx, l, address)
	case network == "tcp":
		c, err = l.dialProgram(ctx, io.Discard, []string{"-W", address})
	default: // the user's master would keep a forwarded socket open after Ringside has ended
		err = ErrNoForwarding
	}
	return c, p.fail("connect", err)
}

// Close ends the passage's tunnels.
func (p *Passage) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.tunnels {
		t.stop()
	}
	p.tunnels = nil
}

func (p *Passage) dialTunnel(ctx context.Context, l *link, address string) (net.Conn, error) {
	p.mu.Lock()
	t := p.tunnels[address]
	if p.tunnels != nil && (t == nil || t.running.Err() != nil) {
		t = l.startTunnel(address)
		p.tunnels[address] = t
	}
	p.mu.Unlock()
	if t == nil {
		return nil, net.ErrClosed
	}

	select {
	case <-t.ready:
		return (&net.Dialer{}).DialContext(ctx, "unix", t.socket)
	case <-t.running.Done():
		return nil, context.Cause(t.running)
	case <-ctx.Done():
		return nil, dialFailure(ctx.Err())
	}
}

// tunnel is an ssh process that forwards a private socket to one address.
type tunnel struct {
	socket  string
	ready   chan struct{}   // closed once the socket listens
	running context.Context // ends, with the cause, once the process has
	kill    func()
}

func (l *link) startTunnel(address string) *tunnel {
	wanted, kill := context.WithCancel(l.pool.ctx)
	running, ended := context.WithCancelCause(context.Background())
	t := &tunnel{ready: make(chan struct{}), running: running, kill: kill}

	l.pool.tunnels.Store(t, nil)
	safe.Go("ssh tunnel", func() {
		defer l.pool.tunnels.Delete(t)
		defer kill()
		ended(t.run(wanted, l, address))
	})
	return t
}

func (t *tunnel) run(ctx context.Context, l *link, address string) (err error) {
	done, err := l.beginUnsharedLogin(ctx)
	if err != nil {
		return err
	}
	defer func() { done(err) }()

	dir, err := SocketDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	t.socket = filepath.Join(dir, "s")

	safe.Go("ssh tunnel", func() {
		for retry.Sleep(ctx, 10*time.Millisecond) == nil {
			if c, err := (&net.Dialer{}).DialContext(ctx, "unix", t.socket); err == nil {
				c.Close()
				done(nil)
				close(t.ready)
				return
			}
		}
	})

	// A master would outlast Ringside, and so would the socket, which may give root access.
	return l.runLeashed(l.command(ctx, []string{"-N", "-o", "ControlMaster=no", "-o", "ControlPath=none",
		"-o", "ClearAllForwardings=no", "-o", "ExitOnForwardFailure=yes", "-L", t.socket + ":" + address}), io.Discard)
}

func (t *tunnel) stop() {
	t.kill()
	<-t.running.Done()
}

// runLeashed runs an ssh that must end with Ringside, and returns why it has ended.
func (l *link) runLeashed(cmd *exec.Cmd, stderr io.Writer) error {
	runtime.LockOSThread() // see proc.Leash
	defer runtime.UnlockOSThread()

	said := bound.NewOutput(16 << 10)
	cmd.Stderr = io.MultiWriter(said, stderr)
	proc.Leash(cmd)
	if err := cmd.Run(); cmd.ProcessState == nil {
		return cannotStart(err)
	}
	return l.explainProgram(said.String())
}

// dialProgram connects to the input and output of an ssh of its own, which ends with the connection.
func (l *link) dialProgram(ctx context.Context, stderr io.Writer, options []string, remote ...string) (net.Conn, error) {
	done, err := l.beginUnsharedLogin(ctx)
	if err != nil {
		return nil, err
	}

	reader, incoming := net.Pipe()
	writer, outgoing := net.Pipe()
	open, closed := context.WithCancel(l.pool.ctx)
	cmd := l.command(open, append(options, "-o", "ControlMaster=no"), remote...)
	cmd.WaitDelay = pipeLimit
	plugIn(cmd, &programEnd{outgoing, incoming, sync.OnceFunc(func() { done(nil) })})

	safe.Go("ssh stream", func() {
		defer incoming.Close()
		defer outgoing.Close()
		done(l.runLeashed(cmd, stderr))
	})
	return &forwarded{Conn: reader, writer: writer, closed: closed}, nil
}

// programEnd is ssh's end of a connection. Any output shows that its login has worked.
type programEnd struct {
	io.Reader
	output   io.Writer
	loggedIn func()
}

func (e *programEnd) Write(p []byte) (int, error) {
	e.loggedIn()
	return e.output.Write(p)
}
