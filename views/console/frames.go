package console

import (
	"context"
	"reflect"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"
)

// frameGap is the minimum time between two different frames.
const frameGap = time.Second / 60

// frames tells Bubble Tea's renderer when to draw: right after a new view, and never while
// the screen is idle. By default the renderer draws on a fixed clock, so a keypress waits
// for the next tick and an idle screen wakes the process 60 times a second.
type frames struct {
	wanted  chan struct{}
	changed atomic.Bool // the content changed since the last frame
}

func newFrames() *frames { return &frames{wanted: make(chan struct{}, 1)} }

// want requests a frame. Every view needs one, even if it is unchanged, because terminal
// queries are sent with the frames.
func (f *frames) want(changed bool) {
	if changed {
		f.changed.Store(true)
	}
	select {
	case f.wanted <- struct{}{}:
	default:
	}
}

// run sends a tick for every requested frame, until ctx is done.
func (f *frames) run(ctx context.Context, send func(tea.Msg), tick chan<- time.Time) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wanted:
		}
		changed := f.changed.Swap(false)
		// Bubble Tea drops a nil message, but accepts it only after it has passed the view
		// to the renderer.
		send(nil)
		select {
		case <-ctx.Done():
			return
		case tick <- time.Now():
		}
		if changed {
			time.Sleep(frameGap)
		}
	}
}

// takeClock replaces the clock of p's renderer with the channel it returns. Call it before
// p.Run.
//
// Bubble Tea 2.1 has no option for this, so takeClock sets the one private field that holds
// the clock. If a later version lacks that field, takeClock returns nil, the renderer keeps
// its own clock, and TestRendererHasNoClockOfItsOwn fails.
func takeClock(p *tea.Program) chan<- time.Time {
	field := reflect.ValueOf(p).Elem().FieldByName("ticker")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*time.Ticker]() {
		return nil
	}
	tick := make(chan time.Time)
	clock := time.NewTicker(time.Hour) // C is replaced, so the ticker's own ticks are never seen
	clock.C = tick
	*(**time.Ticker)(field.Addr().UnsafePointer()) = clock
	return tick
}
