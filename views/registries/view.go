package registries

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// lister is a page that holds a list.
type lister interface {
	Do(keymap.ID) bool
	Type(tea.Msg) tea.Cmd
	Typing() bool
	Back() bool
	View() string
	Cursor() *tea.Cursor
	AskOrder() tea.Cmd
}

// list returns the current page's list, or nil while a tag is open.
func (s *Screen) list() lister {
	if s.detail != nil {
		return nil
	}
	return [...]lister{syncsPage: s.pairs, tagsPage: s.tags}[s.tab]
}

func (s *Screen) restyle() {
	t, marker := s.look.Theme, s.look.GlyphCursor
	s.pairs.Restyle(t, marker)
	s.tags.Restyle(t, marker)
	s.prompt.Restyle(t)
	if s.detail != nil {
		s.detail.restyle()
	}
	s.fill()
}

// leastPanel is the minimum useful height of the panel.
const leastPanel = 4

// fit lays out the pages. The sync list takes up to half the height, and the panel gets the
// rest.
func (s *Screen) fit() {
	if s.w <= 0 || s.h <= 0 {
		return
	}
	h := s.h
	list := min(len(s.pairs.All())+3, max(5, h/2))
	s.panel = h - list
	if s.panel < leastPanel || len(s.pairs.All()) == 0 {
		s.panel = 0
	}
	s.pairs.Resize(s.w, h-s.panel)
	s.tags.Resize(s.w, h)
}

// fill renders the text panes ahead of time, so that View stays cheap. Lists render
// themselves.
func (s *Screen) fill() {
	switch {
	case s.w <= 0 || s.h <= 0:
	case s.detail != nil:
		s.detail.fill()
	case s.tab == syncsPage && s.panel > 0:
		s.below = s.panelView()
	}
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.detail != nil:
		return lists.Exact(s.detail.view(), s.w, s.h)
	}
	body := s.list().View()
	if s.tab == syncsPage && s.panel > 0 {
		body += "\n" + s.below
	}
	return lists.Exact(body, s.w, s.h)
}

// panelView renders the selected sync's panel at its allotted height.
func (s *Screen) panelView() string {
	t := s.look.Theme
	p, ok := s.pairs.Current()
	if !ok {
		return strings.Join(kit.Lines("", s.w, s.panel), "\n")
	}
	rule := t.Border.Paint(t.Glyph.H)
	head := kit.Fit(rule+" "+t.Strong.Paint(p.Spec.Name)+" "+t.Border.Paint(strings.Repeat(t.Glyph.H, s.w)), s.w, false, "")
	return head + "\n" + strings.Join(kit.Lines(strings.Join(s.panelLines(p, s.w, s.panel-1), "\n"), s.w, s.panel-1), "\n")
}

func (s *Screen) Cursor() *tea.Cursor {
	switch {
	case s.prompt.Typing():
		return s.prompt.Cursor(s.h - 1)
	case s.list() != nil:
		return s.list().Cursor()
	}
	return nil
}
