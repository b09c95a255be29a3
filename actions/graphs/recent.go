package graphs

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/base/retry"
)

// RecentMinutes is how far back the graphs of previews reach.
const RecentMinutes = 60

// maxRecent bounds the subjects that Recent keeps.
const maxRecent = 64

// Recent has the last hour of the subjects on screen, which never waits for it.
type Recent struct {
	Reader Reader

	changed func()
	wanted  chan struct{}

	mu      sync.Mutex
	answers map[string]Answer
	queue   []recentQuery
}

type recentQuery struct {
	subject string
	within  series.Range
}

// NewRecent calls changed whenever Run has read more.
func NewRecent(reader Reader, changed func()) *Recent {
	return &Recent{Reader: reader, changed: changed, wanted: make(chan struct{}, 1), answers: map[string]Answer{}}
}

// Get returns what has been read of a subject, and asks for it if that is out of date. Its Columns are 0 until then.
func (r *Recent) Get(subject string, now time.Time) Answer {
	if r == nil {
		return Answer{}
	}
	until := LatestMinute(now)
	q := recentQuery{subject, series.NewRange(until.Add(-RecentMinutes*time.Minute), until, now, RecentMinutes)}

	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.answers[subject]
	if !a.Since.Equal(q.within.Since) {
		r.enqueue(q)
	}
	if until.Sub(a.Until()) > time.Minute { // it would be drawn as the last hour
		return Answer{}
	}
	return a
}

// enqueue keeps the newest few, since the cursor has left the rows of the others.
func (r *Recent) enqueue(q recentQuery) {
	const maxQueue = 8
	r.queue = slices.DeleteFunc(r.queue, func(queued recentQuery) bool { return queued.subject == q.subject })
	r.queue = append(r.queue[max(0, len(r.queue)-maxQueue+1):], q)
	select {
	case r.wanted <- struct{}{}:
	default:
	}
}

// Run reads what Get has asked for, until ctx is done.
func (r *Recent) Run(ctx context.Context) {
	const pause = 150 * time.Millisecond // a cursor that runs down a list causes few queries
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wanted:
		}
		for q, isWanted := r.next(); isWanted; q, isWanted = r.next() {
			r.read(ctx, q)
			if retry.Sleep(ctx, pause) != nil {
				return
			}
		}
	}
}

func (r *Recent) next() (q recentQuery, isWanted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 && !isWanted {
		q = r.queue[len(r.queue)-1]
		r.queue = r.queue[:len(r.queue)-1]
		isWanted = !r.answers[q.subject].Since.Equal(q.within.Since)
	}
	return q, isWanted
}

func (r *Recent) read(ctx context.Context, q recentQuery) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	a, err := r.Reader.readGraphs(ctx, []Target{{Subject: q.subject}}, q.within)
	if err != nil { // the page of graphs says why
		a = Answer{Range: q.within}
	}

	r.mu.Lock()
	if len(r.answers) >= maxRecent {
		clear(r.answers)
	}
	hadGraphs := len(r.answers[q.subject].Graphs) > 0
	r.answers[q.subject] = a
	r.mu.Unlock()

	if hadGraphs || len(a.Graphs) > 0 {
		r.changed()
	}
}
