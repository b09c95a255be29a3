package console

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/views/screen"
)

// Shell is the command line, as the console uses it. Words never include the program's name. Only
// the methods with a context may block.
type Shell interface {
	Recognise(words []string) (Usage, bool)
	Complete(ctx context.Context, words []string, begun string) []actions.Choice

	// Run runs a command up to its plan, if it has one, and returns that or the exit code.
	Run(ctx context.Context, words []string, out io.Writer, width int) (screen.Request, int)
	RunOnTerminal(ctx context.Context, words []string, in io.Reader, out io.Writer) error

	// Spell returns the command that makes the same plan, and Program what goes before it in a shell.
	Spell(actions.Order) []string
	Program() string
}

// Usage describes a command line.
type Usage struct {
	Help       string
	Incomplete bool // it names only a group of commands
	Follows    bool // the end of its output matters most
	Terminal   bool // it needs the terminal
}

// typedCommands runs command lines, also those behind a key: logs, and the user's own commands.
type typedCommands struct {
	life     context.Context // cancelled when the console exits
	outputs  []*outputDialog // of the commands that may still run
	logPages []readingPage   // those that may still read

	o        *Options
	display  *display
	overview *overview
	nav      *navigation
	dialogs  *dialogStack
	toasts   *toasts
	lender   *lender
	plans    *planner
}

// run runs a command line, and shows its output or its plan.
func (tc *typedCommands) run(words []string) tea.Cmd {
	shell := tc.o.Shell
	if shell == nil {
		return nil
	}

	usage, _ := shell.Recognise(words)
	life := cmp.Or(tc.life, context.Background())
	if usage.Terminal {
		run := func(in io.Reader, out io.Writer) error {
			ctx, stop := signal.NotifyContext(life, os.Interrupt)
			defer stop()
			err := shell.RunOnTerminal(ctx, words, in, out)
			if isOwn := words[0] == "do"; isOwn && err == nil || errors.As(err, new(*exec.ExitError)) { // the console is about to cover its message
				fmt.Fprint(out, "press enter to return ")
				_, _ = bufio.NewReader(in).ReadString('\n')
			}
			return err
		}
		return tc.lender.lend(tea.Exec(bare{&onTerminal{run: run}}, func(err error) tea.Msg {
			if err == nil || errors.Is(err, context.Canceled) {
				return nil
			}
			return screen.Toast{Bad: true, Text: oneLine(err)}
		}))
	}

	ctx, stop := context.WithCancel(life)
	width := outputWidth(tc.display.w)
	d := newOutputDialog(sanitize.Line(shellquote.Join(maskWords(words)...)), tc.o.Keys, usage, stop)
	d.run = func(out io.Writer) (screen.Request, int) { return shell.Run(ctx, words, out, width) }
	d.subjects = findSubjects(tc.o.Fleet, words)
	d.findSuspect = func() screen.NextStep { return tc.suspectFor(d, words) }
	d.Refresh(tc.overview.snap)

	tc.dialogs.closeOutputs() // one output has led to another
	tc.outputs = append(tc.outputs, d)
	return tc.dialogs.open(d, nil)
}

// stopClosed ends the commands whose output is no longer shown, whichever key closed it.
func (tc *typedCommands) stopClosed() {
	tc.stopClosedLogs()
	tc.outputs = slices.DeleteFunc(tc.outputs, func(d *outputDialog) bool {
		closed := !slices.ContainsFunc(tc.dialogs.list, func(shown dialog) bool { return shown.Overlay == d })
		if closed {
			d.stop()
		}
		return closed
	})
}

// onTerminal is a function as a tea.ExecCommand.
type onTerminal struct {
	run func(io.Reader, io.Writer) error
	in  io.Reader
	out io.Writer
}

func (c *onTerminal) SetStdin(in io.Reader)   { c.in = in }
func (c *onTerminal) SetStdout(out io.Writer) { c.out = out }
func (c *onTerminal) SetStderr(io.Writer)     {}
func (c *onTerminal) Run() error              { return c.run(c.in, c.out) }
