package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/screen"
)

// viewID tells one view of the console from the others.
type viewID struct {
	screen   screen.Screen
	page     int
	isDetail bool
}

func (m *model) currentView() viewID {
	strip := m.nav.room().Strip()
	return viewID{screen: m.nav.room().Screen, page: strip.At, isDetail: strip.Over}
}

// toggleZoom gives the preview or the focused pane the whole screen, or takes that back.
func (m *model) toggleZoom() tea.Cmd {
	if m.previews.Zoomed {
		return m.setZoom(false)
	}

	before := m.nav.room().View()
	m.zoomedView = m.currentView()
	cmd := m.setZoom(true)
	if m.nav.room().View() != before {
		return cmd
	}
	return tea.Batch(cmd, m.setZoom(false), m.toasts.show(screen.Toast{Text: "this view already has the whole screen"}))
}

func (m *model) setZoom(on bool) tea.Cmd {
	m.previews.Zoomed = on
	m.previews.Moving = false
	m.restyle()
	return m.nav.room().Refresh(m.overview.snap)
}

// endStaleZoom ends the zoom once the user has left its view, or filters a list that it hides.
func (m *model) endStaleZoom() tea.Cmd {
	if !m.previews.Zoomed {
		return nil
	}

	room := m.nav.room()
	needsList := room.Typing() && !slices.Contains(room.Scopes(), keymap.Home)
	if needsList || m.currentView() != m.zoomedView {
		return m.setZoom(false)
	}
	return nil
}

// closesZoom reports whether a key ends the zoom, in place of what it usually does.
func (m *model) closesZoom(id keymap.ID) bool {
	return m.previews.Zoomed && (id == keymap.Back || id == keymap.Quit)
}
