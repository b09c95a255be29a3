package docker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

var inUse error = errdefs.ErrConflict.WithMessage("it is in use by a container")

// stock is an engine's state for reading its images and volumes.
type stock struct {
	layers  atomic.Pointer[map[string]layering] // by image ID
	changes atomic.Uint64                       // number of engine events seen
}

func (s *stock) changed() { s.changes.Add(1) }

// Stock is a watch.Source for an engine's images or volumes. Reading them is expensive for
// the engine, so Stock reads them only while they are on screen, unless Always is set.
// Sizes are read only while on screen, even if Always is set.
type Stock struct {
	Always bool

	engine *Engine
	name   string
	read   func(ctx context.Context, shown bool) (any, error)
	gap    time.Duration // minimum interval between reads triggered by events
	shown  atomic.Bool
	again  chan struct{}
}

// Intervals and timeouts for a Stock.
const (
	StockEvery = time.Minute      // interval between reads when there are no events
	StockLimit = 2 * time.Minute  // timeout for one read; the engine walks every file of every volume
	stockIdle  = 15 * time.Second // used instead of gap while nothing is on screen
)

// ImageSource returns the source "images/NAME", which reports *Images.
func (e *Engine) ImageSource() *Stock {
	return e.source(imagesPrefix, time.Second, func(ctx context.Context, shown bool) (any, error) { return e.Images(ctx, shown) })
}

// VolumeSource returns the source "volumes/NAME", which reports *Volumes.
func (e *Engine) VolumeSource() *Stock {
	return e.source(volumesPrefix, 5*time.Second, func(ctx context.Context, shown bool) (any, error) {
		if shown {
			return e.Volumes(ctx)
		}
		return e.volumes(ctx, "")
	})
}

func (e *Engine) source(prefix string, gap time.Duration, read func(context.Context, bool) (any, error)) *Stock {
	return &Stock{engine: e, name: prefix + e.spec.Name, read: read, gap: gap, again: make(chan struct{}, 1)}
}

// Name implements watch.Source, as do Read and Watch.
func (s *Stock) Name() string { return s.name }

// Look implements watch.Looker. A non-empty list of subjects means that the page is on
// screen.
func (s *Stock) Look(subjects []string) {
	if shown := len(subjects) > 0; s.shown.Swap(shown) != shown && shown {
		token(s.again)
	}
}

// Refresh implements watch.Refresher.
func (s *Stock) Refresh() { token(s.again) }

func (s *Stock) wanted() bool { return s.Always || s.shown.Load() }

func (s *Stock) Read(ctx context.Context, report func(fleet.Reading)) {
	if !s.wanted() {
		return
	}
	ctx, cancel := bound.Within(ctx, StockLimit)
	defer cancel()
	r := fleet.Reading{Source: s.name, At: time.Now()}
	cl, err := s.engine.open()
	if err == nil {
		err = s.engine.firstAnswer(ctx, cl) // do not wait for minutes if the engine is down
	}
	if r.Err = err; err == nil {
		if facts, err := s.read(ctx, s.shown.Load()); err != nil {
			r.Err = err
		} else {
			r.Facts = facts
		}
	}
	r.Took = time.Since(r.At)
	report(r)
}

// Watch reads only while the engine is connected; the engine's own Watch handles
// reconnecting. A slow engine spends at most a fifth of its time on these reads.
func (s *Stock) Watch(ctx context.Context, report func(fleet.Reading)) {
	report(fleet.Reading{Source: s.name}) // so that nothing waits for the first read
	var due, soonest time.Time
	var seen uint64
	for ctx.Err() == nil {
		var tick <-chan time.Time
		if s.wanted() {
			now, changes := time.Now(), s.engine.stock.changes.Load()
			connected := s.engine.latest.Load() != nil
			if connected && (!now.Before(due) || changes != seen && !now.Before(soonest)) {
				s.Read(ctx, func(r fleet.Reading) {
					if ctx.Err() == nil {
						report(r)
					}
				})
				rest := 4 * time.Since(now)
				seen, due, soonest = changes, time.Now().Add(max(StockEvery, rest)), time.Now().Add(max(s.gap, rest))
			}
			wait := time.Second
			if !s.shown.Load() && !due.IsZero() {
				wait = stockIdle
			}
			tick = time.After(retry.OnBeat(0, wait))
		}
		select {
		case <-ctx.Done():
		case <-tick:
		case <-s.again:
			due = time.Time{}
		}
	}
}
