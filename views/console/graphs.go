package console

import (
	"cmp"
	"context"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	logsearch "ringside/actions/search"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
	"ringside/views/screen/graphview"
	"ringside/views/screen/logview"
)

// showGraphs opens the graphs of the selection. If nothing with graphs is selected, it opens the ranking.
func (tc *typedCommands) showGraphs() tea.Cmd {
	if tc.o.Graphs.Fleet == nil {
		return screen.Error("this console has no graphs")
	}
	return tc.dialogs.open(tc.newGraphsPage(tc.chooseGraphs()), nil)
}

func (tc *typedCommands) newGraphsPage(targets []graphs.Target) *graphview.Page {
	options := graphview.Options{
		Life:       cmp.Or(tc.life, context.Background()),
		Reader:     func() graphs.Reader { return tc.o.Graphs },
		Keys:       tc.o.Keys,
		IsSlowLink: tc.display.slow,
		SearchLogs: func(r logsearch.Request) tea.Cmd { return tc.dialogs.open(logview.NewPage(tc.logOptions(), r), nil) },
	}
	return graphview.NewPage(options, targets, tc.overview.snap, tc.display.w)
}

func (tc *typedCommands) chooseGraphs() []graphs.Target {
	switch scopes := tc.nav.room().Scopes(); {
	case slices.Contains(scopes, keymap.Endpoints):
		return graphs.AllOf(tc.o.Fleet, fleet.KindEndpoint)
	case scopes[0] == keymap.SwiftHealth, scopes[0] == keymap.Swift:
		return graphs.AllOf(tc.o.Fleet, fleet.KindCluster)
	}
	return graphs.TargetsOf(tc.o.Fleet, tc.overview.snap.State, tc.nav.selection())
}
