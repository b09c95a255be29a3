package docker

import (
	"cmp"
	"context"

	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
)

// Exec runs a command in a container, without a terminal or input, and returns its exit code. It
// calls line for each line of output, with the container's own secrets masked. If ctx is done
// first, the command goes on: the engine cannot stop it.
func (e *Engine) Exec(ctx context.Context, id string, argv []string, line func(LogLine)) (exitCode int, err error) {
	cl, err := e.open()
	if err != nil {
		return 0, err
	}
	if err := e.checkID(id); err != nil {
		return 0, err
	}
	op := "run a command in " + id
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	safe.Go("liveness check for "+e.Name(), func() { e.expectLife(ctx, cl, op, cancel) })
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil {
		return 0, e.fail(op, cause(ctx, err))
	}
	exec, at, err := e.startExec(ctx, cl, id, client.ExecCreateOptions{AttachStdout: true, AttachStderr: true, Cmd: argv})
	if err != nil {
		return 0, e.fail(op, cause(ctx, err))
	}
	defer at.Close()
	defer context.AfterFunc(ctx, at.Close)()
	_ = at.CloseWrite()
	hide := secretsOf(in.Container.Config)
	if err := frames(at.Reader, false, func(l LogLine) { l.Text = hide(l.Text); line(l) }); err != nil || ctx.Err() != nil {
		return 0, e.fail(op, cause(ctx, cmp.Or(err, ctx.Err())))
	}
	return e.execResult(ctx, cl, exec, op)
}
