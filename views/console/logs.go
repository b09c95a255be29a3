package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/keymap"
	"ringside/views/screen"
)

func (m *model) hasLogs(targets []fleet.Target) bool {
	return m.hasLogin(targets) || slices.Contains([]string{fleet.KindContainer, fleet.KindService, fleet.KindUnit}, targets[0].Kind)
}

// showLogs follows the logs of targets: on their page if it has a view for that.
func (m *model) showLogs(targets []fleet.Target) tea.Cmd {
	switch {
	case len(targets) == 0:
		return m.toast(screen.Toast{Bad: true, Text: "nothing selected"})
	case targets[0].Kind == fleet.KindHost && !m.hasLogin(targets):
		return m.runCommand(advice.Advice{Command: "power sel", Targets: targets}.Argv())
	case targets[0].Kind == fleet.KindHost, targets[0].Kind == fleet.KindUnit:
		return m.runCommand(advice.Advice{Command: "units logs", Targets: targets}.WithFlag("follow").Argv())
	}

	page := m.o.Systems.Locate(targets[0])
	page.Open = "logs"
	return m.goTo(page)
}

func (m *model) hasLogin(targets []fleet.Target) bool {
	h, _ := m.o.Fleet.Host(targets[0].Name)
	return targets[0].Kind == fleet.KindHost && h.SSH != nil
}

// logIn opens a host's page, and an SSH session from there.
func (m *model) logIn(targets []fleet.Target) tea.Cmd {
	open := m.goTo(m.o.Systems.Locate(targets[0]))
	if at := m.selection(); len(at) != 1 || at[0].Key() != targets[0].Key() {
		return open
	}
	return tea.Batch(open, m.room().Do(keymap.Login))
}
