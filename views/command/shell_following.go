package command

import (
	"context"
	"fmt"
	"io"
	"time"

	"ringside/views/screen"
)

// followingShell runs each typed command on the files as they are then.
type followingShell struct {
	shell
	all *generations
}

// freshLimit is how long a typed command waits for a reload.
const freshLimit = 10 * time.Second

// acquireLatest also returns what is wrong with the files, or "".
func (s followingShell) acquireLatest(ctx context.Context) (g *generation, broken string) {
	ctx, cancel := context.WithTimeout(ctx, freshLimit)
	defer cancel()
	broken = s.all.Check(ctx).Broken

	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	g = s.all.open[0]
	g.users++
	return g, broken
}

func (s followingShell) Run(ctx context.Context, words []string, out io.Writer, width int) (screen.Request, int) {
	g, broken := s.acquireLatest(ctx)
	defer g.release()

	s.app = g.app
	s.broken = broken
	request, code := s.shell.Run(ctx, words, out, width)
	if request.Plan == nil { // a plan has its own warning
		mentionBroken(out, broken)
	}
	return request, code
}

func (s followingShell) RunOnTerminal(ctx context.Context, words []string, in io.Reader, out io.Writer) error {
	g, broken := s.acquireLatest(ctx)
	defer g.release()

	s.app = g.app
	mentionBroken(out, broken)
	return s.shell.RunOnTerminal(ctx, words, in, out)
}

func mentionBroken(out io.Writer, broken string) {
	if broken != "" {
		fmt.Fprintln(out, "ringside: the console uses its last good configuration:", broken)
	}
}
