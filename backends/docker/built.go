package docker

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/moby/client"

	"ringside/backends/base/evidence"
	"ringside/backends/base/proc"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// Built is the repository of the images that are built for sandboxes. Its host keeps an
// engine from looking for them on Docker Hub.
const Built = "localhost/ringside-sandbox"

// Build is a command line for docker build.
type Build struct {
	Context    string
	Flags      []string
	Env        []string // secrets that the flags refer to
	Dockerfile string   // its text, if the flags name no file

	SecretFiles, EnvFiles []string `json:"-"` // those of its Compose project
}

// BuildImage runs docker build on the engine. The build ends if this process dies.
func (e *Engine) BuildImage(ctx context.Context, b Build, tag string) error {
	op := "build " + sanitize.Line(b.Context)
	dir, err := os.MkdirTemp("", "ringside-tls-")
	if err != nil {
		return e.fail(op, err)
	}
	defer os.RemoveAll(dir)
	lending, stop := context.WithCancel(ctx)
	defer stop()
	env, err := e.Environ(lending, dir)
	if err != nil {
		return e.fail(op, err)
	}
	args := slices.Concat([]string{"build", "--force-rm", "--tag=" + tag}, b.Flags)
	cmd := proc.Command(ctx, "docker", append(args, "--", b.Context)...)
	var last evidence.Tail
	out := &secrets.Writer{To: &last}
	// A builder chosen by variable may be on another engine.
	cmd.Env = slices.Concat(os.Environ(), b.Env, fleet.DockerEnv(env), []string{"BUILDX_BUILDER=", "BUILDKIT_PROGRESS=plain"})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(b.Dockerfile), out, out
	proc.Leash(cmd)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer e.stock.changed()
	if err = proc.Run(cmd); err == nil || ctx.Err() != nil {
		return e.fail(op, ctx.Err())
	}
	_ = out.Flush() // a Tail never fails

	const quotedLines = 6
	output := evidence.Output{Source: "docker build", Lines: last.Lines(), IsBuild: true}
	telling := output.Last()
	for _, line := range telling[max(0, len(telling)-quotedLines):] {
		output.Quoted += fmt.Sprintf("%.300s | ", redact.Text(sanitize.Line(line)))
	}
	evidence.Keep(ctx, output)
	return e.fail(op, &reason{why: output.Quoted + err.Error()})
}

// Untag removes a name of an image, and the image if that was its last name. The engine
// refuses if a container uses the image.
func (e *Engine) Untag(ctx context.Context, tag string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if _, err = imageName(tag); err == nil {
		defer e.stock.changed()
		_, err = cl.ImageRemove(ctx, tag, client.ImageRemoveOptions{PruneChildren: true})
	}
	return e.fail("remove image "+sanitize.Line(tag), err)
}
