package graphs

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/base/retry"
	"ringside/backends/watch"
)

const (
	firstDelay  = 10 * time.Second // for the sources' first readings
	minuteLimit = 45 * time.Second // for one minute's work
)

// processID is the same before and after a reload, so that a process need not wait for its own claim.
var processID = sync.OnceValue(rand.Text)

// Recorder writes the fleet's numbers to the store, once a minute.
type Recorder struct {
	Sources *Sources
	Meter   *Meter
	IsServe bool
	State   func() *watch.State
	Report  func(error) // gets the result of each minute
}

// Run records until ctx is done. A fleet with Prometheus records nothing.
func (r Recorder) Run(ctx context.Context) {
	if r.Sources.Own == nil || r.Sources.UsesPrometheus() {
		return
	}

	for earliest := time.Now().Add(firstDelay); ; earliest = time.Now().Add(time.Second) {
		if retry.Sleep(ctx, time.Until(earliest.Truncate(time.Minute).Add(time.Minute))) != nil {
			return
		}
		if err := r.recordMinute(ctx, time.Now()); ctx.Err() == nil {
			r.Report(err)
		}
	}
}

// recordMinute stores the minute that has just ended.
func (r Recorder) recordMinute(ctx context.Context, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, minuteLimit)
	defer cancel()
	if !r.IsServe && r.Sources.hasServe(ctx) {
		return nil
	}

	isOurTurn, err := r.Sources.Own.Claim(ctx, series.Writer{ID: processID(), IsServe: r.IsServe}, now)
	if !isOurTurn {
		return err
	}
	return r.Sources.Own.Append(ctx, now.Add(-time.Minute/2), r.Meter.Next(ctx, r.State(), now))
}
