package console

import (
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
)

func (tc *typedCommands) hasLogs(targets []fleet.Target) bool {
	return tc.hasLogin(targets) || slices.Contains([]string{fleet.KindContainer, fleet.KindService, fleet.KindUnit}, targets[0].Kind)
}

// showLogs follows the logs of targets: on their page if it has a view for that.
func (tc *typedCommands) showLogs(targets []fleet.Target) tea.Cmd {
	switch {
	case len(targets) == 0:
		return tc.toasts.show(screen.Toast{Bad: true, Text: "nothing selected"})
	case targets[0].Kind == fleet.KindHost && !tc.hasLogin(targets):
		return tc.run(advice.Advice{Command: "power sel", Targets: targets}.Argv())
	case targets[0].Kind == fleet.KindHost, targets[0].Kind == fleet.KindUnit:
		return tc.run(advice.Advice{Command: "units logs", Targets: targets}.With("tail", fmt.Sprint(journalTail)).WithFlag("follow").Argv())
	}

	page := tc.o.Systems.Locate(targets[0])
	page.Open = "logs"
	return tc.nav.goTo(page)
}

func (tc *typedCommands) hasLogin(targets []fleet.Target) bool {
	h, _ := tc.o.Fleet.Host(targets[0].Name)
	return targets[0].Kind == fleet.KindHost && h.SSH != nil
}
