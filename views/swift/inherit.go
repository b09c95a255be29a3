package swift

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	if old.o != nil {
		s.pick(old.o.Cluster.Name)
	}

	turn := s.Turn(old.Strip().At)
	s.nodes.Inherit(old.nodes)
	s.disks.Inherit(old.disks)
	s.problem = old.problem
	return tea.Batch(turn, s.Refresh(s.snap))
}
