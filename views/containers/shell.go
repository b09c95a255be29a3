package containers

import (
	"context"
	"fmt"
	"io"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/terminal"
)

// shellLimit is the time after which a forgotten shell is closed.
const shellLimit = 24 * time.Hour

// shellWanted is sent when the user confirms a shell in production.
type shellWanted struct{ item *item }

// shellEnded is sent when a shell exits.
type shellEnded struct {
	name string
	code int
	err  error
}

// shell opens an interactive shell in one container. In production it asks first, because
// shell commands bypass plans.
func (s *Screen) shell(items []*item) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	it := items[0]
	switch {
	case s.ReadOnly:
		return screen.Error("cannot open a shell: Ringside is read-only")
	case len(items) > 1:
		return screen.Error(fmt.Sprintf("a shell needs one container, but %d are marked", len(items)))
	case it.src.entry.Err != nil:
		return screen.Error("engine " + it.src.spec.Name + " does not answer: " + fleet.Reason(it.src.entry.Err))
	case it.c.State != docker.Running:
		return screen.Error(fmt.Sprintf("%s is %s: a shell needs a running container", it.title(), it.c.State))
	case !fleet.IsProduction(it.c.Environment):
		return s.runShell(it)
	}
	ask := kit.NewAsk("Shell in production", fmt.Sprintf("%s on %s is in production. What you type runs immediately: no plan, no checks, no record.",
		it.title(), it.src.spec.Name), "open shell", "cancel")
	return screen.Send(screen.Overlay{Dialog: ask, Answer: func(result any) tea.Msg {
		if result == true {
			return shellWanted{it}
		}
		return nil
	}})
}

// runShell hands the terminal to the shell until it exits.
func (s *Screen) runShell(it *item) tea.Cmd {
	e, ok := s.engines(it.src.spec.Name)
	if !ok {
		return screen.Error("engine " + it.src.spec.Name + " is not in the fleet any more")
	}
	run := &shellRun{engine: e, id: it.c.ID, name: it.title(), where: it.src.spec.Name}
	return screen.Send(screen.Borrow{Run: run, Done: func(err error) tea.Msg { return shellEnded{run.name, run.code, err} }})
}

func (s *Screen) shellEnded(m shellEnded) tea.Cmd {
	switch {
	case m.err != nil:
		return screen.Error("cannot open a shell in " + m.name + ": " + fleet.Reason(m.err))
	case m.code != 0:
		return screen.Notice(fmt.Sprintf("the shell in %s exited with code %d", m.name, m.code))
	}
	return screen.Notice("the shell in " + m.name + " exited")
}

// shellRun is a shell that has taken over the terminal. It implements tea.ExecCommand.
type shellRun struct {
	engine          engine
	id, name, where string

	in   io.Reader
	out  io.Writer
	code int
}

func (r *shellRun) SetStdin(in io.Reader)   { r.in = in }
func (r *shellRun) SetStdout(out io.Writer) { r.out = out }
func (r *shellRun) SetStderr(io.Writer)     {} // a TTY has one stream

// Run runs the shell.
func (r *shellRun) Run() error {
	ctx, cancel := context.WithTimeout(context.Background(), shellLimit)
	defer cancel()
	banner := fmt.Sprintf("\r\nShell in %s on %s. To close it, type exit or press ctrl+d.\r\n\r\n", r.name, r.where)
	return terminal.Lend(ctx, r.in, r.out, banner, func(o docker.ShellOptions) (err error) {
		r.code, err = r.engine.Shell(ctx, r.id, o)
		return err
	})
}
