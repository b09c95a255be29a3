package console

import (
	"cmp"
	"context"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	logsearch "ringside/actions/search"
	"ringside/actions/why"
	"ringside/views/screen"
	"ringside/views/screen/logview"
	"ringside/views/screen/whyview"
)

// showWhy opens what is different for the selection. If nothing is selected, it takes the worst problem.
func (tc *typedCommands) showWhy() tea.Cmd {
	selection := tc.nav.selection()
	if len(selection) == 0 {
		return tc.askWhy(why.Request{})
	}
	return tc.openWhy(whyview.PresentOf(&tc.overview.snap).AskAbout(selection))
}

// askWhy opens the page that a typed command has asked for.
func (tc *typedCommands) askWhy(r why.Request) tea.Cmd {
	q, err := whyview.PresentOf(&tc.overview.snap).Ask(r)
	if err != nil {
		return tc.toasts.show(screen.Toast{Bad: true, Text: oneLine(err)})
	}
	return tc.openWhy(q)
}

func (tc *typedCommands) openWhy(q why.Question) tea.Cmd {
	if tc.o.Searcher.Fleet == nil || tc.o.Graphs.Fleet == nil {
		return screen.Error(cannotReadLogs)
	}

	options := whyview.Options{
		Life:       cmp.Or(tc.life, context.Background()),
		Searcher:   func() logsearch.Searcher { return tc.o.Searcher },
		Reader:     func() graphs.Reader { return tc.o.Graphs },
		Snapshot:   func() *screen.Snapshot { return &tc.overview.snap },
		Keys:       tc.o.Keys,
		SearchLogs: func(r logsearch.Request) tea.Cmd { return tc.dialogs.open(logview.NewPage(tc.logOptions(), r), nil) },
		ShowGraphs: func(targets []graphs.Target, at time.Time) tea.Cmd {
			page := tc.newGraphsPage(targets)
			page.ZoomTo(at)
			return tc.dialogs.open(page, nil)
		},
	}
	tc.dialogs.closeOutputs()
	return tc.dialogs.open(whyview.NewPage(options, q), nil)
}
