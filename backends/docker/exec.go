package docker

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
)

// Exec runs a command in a container, without a terminal or input, and returns its exit code. It
// calls line for each line of output, with the container's own secrets masked. If ctx is done
// first, the command goes on: the engine cannot stop it.
func (e *Engine) Exec(ctx context.Context, id string, argv []string, line func(LogLine)) (exitCode int, err error) {
	return e.Pipe(ctx, id, argv, Streams{Line: line})
}

// Streams are the input and output of a command.
type Streams struct {
	In   io.Reader // nil for none
	Out  io.Writer // gets standard output unchanged; if nil, Line gets it
	Line func(LogLine)
}

// Pipe is like Exec, with input and exact output.
func (e *Engine) Pipe(ctx context.Context, id string, argv []string, s Streams) (exitCode int, err error) {
	cl, err := e.open()
	if err != nil {
		return 0, err
	}
	if err := e.checkID(id); err != nil {
		return 0, err
	}
	op := "run a command in " + id
	ctx, t := e.beginTransfer(ctx, cl, op)
	defer t.end(nil)

	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil {
		return 0, e.fail(op, cause(ctx, err))
	}
	exec, at, err := e.startExec(ctx, cl, id, client.ExecCreateOptions{AttachStdin: s.In != nil, AttachStdout: true, AttachStderr: true, Cmd: argv})
	if err != nil {
		return 0, e.fail(op, cause(ctx, err))
	}
	defer at.Close()
	defer context.AfterFunc(ctx, at.Close)()

	hasDropped := func() bool { return false }
	if r := e.routeOverSSH(); r != nil && (s.In != nil || s.Out != nil) {
		hasDropped = r.host.WatchForDrop()
	}
	safe.Go("input of "+id, func() {
		if s.In != nil {
			_, _ = io.Copy(at.Conn, t.input(s.In)) // the command need not read all of it
		}
		_ = at.CloseWrite()
	})

	hide := sync.OnceValue(func() func(string) string { return e.readMask(ctx, in.Container) }) // many commands print no line
	err = splitFrames(t.watch(at.Reader), false, s.Out, func(l LogLine) { l.Text = hide()(l.Text); s.Line(l) })
	if s.In != nil && errors.Is(err, syscall.ECONNRESET) && hasExited(ctx, cl, exec) { // it has left some input unread
		err = nil
	}
	if err == nil && hasDropped() {
		err = io.ErrUnexpectedEOF
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return 0, t.fail(ctx, err)
	}
	return e.execResult(ctx, cl, exec, op)
}

func hasExited(ctx context.Context, cl client.APIClient, exec string) bool {
	r, err := cl.ExecInspect(ctx, exec, client.ExecInspectOptions{})
	return err == nil && !r.Running
}
