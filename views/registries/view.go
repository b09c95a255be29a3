package registries

import (
	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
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
	s.pairs.SharePreviews(s.look.Previews)
	s.tags.Restyle(t, marker)
	s.prompt.Restyle(t)
	if s.detail != nil {
		s.detail.restyle()
	}
	s.fill()
}

func (s *Screen) fit() {
	s.pairs.Resize(s.w, s.h)
	s.tags.Resize(s.w, s.h)
}

// fill renders an open tag ahead of time, so that View stays cheap.
func (s *Screen) fill() {
	if s.w > 0 && s.h > 0 && s.detail != nil {
		s.detail.fill()
	}
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.detail != nil:
		return lists.Exact(s.detail.view(), s.w, s.h)
	}
	return lists.Exact(s.list().View(), s.w, s.h)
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
