package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"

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

// explain turns the error of a host into that of its engine.
func (r *sshRoute) explain(err error) error {
	failure, ok := errors.AsType[*fleet.Error](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, context.Canceled):
		return context.Canceled
	}

	return &reason{why: "ssh to " + r.host.Spec().Name + ": " + failure.Why, hint: failure.Hint, way: ssh.WayOf(err), barred: errors.Is(err, ssh.ErrNoForwarding),
		lasting: slices.Contains([]fleet.Trouble{ssh.UnknownKey, ssh.ChangedKey, ssh.Misconfigured}, failure.Trouble)}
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

// SSHHost returns the login to the engine's host, or nil if the engine is not reached over SSH.
func (e *Engine) SSHHost() *ssh.Host {
	_, _ = e.open() // any request reports what is wrong
	if r := e.routeOverSSH(); r != nil {
		return r.host.Host
	}
	return nil
}

// sshTrouble returns the fault of the way that explains a broken or silent connection, or nil.
func (e *Engine) sshTrouble(err error) *reason {
	r := e.routeOverSSH()
	if r == nil || !broken(err) && !timedOut(err) {
		return nil
	}

	why, _ := errors.AsType[*reason](r.explain(r.host.ExplainSilence()))
	return why
}

// lendSocket serves the engine on a private socket until ctx ends, so that child processes need no
// logins of their own. It returns "" if the engine has no shared connection.
func (e *Engine) lendSocket(ctx context.Context) (path string) {
	_, _ = e.open() // the child reports what is wrong
	r := e.routeOverSSH()
	if r == nil || !r.host.IsShared() || runtime.GOOS == "windows" {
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

	bulk := &sshRoute{host: r.host.ForBulk(), entrances: r.entrances}
	context.AfterFunc(ctx, bulk.host.Close)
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
