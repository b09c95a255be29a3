package home

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.query = old.query
	s.input.SetValue(old.query)
	s.chosen = old.chosen
	s.fill()

	for i, p := range s.panes {
		if was := old.focused(); old.chosen && p.screen == was.screen {
			s.setFocus(i)
			p.move(func(t *kit.Table) { t.Select(was.table.Key()) })
		}
	}
	return nil
}
