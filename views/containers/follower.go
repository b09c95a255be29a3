package containers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// Limits on what a follower buffers between screen refreshes. Beyond them it drops the
// oldest lines and adds a note with the count.
const (
	keepLines = 5_000
	keepBytes = 4 << 20
)

// follower reads one container's log, in its own goroutine, into a bounded buffer that the
// screen drains on each refresh. It reconnects when the container restarts or the engine
// comes back.
type follower struct {
	engine engine
	id     string
	tail   int // lines of history to load at the start
	touch  func()
	cancel context.CancelFunc
	ended  chan struct{}
	again  chan struct{} // signals that the container is running, so retry now

	mu      sync.Mutex
	lines   []kit.LogLine
	bytes   int
	skipped int
	last    time.Time // time of the newest line, to resume from
	said    string    // last note, if no line has followed it; prevents repeats
}

// follow starts following a container's log.
func follow(e engine, id string, tail int, touch func()) *follower {
	f := &follower{engine: e, id: id, tail: tail, touch: touch}
	f.start()
	return f
}

func (f *follower) start() {
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel = cancel
	f.ended = make(chan struct{})
	f.again = make(chan struct{}, 1)

	safe.Go("log of "+f.id, func() {
		defer close(f.ended)
		f.run(ctx)
	})
}

// handOver returns a follower that has the lines not yet taken, and reads on from there with another client.
func (f *follower) handOver(e engine, touch func()) *follower {
	f.mu.Lock()
	defer f.mu.Unlock()

	next := &follower{
		engine:  e,
		id:      f.id,
		tail:    f.tail,
		touch:   touch,
		lines:   slices.Clone(f.lines),
		bytes:   f.bytes,
		skipped: f.skipped,
		last:    f.last,
		said:    f.said,
	}
	next.start()
	return next
}

// close stops the goroutine without waiting for it, so that a hung read cannot block the UI.
func (f *follower) close() { f.cancel() }

// retry tells a follower whose log has ended that the container is running again.
func (f *follower) retry() {
	select {
	case f.again <- struct{}{}:
	default:
	}
}

// followPause is the minimum delay between reads. It prevents a busy loop when a log ends
// immediately.
const followPause = 500 * time.Millisecond

func (f *follower) run(ctx context.Context) {
	backoff := retry.Backoff{Min: followPause, Max: 5 * time.Second}
	for ctx.Err() == nil {
		began := time.Now()
		o := docker.LogOptions{Follow: true, Stdout: true, Stderr: true, Tail: f.tail}
		if last := f.newest(); !last.IsZero() {
			o.Tail, o.Since = 0, last.Add(time.Nanosecond)
		}
		err := f.engine.Logs(ctx, f.id, o, f.add)
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > followPause {
			backoff.Reset()
		}
		switch {
		case docker.IsNotFound(err):
			f.note("end of log: the container was removed")
			return
		case errors.Is(err, docker.ErrNoLog):
			f.note("no log: " + fleet.Reason(err))
			return
		case err != nil:
			f.fail(err)
			if !backoff.Wait(ctx) {
				return
			}
		default:
			f.note("end of log; it continues when the container runs again")
			f.drop() // discard a signal sent before the log ended
			select {
			case <-ctx.Done():
				return
			case <-f.again:
			}
			if !backoff.Wait(ctx) {
				return
			}
		}
	}
}

func (f *follower) drop() {
	select {
	case <-f.again:
	default:
	}
}

func (f *follower) newest() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

func (f *follower) add(l docker.LogLine) {
	text := l.Text
	if l.Cut > 0 {
		text += fmt.Sprintf(" (%s more)", size(int64(l.Cut)))
	}
	f.mu.Lock()
	if l.At.After(f.last) {
		f.last = l.At
	}
	f.said = ""
	first := f.put(kit.LogLine{At: l.At, Err: l.Stream == docker.Stderr, Text: text})
	f.mu.Unlock()
	if first {
		f.touch()
	}
}

// put stores a line and reports whether the buffer was empty.
func (f *follower) put(l kit.LogLine) (first bool) {
	first = len(f.lines) == 0
	f.lines = append(f.lines, l)
	f.bytes += len(l.Text)
	if len(f.lines) >= 2*keepLines || f.bytes >= 2*keepBytes {
		f.trim()
	}
	return first
}

// trim drops the oldest lines to fit the limits. put calls it only when the buffer reaches
// twice the limits, so the amortized cost per line is constant.
func (f *follower) trim() {
	from := max(0, len(f.lines)-keepLines)
	for i := range from {
		f.bytes -= len(f.lines[i].Text)
	}
	for from < len(f.lines)-1 && f.bytes > keepBytes {
		f.bytes -= len(f.lines[from].Text)
		from++
	}
	f.skipped += from
	n := copy(f.lines, f.lines[from:])
	clear(f.lines[n:])
	f.lines = f.lines[:n]
}

func (f *follower) note(text string) {
	f.mu.Lock()
	if f.said == text {
		f.mu.Unlock()
		return
	}
	f.said = text
	f.put(kit.LogLine{At: time.Now(), Text: text, Note: true})
	f.mu.Unlock()
	f.touch()
}

func (f *follower) fail(err error) {
	f.note("lost the log: " + fleet.Reason(err) + "; retrying")
}

// take returns the buffered lines and empties the buffer.
func (f *follower) take() []kit.LogLine {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trim()
	lines := f.lines
	if f.skipped > 0 && len(lines) > 0 {
		note := kit.LogLine{At: lines[0].At, Note: true,
			Text: fmt.Sprintf("%d lines skipped: too many to show", f.skipped)}
		lines = append([]kit.LogLine{note}, lines...)
	}
	f.lines, f.bytes, f.skipped = nil, 0, 0
	return lines
}
