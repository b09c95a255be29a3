package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"syscall"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/safe"
)

// ErrNoSocket means that the login works, but the server did not connect to the socket.
var ErrNoSocket = errors.New("the socket cannot be opened")

// ErrNoForwarding is an ErrNoSocket that says nothing about the socket.
var ErrNoForwarding = fmt.Errorf("%w: forwarding is not allowed", ErrNoSocket)

const forwardingHint = `set "AllowTcpForwarding local" in its sshd_config; DisableForwarding, PermitOpen and a key's "restrict" can forbid it too`

// Dial opens a connection from the host to a socket. network is "tcp" or "unix".
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	l, err := h.currentLink(ctx)
	if err != nil {
		return nil, h.fail("connect", err)
	}

	c, err := l.forward(ctx, network, address)
	rejected, _ := errors.AsType[*gossh.OpenChannelError](err)
	switch {
	case errors.Is(err, ErrUnshared):
		err = &reason{Trouble: Misconfigured, Why: "cannot reach its sockets, because ssh cannot share a connection to it", Hint: "that needs OpenSSH 7.4 or later on Linux or macOS, a login without a prompt, and no RINGSIDE_SSH", Err: err}
	case rejected != nil && rejected.Reason == gossh.UnknownChannelType:
		err = &reason{Trouble: Misconfigured, Why: "its SSH server cannot forward to " + address, Hint: "dropbear forwards only TCP: make the proxy listen on 127.0.0.1 too, and use that address", Err: ErrNoSocket}
	case rejected != nil && rejected.Reason == gossh.Prohibited:
		err = &reason{Trouble: Failed, Why: "cannot connect to " + address + " there: sshd does not allow forwarding", Hint: forwardingHint, Err: ErrNoForwarding}
	case rejected != nil:
		hint := "check that it is listening"
		if network == "unix" { // sshd gives one answer for all of these
			hint += ", that your user can access it, and that neither AllowTcpForwarding nor AllowStreamLocalForwarding is off in sshd_config"
		}
		err = &reason{Trouble: Failed, Why: "cannot connect to " + address + " there: " + rejected.Message, Hint: hint, Err: ErrNoSocket}
	}
	return c, h.fail("connect", err)
}

func (l *link) forward(ctx context.Context, network, address string) (net.Conn, error) {
	kind, payload, err := forwardRequest(network, address)
	if err != nil {
		return nil, err
	}
	ch, err := l.open(ctx, kind, payload)
	if err != nil {
		return nil, err
	}
	return ch.asConn(io.Discard, func() {}), nil
}

// forwardRequest follows RFC 4254, section 7.2, and OpenSSH's PROTOCOL for Unix sockets.
func forwardRequest(network, address string) (kind string, payload []byte, err error) {
	if network == "unix" {
		return "direct-streamlocal@openssh.com", gossh.Marshal(struct {
			Path, Reserved string
			AlsoReserved   uint32
		}{Path: address}), nil
	}

	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return "", nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	return "direct-tcpip", gossh.Marshal(struct {
		Host     string
		Port     uint32
		From     string
		FromPort uint32
	}{host, uint32(port), "127.0.0.1", 65535}), err
}

// DialCommand connects to the input and output of a command for the login shell. sshd limits the
// sessions of a connection, so many of these at a time take a further login.
func (h *Host) DialCommand(ctx context.Context, command string, stderr io.Writer) (net.Conn, error) {
	l, err := h.currentLink(ctx)
	if err != nil {
		return nil, h.fail("connect", err)
	}

	if err := l.ensure(ctx); errors.Is(err, ErrUnshared) {
		c, err := l.dialProgram(ctx, stderr, nil, command)
		return c, h.fail("connect", err)
	} else if err != nil {
		return nil, h.fail("connect", err)
	}

	l = l.takeStream()
	select {
	case l.sessions <- struct{}{}:
	case <-ctx.Done():
		<-l.streams
		return nil, h.fail("connect", ctx.Err())
	}
	free := func() {
		<-l.sessions
		<-l.streams
	}

	ch, err := l.openSession(ctx)
	if err != nil {
		free()
		return nil, h.fail("connect", err)
	}
	ch.conn.streams.Add(1)
	c := ch.asConn(stderr, func() {
		ch.conn.streams.Add(-1)
		free()
	})
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := ch.exec(command); err != nil {
		c.Close()
		return nil, h.fail("connect", lost(err))
	}
	return c, nil
}

// takeStream takes a slot of the first link that has one.
func (l *link) takeStream() *link {
	for ; ; l = l.spare() {
		select {
		case l.streams <- struct{}{}:
			return l
		default:
		}
	}
}

// asConn takes the channel over. It calls ended once the server has closed it.
func (ch *channel) asConn(stderr io.Writer, ended func()) net.Conn {
	reader, incoming := net.Pipe()
	writer, outgoing := net.Pipe()
	open, closed := context.WithCancel(ch.conn.link.pool.ctx)
	ch.conn.forwards.Add(1)

	safe.Go("ssh requests", func() {
		defer ended()
		gossh.DiscardRequests(ch.requests)
	})
	safe.Go("ssh receive", func() {
		defer incoming.Close()
		ch.receive(incoming, stderr)
	})
	safe.Go("ssh send", func() {
		_, _ = io.Copy(ch, outgoing) // the next write reports a failure
		outgoing.Close()
		_ = ch.CloseWrite()

		<-open.Done()
		ch.Close()
	})
	context.AfterFunc(open, func() {
		incoming.Close()
		outgoing.Close()
		ch.conn.forwards.Add(-1)
		ch.conn.release()
	})
	return &forwarded{Conn: reader, writer: writer, closed: closed}
}

// receive copies a channel's output to its end.
func (ch *channel) receive(stdout, stderr io.Writer) {
	drain := func(to io.Writer, from io.Reader) {
		_, _ = io.Copy(to, from)
		_, _ = io.Copy(io.Discard, from) // a full window would keep the server from closing it
	}

	var wg safe.Group
	wg.Go("ssh stderr", func() { drain(stderr, ch.Stderr()) })
	drain(stdout, ch)
	wg.Wait()
}

// forwarded gives a channel the deadlines that it lacks. It has a pipe for each direction, so
// that it can be half closed.
type forwarded struct {
	net.Conn // for reading
	writer   net.Conn
	closed   func()
}

func (f *forwarded) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = net.ErrClosed
	}
	return n, err
}

func (f *forwarded) Write(p []byte) (int, error) {
	n, err := f.writer.Write(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = syscall.EPIPE
	}
	return n, err
}

func (f *forwarded) CloseWrite() error                  { return f.writer.Close() }
func (f *forwarded) RemoteAddr() net.Addr               { return &net.TCPAddr{} }
func (f *forwarded) SetWriteDeadline(t time.Time) error { return f.writer.SetWriteDeadline(t) }

func (f *forwarded) SetDeadline(t time.Time) error {
	return errors.Join(f.SetReadDeadline(t), f.SetWriteDeadline(t))
}

func (f *forwarded) Close() error {
	defer f.closed()
	return errors.Join(f.Conn.Close(), f.writer.Close())
}
