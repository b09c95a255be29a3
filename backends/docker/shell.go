package docker

import (
	"context"
	"io"
	"time"

	"github.com/moby/moby/client"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
)

// shells are tried in order if no command is given.
var shells = []string{"/bin/bash", "/usr/bin/bash", "/bin/ash", "/bin/sh", "/usr/bin/sh"}

// Shell runs an interactive command on a TTY in a container and returns its exit code. If
// ctx is done first, Shell closes the connection, but the engine cannot stop the command.
// If Stdin has a Cancel() bool method, as in cancelreader, Shell calls it at the end so
// that no keystroke is lost.
func (e *Engine) Shell(ctx context.Context, id string, o ShellOptions) (exitCode int, err error) {
	cl, err := e.open()
	if err != nil {
		return 0, err
	}
	if err := e.checkID(id); err != nil {
		return 0, err
	}
	op := "open a shell in " + id
	cmd := o.Command
	if len(cmd) == 0 {
		sh, err := findShell(ctx, cl, id)
		if err != nil {
			return 0, e.fail(op, err)
		}
		cmd = []string{sh}
	}
	term := o.Term
	if term == "" {
		term = "xterm-256color"
	}
	exec, at, err := e.startExec(ctx, cl, id, client.ExecCreateOptions{
		TTY: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		Env: []string{"TERM=" + term}, Cmd: cmd,
	})
	if err != nil {
		return 0, e.fail(op, err)
	}
	defer at.Close()
	stop := context.AfterFunc(ctx, at.Close)
	defer stop()

	session, cancel := context.WithCancel(ctx)
	defer cancel()
	safe.Go("shell size", func() { followSize(session, cl, exec, o) })
	typed := make(chan struct{})
	safe.Go("shell input", func() {
		defer close(typed)
		_, _ = io.Copy(at.Conn, o.Stdin)
		_ = at.CloseWrite()
	})
	_, err = io.Copy(o.Stdout, at.Reader)
	cancel()
	at.Close()
	if c, ok := o.Stdin.(interface{ Cancel() bool }); ok && c.Cancel() {
		<-typed
	}
	if ctx.Err() != nil {
		return 0, e.fail(op, ctx.Err())
	}
	if err != nil {
		return 0, e.fail("shell in "+id, err)
	}
	return e.execResult(ctx, cl, exec, op)
}

// execResult waits for the exit code, which may arrive slightly after the stream ends.
func (e *Engine) execResult(ctx context.Context, cl client.APIClient, exec, op string) (int, error) {
	for {
		r, err := cl.ExecInspect(ctx, exec, client.ExecInspectOptions{})
		if err != nil {
			return 0, e.fail(op, err)
		}
		if !r.Running {
			return r.ExitCode, nil
		}
		if err := retry.Sleep(ctx, 20*time.Millisecond); err != nil {
			return 0, e.fail(op, err)
		}
	}
}

// followSize sends the terminal size initially and after every change. It retries the first
// resize until the command has started.
func followSize(ctx context.Context, cl client.APIClient, exec string, o ShellOptions) {
	if o.Size == nil {
		return
	}
	set := func() error {
		w, h := o.Size()
		_, err := cl.ExecResize(ctx, exec, client.ExecResizeOptions{Width: uint(w), Height: uint(h)})
		return err
	}
	for range 100 {
		if set() == nil || retry.Sleep(ctx, 20*time.Millisecond) != nil {
			break
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case _, ok := <-o.Resized:
			if !ok {
				return
			}
			_ = set() // the command may have just exited
		}
	}
}

func findShell(ctx context.Context, cl client.APIClient, id string) (string, error) {
	for _, sh := range shells {
		_, err := cl.ContainerStatPath(ctx, id, client.ContainerStatPathOptions{Path: sh})
		if err == nil {
			return sh, nil
		}
		if !IsNotFound(err) {
			return "", err
		}
	}
	// If the container was removed, the engine also returns "not found" for every path.
	if _, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{}); err != nil {
		return "", err
	}
	return "", &reason{why: "it has no shell (tried bash, ash and sh)", hint: "specify a command that exists in its image"}
}
