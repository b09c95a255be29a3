package builds

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.list.Inherit(old.list)
	return nil
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list }
