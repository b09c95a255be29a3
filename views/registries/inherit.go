package registries

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.pairs.Inherit(old.pairs)
	s.tags.Inherit(old.tags)
	return s.Turn(old.Strip().At)
}
