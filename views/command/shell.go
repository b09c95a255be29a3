package command

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"ringside/actions/custom"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/console"
	"ringside/views/screen"
)

// shell implements console.Shell with the command tree.
type shell struct {
	app  *cli.App
	root func() *cobra.Command // only for looking things up, on the console's own goroutine

	broken string // why the files no longer give app's fleet, or ""
}

func newShell(a *cli.App) shell {
	return shell{app: a, root: sync.OnceValue(func() *cobra.Command {
		root := tree(newApp(cli.Options{Getenv: a.Getenv}))
		root.InitDefaultHelpCmd()
		return root
	})}
}

// needOwnProcess lists the commands that start a console, or never end.
var needOwnProcess = []string{"", "demo", "open", "serve", "install serve"}

func (s shell) Recognise(words []string) (usage console.Usage, ok bool) {
	c, rest, err := s.root().Find(familiar(s.root(), words))
	if err != nil || !c.HasParent() {
		return usage, false
	}

	flags := rest
	if i := slices.Index(rest, "--"); i >= 0 {
		flags = rest[:i]
	}
	has := func(names ...string) bool {
		return slices.ContainsFunc(flags, func(word string) bool { return slices.Contains(names, word) })
	}

	usage = console.Usage{Help: c.Short, Follows: has("--follow", "-f") || c.Name() == "logs", Incomplete: c.HasSubCommands() && c.Use == c.Name()}
	switch path := pathOf(c); {
	case has("--help", "-h", "--dry-run"):
	case c.Name() == "exec":
		usage.Terminal = len(flags) == len(rest) || has("--tty", "-t", "-it", "-ti")
	case path == "containers attach", path == "power console":
		usage.Terminal = !has("--look")
	case path == "do" && len(rest) > 0:
		own, _ := custom.Find(s.app.Fleet, rest[0])
		usage.Terminal = own.Terminal
	}
	return usage, true
}

func (s shell) Run(ctx context.Context, words []string, out io.Writer, width int) (screen.Request, int) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pane := &cli.Pane{Width: width, Stop: stop}
	inner, err := s.app.Within(words, strings.NewReader(""), out, pane)
	if err != nil {
		_, _ = io.WriteString(out, err.Error())
		return screen.Request{}, cli.ExitUsage
	}

	if err = s.execute(ctx, inner); pane.Request.Plan != nil {
		return pane.Request, cli.ExitDone
	}
	return screen.Request{}, inner.Report(err)
}

func (s shell) RunOnTerminal(ctx context.Context, words []string, in io.Reader, out io.Writer) error {
	inner, err := s.app.Within(words, in, out, nil)
	if err != nil {
		return err
	}
	return s.execute(ctx, inner)
}

func (s shell) execute(ctx context.Context, a *cli.App) error {
	root := tree(a)
	walk(root, func(c *cobra.Command) {
		run := c.RunE
		if run == nil {
			return
		}
		c.RunE = func(c *cobra.Command, args []string) error {
			if slices.Contains(needOwnProcess, pathOf(c)) || (pathOf(c) == "sync run" && c.Flags().Changed("watch")) {
				return cli.Usagef("this command needs a terminal of its own; run it in a shell")
			}
			if s.broken != "" && pathOf(c) == "check" {
				_, faults := fleet.Load(ctx, a.Fleet.File) // all of them
				return cli.Usagef("%w", cmp.Or(faults, errors.New(s.broken)))
			}
			return run(c, args)
		}
	})

	err := miscounted(root.ExecuteContextC(ctx))
	if closing := errors.Join(cli.Flush(a.Out), cli.Flush(a.Err), a.Close()); err == nil {
		return closing
	}
	return err
}
