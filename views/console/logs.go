package console

import (
	"cmp"
	"context"
	"slices"

	tea "charm.land/bubbletea/v2"

	logsearch "ringside/actions/search"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
	"ringside/views/screen/logview"
)

func (tc *typedCommands) hasLogs(targets []fleet.Target) bool {
	return tc.hasLogin(targets) || slices.Contains([]string{fleet.KindContainer, fleet.KindService, fleet.KindUnit}, targets[0].Kind)
}

func (tc *typedCommands) hasLogin(targets []fleet.Target) bool {
	h, _ := tc.o.Fleet.Host(targets[0].Name)
	return targets[0].Kind == fleet.KindHost && h.SSH != nil
}

// showLogs follows the logs of targets. A host without SSH has only its BMC's.
func (tc *typedCommands) showLogs(targets []fleet.Target) tea.Cmd {
	switch {
	case len(targets) == 0:
		return tc.toasts.show(screen.Toast{Bad: true, Text: "nothing selected"})
	case targets[0].Kind == fleet.KindHost && !tc.hasLogin(targets):
		return tc.run(advice.Advice{Command: "power sel", Targets: targets}.Argv())
	}
	return tc.follow(logview.Followed{Subjects: targets})
}

const cannotReadLogs = "this console cannot read logs"

func (tc *typedCommands) follow(f logview.Followed) tea.Cmd {
	if tc.o.Searcher.Fleet == nil {
		return screen.Error(cannotReadLogs)
	}
	page, err := logview.NewFollowing(tc.logOptions(), f)
	if err != nil {
		return tc.toasts.show(screen.Toast{Bad: true, Text: oneLine(err)})
	}
	return tc.openLogs(page)
}

// askSearch opens the prompt of a search, which offers the selection as its targets.
func (tc *typedCommands) askSearch() tea.Cmd {
	if tc.o.Searcher.Fleet == nil {
		return screen.Error(cannotReadLogs)
	}
	return tc.openLogs(logview.NewPrompt(tc.logOptions(), tc.o.Searcher.NameTargets(tc.nav.selection())))
}

// search opens the search that a typed command has asked for.
func (tc *typedCommands) search(r logsearch.Request) tea.Cmd {
	return tc.openLogs(logview.NewPage(tc.logOptions(), r))
}

func (tc *typedCommands) logOptions() logview.Options {
	return logview.Options{
		Life:     cmp.Or(tc.life, context.Background()),
		Searcher: func() logsearch.Searcher { return tc.o.Searcher },
		Snapshot: func() *screen.Snapshot { return &tc.overview.snap },
		Keys:     tc.o.Keys,
		ActOn:    tc.actOnLogged,
		HintsFor: func(subjects []fleet.Target) []string {
			return subjectHints(tc.o.Keys, subjects, tc.findSuspect(subjects))
		},
	}
}

func (tc *typedCommands) openLogs(page *logview.Page) tea.Cmd {
	tc.dialogs.closeOutputs()
	return tc.dialogs.open(page, nil)
}

// readingPage reads logs until it is closed.
type readingPage interface{ Close() }

// stopClosedLogs ends the readings of the pages that are no longer shown, whichever key closed them.
func (tc *typedCommands) stopClosedLogs() {
	var shown []readingPage
	for _, d := range slices.Concat(tc.dialogs.list, tc.dialogs.aside.pages) {
		if page, isLog := d.Overlay.(readingPage); isLog {
			shown = append(shown, page)
		}
	}
	for _, page := range tc.logPages {
		if !slices.Contains(shown, page) {
			page.Close()
		}
	}
	tc.logPages = shown
}
