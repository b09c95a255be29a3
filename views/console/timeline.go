package console

import (
	"context"
	"log/slog"
	"time"

	"ringside/actions/monitoring/watcher"
	"ringside/backends/base/retry"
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
