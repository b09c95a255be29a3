package changes

import (
	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.changes.Inherit(old.changes)
	s.basis = nil // so that the groups are those of the selected change
	cmd := s.Refresh(s.snap)
	s.groups.Inherit(old.groups)

	for range old.focus { // from the changes to their hosts, and on to the diff
		s.Do(keymap.Open)
	}
	return cmd
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.changes }
