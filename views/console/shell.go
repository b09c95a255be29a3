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
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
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

// runCommand runs a command line, and shows its output or its plan.
func (m *model) runCommand(words []string) tea.Cmd {
	shell := m.o.Shell
	if shell == nil {
		return nil
	}

	usage, _ := shell.Recognise(words)
	life := cmp.Or(m.life, context.Background())
	if usage.Terminal {
		run := func(in io.Reader, out io.Writer) error {
			ctx, stop := signal.NotifyContext(life, os.Interrupt)
			defer stop()
			err := shell.RunOnTerminal(ctx, words, in, out)
			if errors.As(err, new(*exec.ExitError)) { // the console is about to cover its message
				fmt.Fprint(out, "press enter to return ")
				_, _ = bufio.NewReader(in).ReadString('\n')
			}
			return err
		}
		return m.lend(tea.Exec(bare{&onTerminal{run: run}}, func(err error) tea.Msg {
			if err == nil || errors.Is(err, context.Canceled) {
				return nil
			}
			return screen.Toast{Bad: true, Text: oneLine(err)}
		}))
	}

	ctx, stop := context.WithCancel(life)
	width := outputWidth(m.w)
	d := newOutputDialog(sanitize.Line(advice.Quote(maskWords(words))), m.o.Keys, usage, stop)
	d.run = func(out io.Writer) (screen.Request, int) { return shell.Run(ctx, words, out, width) }
	m.outputs = append(m.outputs, d)
	return m.open(d, nil)
}

// stopClosedCommands ends the commands whose output is no longer shown, whichever key closed it.
func (m *model) stopClosedCommands() {
	m.outputs = slices.DeleteFunc(m.outputs, func(d *outputDialog) bool {
		closed := !slices.ContainsFunc(m.dialogs, func(shown dialog) bool { return shown.Overlay == d })
		if closed {
			d.stop()
		}
		return closed
	})
}

// openRequest opens the plan that a typed command has led to. Like a shell, it asks for nothing more.
func (m *model) openRequest(r screen.Request) (cmd tea.Cmd) {
	if a, isNew := r.Plan.(screen.Act); isNew {
		action, _ := m.o.Registry.Get(a.Action)
		if withWait(action, a.Args)["wait"] != a.Args["wait"] { // a shell would not wait either
			a.Args["wait"] = ""
		}
		cmd = m.plan(action, a.Targets, a.Args)
	} else {
		cmd = m.followUp(r.Plan)
	}

	if top := m.top(); top != nil {
		if d, isPlan := top.Overlay.(*planDialog); isPlan {
			d.given = map[string]string{"reason": r.Reason, "override": r.Override}
		}
	}
	return cmd
}

// commandLine returns words as they are typed into a shell, without passwords.
func (m *model) commandLine(words ...string) string {
	if m.o.Shell == nil {
		return ""
	}
	return m.o.Shell.Program() + " " + advice.Quote(maskWords(words))
}

// commandEntry returns the palette's entry for a line that is a command. altered is why the field
// could not keep the line as it was given.
func (m *model) commandEntry(line string, altered error) (e entry, usage Usage, ok bool) {
	words, unreadable := splitCommand(line, m.o.Shell.Program())
	if usage, ok = m.o.Shell.Recognise(words); !ok {
		return e, usage, false
	}
	if err := cmp.Or(altered, unreadable); err != nil {
		return entry{title: m.look.Theme.Glyph.Bad + " " + err.Error()}, Usage{}, true
	}

	e = newEntry("$ "+strings.TrimSpace(line), "command", func(m *model) tea.Cmd { return m.runCommand(words) })
	e.help = usage.Help
	return e, usage, true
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
