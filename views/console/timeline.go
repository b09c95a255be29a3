package console

import (
	"context"
	"log/slog"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/impact"
	"ringside/actions/store/timeline"
	"ringside/actions/store/timeline/watcher"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

const (
	// watchPace is how often the console compares what it shows with the timeline.
	watchPace = 5 * time.Second
	// An older snapshot means that the screen is stuck or lent out, so this console is not watching.
	freshFor = 70 * time.Second
	// stopLimit is how long quitting waits for the record that this console has stopped watching.
	stopLimit = 300 * time.Millisecond
)

// keepTimeline gives the snapshots their memory, and records what they show, until ctx is done.
func (p *pump) keepTimeline(ctx context.Context, w *watcher.Watcher, readOnly bool) {
	for !p.history.loaded.Load() { // without the runs, their changes would look unasked
		if retry.Sleep(ctx, 200*time.Millisecond) != nil {
			return
		}
	}

	defer func() { w.Stop(p.now()) }()
	for ; ctx.Err() == nil; retry.Rest(ctx, watchPace, nil) {
		limited, cancel := context.WithTimeout(ctx, deadline)
		err := p.recall(limited, w)
		if err == nil && !readOnly {
			err = p.observe(limited, w)
		}
		if cancel(); err != nil {
			slog.Warn("cannot use the timeline", "error", err)
		}
	}
}

func (p *pump) recall(ctx context.Context, w *watcher.Watcher) error {
	memory, err := w.Recall(ctx, p.now())
	if was := p.memory.Swap(memory); memory != nil && (was == nil || was.Edition != memory.Edition) {
		p.store.Touch()
	}
	return err
}

func (p *pump) observe(ctx context.Context, w *watcher.Watcher) error {
	snap := p.latest.Load()
	if snap == nil || snap.Memory == nil || p.now().Sub(snap.Now) > freshFor {
		return nil
	}

	moment := snap.Moment()
	moment.Now = p.now()
	return w.Observe(ctx, moment)
}

// showHistory opens the timeline of the targets, or of the whole fleet if there are none.
func (m *model) showHistory(targets []fleet.Target) tea.Cmd {
	var subjects []string
	for _, selected := range targets {
		if selected.Kind == fleet.KindSite && selected.Site == "" { // hosts without a site, folded into one problem
			selected.Kind = impact.KindHosts
		}
		for _, t := range timeline.Unfold(selected) {
			subjects = append(subjects, timeline.Subject(t))
		}
	}

	if m.room().Name == "runs" && m.room().Screen.Name() != "history" { // going back stays in this room
		m.back = append(m.back, m.at)
	}
	return m.goTo(screen.Go{Screen: "history", Subject: strings.Join(subjects, "\n")})
}
