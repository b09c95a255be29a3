package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// readServerTime returns the time by which a service's backups are dated, whichever machine makes them.
// It is that of the first engine, by name, that answers.
func readServerTime(ctx context.Context, w services.World, s fleet.Service) (time.Time, error) {
	var unread error
	for _, name := range slices.Sorted(slices.Values(s.Engines)) {
		now, err := readEngineTime(ctx, w, name)
		if err == nil {
			return now, nil
		}
		unread = errors.Join(unread, err)
	}
	return time.Time{}, fmt.Errorf("cannot read the server's clock: %w", unread)
}

func readEngineTime(ctx context.Context, w services.World, name string) (time.Time, error) {
	ctx, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()

	e, err := services.FindEngine(w, name)
	if err != nil {
		return time.Time{}, err
	}
	return e.Now(ctx)
}

// findFirstDeploy is History.FirstDeploy, unless the server's clock contradicts that of the machine which deployed.
func findFirstDeploy(h record.History) time.Time {
	at := h.FirstDeploy()
	for _, r := range h.Releases {
		if r.At.Equal(at) && !r.Requested.IsZero() && at.Sub(r.Requested).Abs() > time.Hour {
			return r.Requested
		}
	}
	return at
}
