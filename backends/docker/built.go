package docker

import (
	"context"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/moby/client"

	"ringside/backends/base/proc"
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
	var last buildLog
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
	_ = out.Flush() // buildLog never fails
	return e.fail(op, &reason{why: last.lines(6, err.Error()), hint: "for the whole log, run docker compose build"})
}

// buildLog keeps the end of what is written to it.
type buildLog []byte

func (t *buildLog) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-2<<10):]
	return len(p), nil
}

// lines returns the last n lines and one more, as a single line.
func (t buildLog) lines(n int, more string) string {
	all := strings.FieldsFunc(string(t), func(r rune) bool { return r == '\n' })
	return strings.Join(sanitize.All(append(all[max(0, len(all)-n):], more)), " | ")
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
