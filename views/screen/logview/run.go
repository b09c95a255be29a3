package logview

import (
	"context"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/logs"
)

const (
	framePace  = 200 * time.Millisecond // between two frames while answers arrive
	followPace = 3 * time.Second
	followLag  = 2 * time.Second // a line is written a moment after its time, which may lack a fraction
)

// run is one search, or the following of some logs, in the background.
type run struct {
	found   *logs.Results
	stop    context.CancelFunc
	news    chan struct{}
	ended   <-chan struct{}
	follows atomic.Bool

	nextFrame time.Time // only await uses it

	outcome atomic.Pointer[error] // nil until every source has answered once

	selection atomic.Pointer[logs.Selection] // the logs that it follows; nil for a search
}

// progress brings all that a run has found so far.
type progress struct {
	of      *run
	answer  logs.Answer
	isWhole bool
	err     error // nothing was searched
}

// searchFunc searches one range.
type searchFunc func(ctx context.Context, r search.Request, found *logs.Results) error

func newRun(life context.Context, q logs.Query, lines int) (context.Context, *run) {
	ctx, stop := context.WithCancel(life)
	x := &run{stop: stop, news: make(chan struct{}, 1), ended: ctx.Done()}
	x.found = logs.NewResults(q, lines, x.tell)
	return ctx, x
}

func startFollowing(life context.Context, first logs.Selection) *run {
	ctx, x := newRun(life, logs.Query{}, maxLines)
	x.selection.Store(&first)
	safe.Go("follow logs", func() {
		followSelected(ctx, &x.selection, func(l logs.Line) {
			x.found.Add(l)
			x.tell()
		})
	})
	return x
}

// followSelected passes on lines, and notes on what happens to their logs, until ctx is done.
func followSelected(ctx context.Context, selection *atomic.Pointer[logs.Selection], each func(logs.Line)) {
	follower := logs.Follower{
		Each:   func(l logs.Line) error { each(l); return nil },
		Report: func(e logs.Event) { each(e.Note()) },
		Select: func(context.Context) logs.Selection { return *selection.Load() },
	}
	_ = follower.Run(ctx, selection.Load().Feeds) // Each has no error
}

func startSearch(life context.Context, do searchFunc, r search.Request) *run {
	ctx, x := newRun(life, r.Query, r.Lines)
	safe.Go("search logs", func() {
		err := do(ctx, r, x.found)
		x.outcome.Store(&err)
		x.tell()
		for err == nil && retry.Sleep(ctx, followPace) == nil {
			if x.follows.Load() {
				r.Since = r.Until.Add(time.Nanosecond)
				r.Until = time.Now().Add(-followLag)
				x.found.Extend(r.Until)
				_ = do(ctx, r, x.found) // a container may be missing while it is replaced
			}
		}
	})
	return x
}

func (x *run) tell() {
	select {
	case x.news <- struct{}{}:
	default:
	}
}

// await returns the next progress, or nil once the run is stopped.
func (x *run) await() tea.Msg {
	select {
	case <-x.news:
	case <-x.ended:
		return nil
	}
	if x.outcome.Load() == nil || x.follows.Load() {
		time.Sleep(time.Until(x.nextFrame))
	}
	x.nextFrame = time.Now().Add(framePace)

	p := progress{of: x}
	if err := x.outcome.Load(); err != nil {
		p.isWhole = true
		p.err = *err
	}
	p.answer = x.found.Answer()
	return p
}
