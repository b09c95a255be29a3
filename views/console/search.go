package console

import (
	"cmp"
	"context"
	"slices"

	tea "charm.land/bubbletea/v2"

	logsearch "ringside/actions/search"
	"ringside/views/screen"
	"ringside/views/screen/logview"
)

// askSearch opens the prompt of a search, which offers the selection as its targets.
func (tc *typedCommands) askSearch() tea.Cmd {
	if tc.o.Searcher.Fleet == nil {
		return screen.Error("this console cannot search logs")
	}
	return tc.openSearch(logview.NewPrompt(tc.searchOptions(), tc.o.Searcher.NameTargets(tc.nav.selection())))
}

// search opens the search that a typed command has asked for.
func (tc *typedCommands) search(r logsearch.Request) tea.Cmd {
	return tc.openSearch(logview.NewPage(tc.searchOptions(), r))
}

func (tc *typedCommands) searchOptions() logview.Options {
	return logview.Options{
		Life:     cmp.Or(tc.life, context.Background()),
		Searcher: func() logsearch.Searcher { return tc.o.Searcher },
		Keys:     tc.o.Keys,
	}
}

func (tc *typedCommands) openSearch(page *logview.Page) tea.Cmd {
	tc.dialogs.closeOutputs()
	tc.searches = append(tc.searches, page)
	return tc.dialogs.open(page, nil)
}

// stopClosedSearches ends those that are no longer shown, whichever key closed them.
func (tc *typedCommands) stopClosedSearches() {
	tc.searches = slices.DeleteFunc(tc.searches, func(page *logview.Page) bool {
		isClosed := !slices.ContainsFunc(tc.dialogs.list, func(shown dialog) bool { return shown.Overlay == page })
		if isClosed {
			page.Close()
		}
		return isClosed
	})
}
