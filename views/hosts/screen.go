package hosts

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen adds what needs SSH to the Hosts page: the hosts' reports, a shell, and commands.
// A command's output covers the page until Back.
type Screen struct {
	screen.Screen // the page

	hosts    []*survey.Host
	readOnly bool
	touch    func()

	theme *kit.Theme
	snap  screen.Snapshot
	w, h  int

	prompt  kit.Prompt
	command *command // nil if no command has been run
	output  *kit.TextPane
}

// New extends page; touch wakes the console when a command makes progress.
func New(page screen.Screen, hosts []*survey.Host, readOnly bool, touch func()) *Screen {
	s := &Screen{Screen: page, hosts: hosts, readOnly: readOnly, touch: touch, output: kit.NewTextPane()}
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Typing implements screen.Screen, as do the other exported methods.
func (s *Screen) Typing() bool { return s.prompt.Typing() || s.Screen.Typing() }

func (s *Screen) Close() {
	s.dropCommand()
	s.Screen.Close()
}

func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.prompt.Typing() {
		return s.prompt.Key(msg)
	}
	return s.Screen.Type(msg)
}

func (s *Screen) Cursor() *tea.Cursor {
	if s.prompt.Typing() {
		return s.prompt.Cursor(s.h - 1)
	}
	return s.Screen.Cursor()
}

func (s *Screen) Strip() screen.Strip {
	strip := s.Screen.Strip()
	strip.Over = strip.Over || s.showsOutput()
	return strip
}

func (s *Screen) Scopes() []keymap.Scope {
	switch page := s.Screen.Scopes(); {
	case s.showsOutput():
		return []keymap.Scope{keymap.HostOutput, keymap.Movement}
	case slices.Contains(page, keymap.Power), slices.Contains(page, keymap.Host):
		return slices.Insert(page, 0, keymap.HostSSH)
	default:
		return page
	}
}

func (s *Screen) Selection() []fleet.Target {
	if s.showsOutput() {
		return s.command.targets
	}
	return s.Screen.Selection()
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	switch {
	case id == keymap.Login:
		return s.login()
	case id == keymap.RunCommand:
		return s.askCommand()
	case id == keymap.ActMaintain && len(s.Selection()) > 0:
		return screen.Send(screen.Act{Action: string(id), Targets: s.Selection(), Args: actions.Args{}})
	case !s.showsOutput():
		return s.Screen.Do(id)
	case id == keymap.RetryFailed:
		return s.retry()
	case id == keymap.Copy:
		return screen.Send(screen.Copy{What: "the output", Text: s.output.Text()})
	}
	lists.MoveText(s.output, id)
	return nil
}

func (s *Screen) Back() bool {
	if !s.showsOutput() {
		return s.Screen.Back()
	}
	s.dropCommand()
	return true
}

func (s *Screen) Show(subject string) tea.Cmd {
	s.dropCommand()
	return s.Screen.Show(subject)
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	snap.Reports = reportsOf(s.hosts, &snap)
	s.snap = snap
	s.fillOutput()
	return s.Screen.Refresh(snap)
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.output.Resize(max(0, w-1), max(0, h-1))
	s.Screen.Resize(w, h)
}

func (s *Screen) Restyle(l screen.Look) {
	s.theme = l.Theme
	s.output.Restyle(l.Theme)
	s.prompt.Restyle(l.Theme)
	s.fillOutput()
	s.Screen.Restyle(l)
}

func (s *Screen) View() string {
	var text string
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.showsOutput():
		text = s.outputTitle() + "\n " + strings.ReplaceAll(s.output.View(), "\n", "\n ")
	case s.prompt.Typing():
		text = s.Screen.View()
	default:
		return s.Screen.View()
	}
	lines := kit.Lines(text, s.w, s.h)
	lines[s.h-1] = s.prompt.Line(s.theme, s.w, lines[s.h-1])
	return strings.Join(lines, "\n")
}
