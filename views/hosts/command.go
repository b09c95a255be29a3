package hosts

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	plans "ringside/actions/hosts"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
)

// command is a command started from this page. A read-only command runs directly. Any other
// command goes through a plan, and its output is shown once its run appears.
type command struct {
	text    string
	masked  string // the text with secrets masked, as shown and recorded
	targets []fleet.Target
	planned time.Time // zero for a read-only command
	cancel  func()
	shown   []plans.Outcome

	mu       sync.Mutex
	outcomes []plans.Outcome
}

func (s *Screen) showsOutput() bool { return s.command != nil && s.command.shown != nil }

func (s *Screen) dropCommand() {
	if s.command != nil {
		s.command.cancel()
	}
	s.command = nil
}

func (s *Screen) find(name string) *ssh.Host {
	return s.hosts[slices.IndexFunc(s.hosts, func(h *survey.Host) bool { return h.Spec().Name == name })].Host
}

// reachable returns the selected hosts, or a refusal unless all of them have an SSH address.
func (s *Screen) reachable() (targets []fleet.Target, refusal tea.Cmd) {
	known := map[string]bool{}
	for _, h := range s.hosts {
		known[h.Spec().Name] = true
	}
	var without []string
	targets = s.Selection()
	for _, t := range targets {
		if !known[t.Name] {
			without = append(without, t.Name)
		}
	}
	switch {
	case len(targets) == 0:
		return nil, screen.Error("no host is selected")
	case len(without) > 0:
		return nil, screen.Error("no SSH address is configured for " + fleet.Fold(without))
	}
	return targets, nil
}

func (s *Screen) askCommand() tea.Cmd {
	targets, refusal := s.reachable()
	if refusal != nil {
		return refusal
	}
	where := human.Count(len(targets), "host")
	if len(targets) == 1 {
		where = targets[0].Name
	}
	s.prompt.Open(s.theme, kit.PromptOptions{Title: "run on " + where + ":", Hint: "read-only commands run immediately; others ask first", History: "$", Exact: true,
		Enter: func(line string) (tea.Cmd, error) {
			if line = strings.TrimSpace(line); line == "" {
				return nil, errors.New("type a command")
			}
			return s.run(line, targets), nil
		}})
	return nil
}

func (s *Screen) run(text string, targets []fleet.Target) tea.Cmd {
	s.dropCommand()
	ctx, cancel := context.WithCancel(context.Background())
	c := &command{text: text, targets: targets, cancel: cancel}
	c.masked, _ = redact.Shell(text)
	s.command = c
	s.output.Jump(false)
	if !plans.ReadOnly(s.snap.Fleet, text) {
		c.planned = s.snap.Now
		for _, r := range s.snap.Runs {
			if r.Created.After(c.planned) {
				c.planned = r.Created
			}
		}
		return screen.Send(screen.Act{Action: plans.RunID, Targets: targets, Args: actions.Args{"command": text}})
	}
	var hosts []*ssh.Host
	for _, t := range targets {
		hosts, c.outcomes = append(hosts, s.find(t.Name)), append(c.outcomes, plans.Outcome{Host: t.Name, State: plans.Waiting})
	}
	s.fillOutput()
	return func() tea.Msg {
		plans.Ask(ctx, hosts, text, false, plans.AskLimit, 0, func(i int, o plans.Outcome) {
			c.mu.Lock()
			c.outcomes[i] = o
			c.mu.Unlock()
			s.touch()
		})
		return nil
	}
}

// retry reruns the command on the hosts where it failed or did not start.
func (s *Screen) retry() tea.Cmd {
	c := s.command
	var again []fleet.Target
	for _, o := range c.shown {
		switch i := slices.IndexFunc(c.targets, func(t fleet.Target) bool { return t.Name == o.Host }); {
		case o.State == plans.Waiting:
			return screen.Error("the command is still running")
		case i >= 0 && (o.Retry() || o.State == plans.Unknown && c.planned.IsZero()):
			again = append(again, c.targets[i])
		}
	}
	if len(again) == 0 {
		return screen.Error("no hosts to retry")
	}
	return s.run(c.text, again)
}

func (s *Screen) fillOutput() {
	c := s.command
	if c == nil {
		return
	}
	c.mu.Lock()
	c.shown = slices.Clone(c.outcomes)
	c.mu.Unlock()
	for _, r := range s.snap.Runs {
		if !c.planned.IsZero() && r.Created.After(c.planned) && plans.Command(r) == c.masked {
			c.shown = plans.Outcomes(r)
			break
		}
	}
	s.output.SetLines(Outputs(s.theme, c.shown))
}

func (s *Screen) outputTitle() string {
	t := s.theme
	return kit.Join(" "+t.Strong.Paint("$ "+sanitize.Line(s.command.masked)), t.Dim.Paint(" "+Tally(s.command.shown)+" "), s.w, t.Glyph.Ellipsis)
}
