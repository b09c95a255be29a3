package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/views/screen/graphview"
	"ringside/views/screen/whyview"
)

// aside is the pages from which a run was opened. They go on reading, and come back when the run is closed.
type aside struct {
	pages []dialog
	room  int
}

// setAside is called after a jump, before the pages are closed.
func (s *dialogStack) setAside(n *navigation) {
	s.aside = aside{room: n.at}
	if n.room().Screen.Name() != "runs" || !n.room().ShowsDetail() {
		return
	}
	for _, d := range s.list {
		switch d.Overlay.(type) {
		case *whyview.Page, *graphview.Page:
			s.aside.pages = append(s.aside.pages, d)
		}
	}
}

// dropAsideIfLeft forgets the pages once the user has left the run in another way than by going back.
func (s *dialogStack) dropAsideIfLeft(n *navigation) {
	if s.aside.pages != nil && !s.aside.isVisiting(n) {
		s.aside = aside{}
	}
}

func (a aside) isVisiting(n *navigation) bool { return n.at == a.room && n.room().ShowsDetail() }

func (m *model) goBack() tea.Cmd {
	cmd := m.nav.goBack()
	if aside := m.dialogs.aside; aside.pages != nil && !aside.isVisiting(m.nav) {
		m.dialogs.list = slices.Concat(aside.pages, m.dialogs.list)
		for _, d := range aside.pages {
			d.Restyle(m.display.look.Theme)
		}
	}
	return cmd
}
