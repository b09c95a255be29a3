package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// WithSSH lets the ssh:// engines share the connections of a pool. Call it before their first use.
func (s *Set) WithSSH(pool *ssh.Pool) *Set {
	for _, e := range s.engines {
		e.pool = pool
	}
	return s
}

// sshRoute reaches a socket on an engine's host: over the shared connection or, where there is
// none, through a tunnel.
type sshRoute struct {
	host             *ssh.Host // nil if nothing is shared
	network, address string
	tunnel           *tunnel
	shared           atomic.Bool // the shared connection has reached the socket

	maySudo bool
	direct  atomic.Bool // the engine has answered without sudo
	denied  atomic.Bool // it has answered only through sudo
}

func newSSHRoute(u *url.URL, spec fleet.Engine, pool *ssh.Pool) (*sshRoute, error) {
	t, err := newTunnel(u, spec.Socket)
	if err != nil {
		return nil, err
	}

	port, _ := strconv.Atoi(u.Port())
	login := fleet.SSH{Address: u.Hostname(), User: u.User.Username(), Port: port}
	if spec.Login != nil {
		login = *spec.Login.SSH
		t.args = append(login.Options(), t.args...)
	}

	r := &sshRoute{network: "unix", address: t.args[len(t.args)-1], tunnel: t, maySudo: spec.Sudo}
	if pool != nil && !ssh.HasOwnProgram() {
		r.host = pool.Reach(login)
	}
	return r, nil
}

// to returns a route to a TCP address, as seen from the same host.
func (r *sshRoute) to(address string) *sshRoute {
	return &sshRoute{host: r.host, network: "tcp", address: address, tunnel: r.tunnel.to(address)}
}

// forBulk returns the same route over the host's connection for large transfers.
func (r *sshRoute) forBulk() *sshRoute {
	return &sshRoute{host: r.host.ForBulk(), network: r.network, address: r.address, tunnel: r.tunnel, maySudo: r.maySudo}
}

func (r *sshRoute) dialAsUser(ctx context.Context) (net.Conn, error) {
	if r.host == nil {
		return r.tunnel.dial(ctx)
	}

	c, err := r.host.Dial(ctx, r.network, r.address)
	switch {
	case errors.Is(err, ssh.ErrUnshared):
		return r.tunnel.dial(ctx)
	case err != nil:
		return nil, r.explain(err)
	}
	r.shared.Store(true)
	return c, nil
}

// explain turns the error of a host into that of its engine.
func (r *sshRoute) explain(err error) error {
	failure, ok := errors.AsType[*fleet.Error](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, ssh.ErrNoSocket) && r.network == "unix":
		return socketClosed(r.tunnel.host)
	}

	return &reason{why: "ssh to " + r.tunnel.host + ": " + failure.Why, hint: failure.Hint, way: ssh.WayOf(err), barred: errors.Is(err, ssh.ErrNoForwarding),
		lasting: slices.Contains([]fleet.Trouble{ssh.Denied, ssh.UnknownKey, ssh.ChangedKey, ssh.Misconfigured}, failure.Trouble)}
}

func socketClosed(host string) *reason {
	return &reason{why: "ssh: the engine's socket on " + host + " cannot be opened", noSocket: true,
		hint: "check that the engine is running, that the user can open its socket, and that sshd allows stream forwarding"}
}

// routeOverSSH returns the engine's route, or nil if it is not open or has another kind of address.
func (e *Engine) routeOverSSH() *sshRoute {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.link == nil {
		return nil
	}
	return e.link.ssh
}

// sshTrouble returns the fault of the way that explains a broken or silent connection, or nil.
func (e *Engine) sshTrouble(err error) *reason {
	r := e.routeOverSSH()
	if r == nil || !broken(err) && !timedOut(err) {
		return nil
	}

	if r.host != nil {
		if why, ok := errors.AsType[*reason](r.explain(r.host.ExplainSilence())); ok {
			return why
		}
	}
	if broken(err) {
		return r.tunnel.trouble()
	}
	return nil
}

// lendSocket serves the engine on a private socket until ctx ends, so that child processes need no
// logins of their own. It returns "" if the engine has no shared connection.
func (e *Engine) lendSocket(ctx context.Context) (path string) {
	_, _ = e.open() // the child reports what is wrong
	r := e.routeOverSSH()
	if r == nil || r.host == nil || runtime.GOOS == "windows" {
		return ""
	}

	dir, err := ssh.SocketDir()
	if err != nil {
		return ""
	}
	path = filepath.Join(dir, "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		os.RemoveAll(dir)
		return ""
	}
	context.AfterFunc(ctx, func() {
		listener.Close()
		os.RemoveAll(dir)
	})

	bulk := r.forBulk()
	safe.Go("lend "+e.Name(), func() {
		for child, err := listener.Accept(); err == nil; child, err = listener.Accept() {
			safe.Go("lend "+e.Name(), func() { bulk.serve(ctx, child) })
		}
	})
	return path
}

func (r *sshRoute) serve(ctx context.Context, child net.Conn) {
	defer child.Close()
	engine, err := r.dial(ctx)
	if err != nil {
		_, _ = http.ReadRequest(bufio.NewReader(io.LimitReader(child, bound.Small))) // an answer before the request is dropped
		fmt.Fprintf(child, "HTTP/1.0 502 Bad Gateway\r\n\r\n%v\n", err)
		return
	}
	defer engine.Close()
	defer context.AfterFunc(ctx, func() { engine.Close() })()

	safe.Go("lend a socket", func() {
		_, _ = io.Copy(engine, child) // either side notices a failure
		if half, ok := engine.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
	})
	_, _ = io.Copy(child, engine)
}
