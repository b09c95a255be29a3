package sandboxes

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	plans "ringside/actions/sandboxes"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Sandboxes page: the list, the selected sandbox, and the owners.
type Screen struct {
	screen.Defaults

	theme *kit.Theme
	snap  screen.Snapshot
	w, h  int

	list     *lists.List[*Screen, *plans.Row]
	accounts []sandbox.Account
	opened   bool // the selected sandbox fills the page
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page.
func New() *Screen {
	s := &Screen{}
	s.list = lists.New(s, kind())
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string           { return "sandboxes" }
func (s *Screen) Typing() bool           { return s.list.Typing() }
func (s *Screen) Type(m tea.Msg) tea.Cmd { return s.list.Type(m) }
func (s *Screen) Cursor() *tea.Cursor    { return s.list.Cursor() }

func (s *Screen) Scopes() []keymap.Scope {
	return []keymap.Scope{keymap.Sandboxes, keymap.List, keymap.Movement}
}

func (s *Screen) Strip() screen.Strip {
	strip, rows := screen.Strip{Pages: []string{"Sandboxes"}}, s.list.All()
	if disk := total(rows, diskOf); len(rows) > 0 && disk != nil {
		strip.Note = s.theme.Dim.Paint(human.Size(*disk) + " on disk")
	}
	return strip
}

func (s *Screen) Selection() (out []fleet.Target) {
	for _, r := range s.list.Items() {
		out = append(out, r.Target())
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.Target())
	}
	return out
}

var acts = map[keymap.ID]string{keymap.ExtendSandbox: plans.ExtendID, keymap.SandboxDone: plans.DoneID, keymap.SleepSandbox: plans.SleepID, keymap.DropSandbox: plans.DropID}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	r, ok := s.list.Current()
	switch {
	case id == keymap.NewSandbox:
		return s.create()
	case id == keymap.Sort:
		return s.list.AskOrder()
	case id == keymap.Filter:
		s.opened = false
		s.list.Do(id)
	case !ok:
	case id == keymap.SleepSandbox && !r.Running():
		return screen.Send(screen.Act{Action: plans.WakeID, Targets: s.Selection()})
	case acts[id] != "":
		return screen.Send(screen.Act{Action: acts[id], Targets: s.Selection()})
	case id == keymap.Open:
		s.opened = !s.opened
	case id == keymap.Copy:
		lines := []string{r.Name}
		for _, a := range r.Addresses() {
			lines = append(lines, Reach(a))
		}
		return screen.Send(screen.Copy{What: "the name and addresses", Text: strings.Join(lines, "\n")})
	default:
		s.list.Do(id)
	}
	s.Resize(s.w, s.h)
	return nil
}

// create prompts for a template if there is more than one. The console then prompts for the
// other arguments.
func (s *Screen) create() tea.Cmd {
	up := func(template any) tea.Msg {
		if it, ok := template.(kit.Item); ok {
			return screen.Act{Action: plans.UpID, Targets: []fleet.Target{plans.TemplateTarget(it.ID)}}
		}
		return nil
	}
	var items []kit.Item
	for _, t := range fleet.Templates.Of(s.snap.Fleet) {
		items = append(items, kit.Item{ID: t.Name, Title: t.Name, Note: strings.TrimSpace(t.Cloud + " " + t.Size)})
	}
	switch len(items) {
	case 0:
		return screen.Error(noTemplates)
	case 1:
		return screen.Send(up(items[0]))
	}
	return screen.Send(screen.Overlay{Dialog: kit.NewMenu("New sandbox: template", items, kit.MenuOptions{Filter: true}), Answer: up})
}

func (s *Screen) Back() bool {
	if s.opened {
		s.opened = false
		return true
	}
	return s.list.Back()
}

func (s *Screen) Show(subject string) tea.Cmd {
	s.opened = false
	for _, r := range s.list.All() {
		if r.Target().Key() == subject {
			s.list.Show(r.Key())
		}
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	rows := plans.Rows(snap.State, snap.Now)
	all := make([]*sandbox.Sandbox, len(rows))
	for i, r := range rows {
		all[i] = r.Sandbox
	}
	past, _ := sandbox.LatestBill(snap.State)
	s.accounts = sandbox.Accounts(snap.Fleet, all, sandbox.Bill(snap.Now.UTC().Format(sandbox.MonthLayout), all, past, snap.Now))
	s.list.SetEmpty(s.empty())
	s.list.Load(rows)
	s.Resize(s.w, s.h)
	return nil
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, s.tableHeight())
}

func (s *Screen) Restyle(l screen.Look) {
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
}
