package command

import (
	"context"
	"time"

	"ringside/actions/why"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
	"ringside/views/screen/whyview"
)

// readWhatIsAsked is like snapshot, but returns as soon as a request's target and what it needs have answered. The
// other readings go on until ctx is done.
func readWhatIsAsked(ctx context.Context, a *cli.App, f *fleet.Fleet, r why.Request) (*screen.Snapshot, error) {
	if r.Name == "" {
		return snapshot(ctx, a, f)
	}

	a.JoinTeam()
	systems := a.Systems()
	state := awaitParts(ctx, f, systems, r, a.Flags.ReadTimeout)
	holds, cancel := context.WithTimeout(ctx, time.Second) // an engine that has nothing to do with it may be down
	defer cancel()
	return paint(ctx, holds, a, f, systems, state)
}

// awaitParts takes a limit of zero for the sources' own.
func awaitParts(ctx context.Context, f *fleet.Fleet, systems screen.Systems, r why.Request, limit time.Duration) *watch.State {
	const (
		pace         = 100 * time.Millisecond
		sitePatience = 2 * time.Second // a site that hangs would take its whole timeout
	)

	cancel := func() {}
	if limit > 0 {
		ctx, cancel = context.WithTimeout(ctx, limit)
	}
	store := watch.NewStore()
	var readers safe.Group
	for _, source := range systems.Sources() {
		readers.Go("read "+source.Name(), func() { source.Read(ctx, store.Put) })
	}
	done := make(chan struct{})
	safe.Go("await the fleet", func() {
		defer close(done)
		defer cancel()
		readers.Wait()
	})

	began, painter := time.Now(), screen.NewPainter(f, systems)
	for {
		select {
		case <-done:
			return store.State()
		case <-time.After(pace):
		}

		state := store.State()
		snap := painter.Paint(state, screen.Ledger{}, time.Now())
		q, err := whyview.PresentOf(&snap).Ask(r)
		if err == nil && q.HasReadings() && (q.ListSilentSites() == nil || time.Since(began) > sitePatience) {
			return state
		}
	}
}
