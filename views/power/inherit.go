package power

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.list.mapped = old.list.mapped
	s.list.Inherit(old.list.List)
	s.list.fit()
	if old.detail == nil {
		return nil
	}

	it, isKnown := s.list.Find(old.detail.item.Spec.Name)
	if !isKnown {
		return nil
	}
	s.detail = newDetail(s, it)
	s.detail.tab = max(0, slices.Index(s.detail.titles, old.detail.titles[old.detail.tab]))
	s.detail.daemon = old.detail.daemon
	s.detail.resize(s.w, s.h)
	return s.detail.start()
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list }
