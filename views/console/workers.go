package console

import (
	"context"
	"time"

	"ringside/backends/base/safe"
)

// workers are the goroutines that serve one fleet.
type workers struct {
	stop     context.CancelFunc
	recorded chan struct{} // closed once the timeline knows that they have stopped
}

// startWorkers replaces the workers. They get a copy of the options, which a reload changes.
func (m *model) startWorkers() {
	if m.life == nil { // no program is running
		return
	}

	o := *m.o
	pump := m.pump
	ctx, stop := context.WithCancel(m.life)
	w := &workers{stop: stop, recorded: make(chan struct{})}
	earlier := m.workers.Swap(w)

	safe.Go("ledger reader", func() { pump.history.watch(ctx, o.Store.Touch) })
	safe.Go("pump", func() { pump.run(ctx, m.post) })
	safe.Go("timeline", func() {
		defer close(w.recorded)
		if earlier != nil {
			earlier.stopAndWait()
		}
		if o.Watcher != nil {
			pump.keepTimeline(ctx, o.Watcher, o.ReadOnly)
		}
	})

	for _, s := range o.Systems {
		if s.Tend != nil && !o.ReadOnly && o.Env.Ledger != nil {
			safe.Go("tend "+s.Name, func() { s.Tend(ctx, o.Env, o.Registry, o.Runner.Start) })
		}
	}
}

func (w *workers) stopAndWait() {
	w.stop()
	select {
	case <-w.recorded:
	case <-time.After(stopLimit):
	}
}
