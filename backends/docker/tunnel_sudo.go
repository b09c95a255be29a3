package docker

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh"
)

// dial connects to the socket, through sudo if that is allowed and the user may not open it.
func (r *sshRoute) dial(ctx context.Context) (net.Conn, error) {
	if r.denied.Load() {
		return r.dialAsRoot(ctx, io.Discard)
	}

	probe, err := r.dialAsUser(ctx)
	if !r.maySudo || r.direct.Load() || r.shared.Load() {
		return probe, err
	}
	if why, ok := errors.AsType[*reason](err); err != nil && !(ok && why.noSocket) {
		return nil, err
	}
	if err == nil && answersPing(ctx, probe) { // a tunnel accepts connections either way
		r.direct.Store(true)
		return r.dialAsUser(ctx)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	var said tail
	if probe, err = r.dialAsRoot(ctx, &said); err != nil {
		return nil, err
	}
	if !answersPing(ctx, probe) {
		why := cmp.Or(strings.TrimSpace(sanitize.Line(said.String())), "no answer")
		return nil, &reason{why: "ssh: the engine's socket on " + r.tunnel.host + " cannot be opened, even with sudo: " + why,
			hint: "check that the engine is running, and that sudo -n docker works there"}
	}
	r.denied.Store(true)
	return r.dialAsRoot(ctx, io.Discard)
}

// answersPing reports whether anything answers on a connection, and closes it.
func answersPing(ctx context.Context, c net.Conn) bool {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	_, _ = io.WriteString(c, "GET /_ping HTTP/1.1\r\nHost: docker\r\n\r\n") // the read fails too
	_, err := c.Read(make([]byte, 1<<10))
	return err == nil
}

// dialAsRoot connects to "docker system dial-stdio" on the host.
func (r *sshRoute) dialAsRoot(ctx context.Context, stderr io.Writer) (net.Conn, error) {
	command := "sudo -n docker -H 'unix://" + strings.ReplaceAll(r.address, "'", `'\''`) + "' system dial-stdio"
	if r.host != nil {
		if c, err := r.host.DialCommand(ctx, command, stderr); !errors.Is(err, ssh.ErrUnshared) {
			return c, r.explain(err)
		}
	}
	return r.tunnel.dialCommand(command, stderr)
}

// dialCommand takes a login for each connection.
func (t *tunnel) dialCommand(command string, stderr io.Writer) (net.Conn, error) {
	near, far, err := socketPair()
	if err != nil {
		return nil, &reason{why: "cannot create a socket for ssh: " + sanitize.Line(err.Error())}
	}

	args := slices.Concat([]string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=8", "-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=2"},
		t.args[:len(t.args)-1], []string{command})

	running, stop := context.WithCancel(context.Background())
	cmd := proc.Command(running, cmp.Or(os.Getenv("RINGSIDE_SSH"), "ssh"), args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = far, far, stderr, time.Second
	proc.OwnSession(cmd)
	safe.Go("ssh to an engine", func() {
		defer far.Close()
		_ = cmd.Run() // the connection ends with it
	})
	return processConn{near, stop}, nil
}

// processConn is a connection to a process, which ends when it is closed.
type processConn struct {
	*net.UnixConn
	stop func()
}

func (c processConn) Close() error {
	defer c.stop()
	return c.UnixConn.Close()
}

// socketPair returns the two ends of a connection. Unlike a pipe, it has deadlines and can be half closed.
func socketPair() (*net.UnixConn, *os.File, error) {
	dir, err := ssh.SocketDir()
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)

	address := &net.UnixAddr{Net: "unix", Name: filepath.Join(dir, "s")}
	listener, err := net.ListenUnix("unix", address)
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()

	far, err := net.DialUnix("unix", nil, address)
	if err != nil {
		return nil, nil, err
	}
	defer far.Close()

	near, err := listener.AcceptUnix()
	if err != nil {
		return nil, nil, err
	}
	file, err := far.File()
	if err != nil {
		near.Close()
	}
	return near, file, err
}
