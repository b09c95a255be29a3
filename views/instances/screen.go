package instances

import (
	"fmt"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Instances page. It shows the list, or the details or console log of one
// instance.
type Screen struct {
	screen.Defaults

	states  screen.States
	clouds  *cloud.Set
	theme   *kit.Theme
	snap    screen.Snapshot
	w, h    int
	list    *lists.List[*Screen, *Machine]
	columns []lists.Column[*Screen, *Machine]
	open    *detail // nil shows the list
	text    *kit.TextPane
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page.
func New(clouds *cloud.Set) *Screen {
	s := &Screen{clouds: clouds, theme: kit.NewTheme(true, false), text: kit.NewTextPane(), snap: screen.Snapshot{State: &watch.State{}}}
	kind := s.kind()
	s.list, s.columns = lists.New(s, kind), kind.Columns
	s.text.SetWrap(true)
	s.Restyle(screen.Look{Theme: s.theme})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string             { return "instances" }
func (s *Screen) Typing() bool             { return s.list.Typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd { return s.list.Type(msg) }
func (s *Screen) Cursor() *tea.Cursor      { return s.list.Cursor() }

func (s *Screen) Close() {
	if s.open != nil {
		s.open.cancel()
		s.open = nil
	}
}

func (s *Screen) Scopes() []keymap.Scope {
	if s.open != nil {
		return []keymap.Scope{keymap.Instance, keymap.Movement}
	}
	return []keymap.Scope{keymap.Instances, keymap.List, keymap.Movement}
}

func (s *Screen) Strip() screen.Strip {
	all, read, every := len(s.clouds.All()), 0, time.Duration(0)
	for _, c := range s.clouds.All() {
		if facts, e := cloud.Latest(s.snap.State, c.Spec.Name); facts != nil && !stale(e) {
			read++
		}
		every = max(every, c.Every())
	}
	note := s.theme.Dim.Paint(human.Count(all, "cloud") + " " + s.theme.Glyph.Bullet + " every " + human.Span(every))
	if read < all {
		note = s.theme.Warn.Paint(fmt.Sprintf("%d of %s read", read, human.Count(all, "cloud")))
	}
	return screen.Strip{Pages: []string{"Instances"}, Over: s.open != nil, Note: note}
}

// Selection omits hosts if instances are also selected, since no action applies to both.
func (s *Screen) Selection() []fleet.Target {
	if s.open != nil {
		return []fleet.Target{s.open.Target}
	}
	byKind := map[string][]fleet.Target{}
	for _, m := range s.list.Items() {
		byKind[m.Target.Kind] = append(byKind[m.Target.Kind], m.Target)
	}
	if some := byKind[fleet.KindInstance]; some != nil {
		return some
	}
	return byKind[fleet.KindHost]
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.Target)
	}
	return out
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	m, ok := s.list.Current()
	if s.open != nil {
		m, ok = s.open.Machine, true
	}
	switch {
	case id == keymap.Refresh && s.open != nil:
		return s.show(m, s.open.log)
	case id == keymap.Copy:
		return s.copy()
	case id == keymap.Sort:
		return s.list.AskOrder()
	case ok && id == keymap.Open && m.Kind == Metal:
		if h, _ := s.snap.Fleet.Host(m.Name); h.BMC == nil {
			return screen.Send(screen.Go{Screen: "hosts", Subject: problem.KindHosts + "//" + m.Name})
		}
		return screen.Send(screen.Go{Screen: "power", Subject: m.Key(), Open: "detail"})
	case ok && id == keymap.ConsoleLog && m.Kind == Metal:
		return screen.Error("a host has no console log; use ringside power console")
	case ok && (id == keymap.Open || id == keymap.ConsoleLog):
		return s.show(m, id == keymap.ConsoleLog)
	case s.open != nil:
		lists.MoveText(s.text, id)
	default:
		s.list.Do(id)
	}
	return nil
}

func (s *Screen) copy() tea.Cmd {
	if s.open != nil {
		return screen.Send(screen.Copy{What: "this text", Text: s.text.Text()})
	}
	return screen.CopyNames(s.Selection(), fleet.Target.String)
}

func (s *Screen) Back() bool {
	if s.open == nil {
		return s.list.Back()
	}
	s.Close()
	return true
}

// Show selects an instance or, for a problem, filters the list by the affected cloud.
func (s *Screen) Show(subject string) tea.Cmd {
	s.Close()
	if name, ok := strings.CutPrefix(subject, fleet.KindCloud+"//"); ok && name != "" {
		s.list.SetQuery(selector.Term("cloud", name))
		s.list.Do(keymap.First)
	} else {
		s.list.Show(subject)
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.states = snap.States()
	changed := snap.State != s.snap.State
	if s.snap = snap; changed {
		all := Machines(s.clouds, &s.snap, true)
		s.widen(all)
		s.list.Load(all)
		s.list.Resize(s.w, s.h) // the number of warnings may have changed
	}
	if s.open == nil {
		return nil
	}
	m, ok := s.list.Find(s.open.Key())
	if !ok {
		s.Close()
		return nil
	}
	moved := m.Status() != s.open.Status()
	if s.open.Machine = m; moved && !s.open.log {
		return s.fetch()
	}
	s.fill()
	return nil
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, h)
	s.text.Resize(max(0, w-1), h)
}

func (s *Screen) Restyle(l screen.Look) {
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.text.Restyle(l.Theme)
	s.fill()
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.open != nil:
		return " " + strings.ReplaceAll(s.text.View(), "\n", "\n ")
	}
	return s.list.View()
}
