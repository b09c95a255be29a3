package containers

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.rawLogs = old.rawLogs
	s.list().Inherit(old.list().List)

	var cmds []tea.Cmd
	for _, p := range old.places[1:] {
		cmds = append(cmds, s.reopen(p))
	}
	return tea.Batch(cmds...)
}

// reopen opens a view of the earlier screen again, for those of its containers that are still known.
func (s *Screen) reopen(earlier place) (cmd tea.Cmd) {
	var items []*item
	for _, was := range earlier.items() {
		if it, isKnown := s.list().Find(was.Key()); isKnown {
			items = append(items, it)
		}
	}
	if items == nil {
		return nil
	}

	if old, isDetail := earlier.(*detail); isDetail {
		d := newDetail(s, items[0])
		d.tab = old.tab
		cmd = s.open(d)
	}
	return cmd
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list() }
