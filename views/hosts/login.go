package hosts

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/views/screen"
)

// loginEnded reports that an interactive ssh session failed.
type loginEnded struct{ problem string }

// login hands the terminal to the user's own ssh, connecting to the selected host.
func (s *Screen) login() tea.Cmd {
	targets, refusal := s.reachable()
	switch {
	case s.readOnly:
		return screen.Error("cannot open a shell: Ringside is read-only")
	case refusal != nil:
		return refusal
	case len(targets) > 1:
		return screen.Error("select one host to open a shell; " + human.Count(len(targets), "host") + " are selected")
	}
	name := targets[0].Name
	run := &login{Cmd: s.find(name).Login(), said: bound.NewOutput(4 << 10)}
	return screen.Send(screen.Borrow{Run: run, Done: func(err error) tea.Msg {
		var exit *exec.ExitError
		switch said := strings.TrimSpace(sanitize.Lines(run.said.String())); {
		case errors.As(err, &exit) && exit.ExitCode() == 255: // any other code comes from the last remote command
			return loginEnded{fmt.Sprintf("ssh to %s failed: %s", name, said[strings.LastIndexByte(said, '\n')+1:])}
		case err != nil && exit == nil:
			return loginEnded{"cannot start ssh: " + sanitize.Line(err.Error())}
		}
		return nil
	}})
}

func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if ended, ok := msg.(loginEnded); ok {
		return screen.Error(ended.problem)
	}
	return s.Screen.Update(msg)
}

// login is an interactive ssh session. It saves ssh's error messages, because the console
// redraws over them immediately.
type login struct {
	*exec.Cmd
	said *bound.Output
}

// ssh needs the terminal itself, not the console's wrappers around it.
func (l *login) SetStdin(io.Reader)  { l.Stdin = os.Stdin }
func (l *login) SetStdout(io.Writer) { l.Stdout = os.Stdout }
func (l *login) SetStderr(io.Writer) { l.Stderr = io.MultiWriter(os.Stderr, l.said) }
