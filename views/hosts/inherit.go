package hosts

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	isGone := func(t fleet.Target) bool {
		return !slices.ContainsFunc(s.hosts, func(h *survey.Host) bool { return h.Spec().Name == t.Name })
	}
	if old.command != nil && !slices.ContainsFunc(old.command.targets, isGone) {
		old.command.cancel() // its connections are about to close, but its output stays
		s.command = old.command
		s.fillOutput()
	}

	if page, isHeir := s.Screen.(screen.Heir); isHeir {
		return page.Inherit(old.Screen)
	}
	return nil
}

// List implements screen.Lister.
func (s *Screen) List(page int) screen.Rows { return screen.ListOf(s.Screen, page) }
