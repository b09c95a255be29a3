package registry

import (
	"context"
	"slices"
	"sync"
)

// A line is a transfer queue that limits the bytes in flight. Unfinished uploads are lost
// if the program is killed or the network fails, so each stream sends one blob at a time,
// except that small blobs are sent together. To keep the link busy, the next transfer may
// open when the previous one is nearly done. Opening takes a round trip to each registry
// and sends the first few bytes.
type line struct {
	streams int

	mu      sync.Mutex
	open    []*turn       // transfers with bytes left, in sending order
	wait    []waiting     // transfers waiting to open, in order
	changed chan struct{} // closed and replaced when an open transfer leaves the queue
}

// Thresholds for the line, in bytes.
const (
	lookahead = 4 << 20   // the next transfer may open when this many bytes remain
	together  = 256 << 10 // total size of small blobs that are sent together
	firstPart = 16 << 10  // sent early to start a transfer's request; fills the write buffer
)

// A turn is one transfer's place in the line.
type turn struct {
	line *line
	size int64
	sent int64
}

type waiting struct {
	ready chan struct{}
	size  int64
}

func newLine(streams int) *line {
	return &line{streams: max(1, streams), changed: make(chan struct{})}
}

// enter waits until a transfer of the given size may open.
func (l *line) enter(ctx context.Context, size int64) (*turn, error) {
	l.mu.Lock()
	t := &turn{line: l, size: size}
	if len(l.wait) == 0 && l.room(size) {
		l.open = append(l.open, t)
		l.mu.Unlock()
		return t, nil
	}
	ready := make(chan struct{})
	l.wait = append(l.wait, waiting{ready, size})
	l.mu.Unlock()
	select {
	case <-ready:
		l.mu.Lock()
		defer l.mu.Unlock()
		l.open = append(l.open, t)
		l.next()
		return t, nil
	case <-ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		l.wait = slices.DeleteFunc(l.wait, func(w waiting) bool { return w.ready == ready })
		l.next() // we may already have been woken
		return nil, ctx.Err()
	}
}

// ahead returns the number of bytes queued ahead of a new transfer.
func (l *line) ahead() (n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.wait {
		n += w.size
	}
	return n + l.left()
}

// left returns the number of unsent bytes in the open transfers.
func (l *line) left() (n int64) {
	for _, t := range l.open {
		n += t.size - t.sent
	}
	return n
}

// room reports whether a transfer of the given size may open: a stream is free, the current
// transfers are nearly done, or all of them are small.
func (l *line) room(size int64) bool {
	left := l.left()
	return len(l.open) < l.streams || len(l.open) == l.streams && left <= lookahead || left+size <= together
}

// next wakes the first waiter if there is room. The waiter adds itself to l.open.
func (l *line) next() {
	if len(l.wait) > 0 && l.room(l.wait[0].size) {
		close(l.wait[0].ready)
		l.wait = l.wait[1:]
	}
}

// allow blocks until up to n bytes may be sent, and returns how many. A cancelled transfer may
// send nothing, even if it is first in line.
func (t *turn) allow(ctx context.Context, n int) (int, error) {
	for ctx.Err() == nil {
		may, changed := t.may(int64(n))
		if may > 0 {
			return int(may), nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return 0, ctx.Err()
}

func (t *turn) may(n int64) (may int64, changed chan struct{}) {
	l := t.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.sent >= t.size { // only EOF is left to read
		return n, nil
	}
	sum := int64(0)
	for i, o := range l.open {
		sum += o.size - o.sent
		if o == t && (i < l.streams || sum <= together) {
			return n, nil
		}
	}
	return min(n, firstPart-t.sent), l.changed
}

// passed records n bytes as sent. After the last byte, the transfer leaves the queue
// without waiting for the response, since the target then has the blob even if this process
// dies.
func (t *turn) passed(n int) {
	l := t.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.sent += int64(n); t.sent >= t.size {
		t.leave()
	}
	l.next()
}

// end releases the turn, whether or not the transfer succeeded.
func (t *turn) end() {
	l := t.line
	l.mu.Lock()
	defer l.mu.Unlock()
	t.leave()
	l.next()
}

func (t *turn) leave() {
	l := t.line
	if i := slices.Index(l.open, t); i >= 0 {
		l.open = slices.Delete(l.open, i, i+1)
		close(l.changed)
		l.changed = make(chan struct{})
	}
}
