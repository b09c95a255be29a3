package docker

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Intervals and timeouts for Watch. The heartbeat interval and timeout add up to less than
// 2 s, the deadline for detecting a dead engine.
const (
	heartbeatPause = 500 * time.Millisecond
	heartbeatLimit = 1300 * time.Millisecond
	confirmEvery   = 3 * time.Second        // how often unchanged facts are reconfirmed
	gatherFor      = 120 * time.Millisecond // window for batching a burst of events
	listEvery      = 60 * time.Second       // full relist, in case events are missed
	connectLimit   = 12 * time.Second       // for the engine info and the event stream
	answerLimit    = 5 * time.Second        // for the first response; a slower ssh login continues into the next attempt
	readLimit      = 30 * time.Second       // for one listing; allows for 10,000 containers over a slow link
	manyChanged    = 64                     // with this many changes, a full list is cheaper
)

// Watch reports *Facts under Name, and *StatsFacts for the containers on screen under Name +
// "/stats", until ctx is done. It follows the engine's events, relists after every reconnect
// and once a minute, and retries with backoff while the engine is unreachable.
func (e *Engine) Watch(ctx context.Context, report func(fleet.Reading)) {
	var wg safe.Group
	wg.Go("stats "+e.Name(), func() { e.watchStats(ctx, report) })
	defer wg.Wait()
	defer e.latest.Store(nil)

	well := e.onProbation(report)
	back := retry.Backoff{Max: 3 * time.Second}
	slow := retry.Backoff{Min: 10 * time.Second, Max: time.Minute}
	t := newTable()
	for {
		err := e.session(ctx, t, well, func() { back.Reset(); slow.Reset() })
		e.latest.Store(nil)
		if ctx.Err() != nil {
			return
		}
		report(fleet.Reading{Source: e.Name(), At: time.Now(), Err: err})
		wait := back.Next()
		if lasting(err) {
			wait = slow.Next()
		}
		if !retry.Rest(ctx, wait, e.refresh) {
			return
		}
	}
}

// session serves a single connection until the engine stops responding.
func (e *Engine) session(ctx context.Context, t *table, report func(fleet.Reading), connected func()) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	e.cut.Store(&cancel)
	defer e.cut.Store(nil)

	cl, err := e.reopen()
	if err != nil {
		return err
	}
	w := &watcher{Engine: e, cl: cl, table: t, report: report, inspected: make(chan inspected, 1), alive: make(chan time.Time, 1), changed: make(chan struct{}, 1)}
	defer w.wg.Wait()
	defer cancel(nil)
	began := time.Now()
	if err := e.firstAnswer(ctx, cl); err != nil {
		return cause(ctx, err)
	}
	limited, done := context.WithTimeout(ctx, connectLimit)
	w.engine, err = e.readEngine(limited, cl)
	done()
	if err != nil {
		return cause(ctx, err)
	}
	// Open the stream before listing, so that no event is missed.
	stream, err := w.openEvents(ctx, cancel)
	if err != nil {
		return err
	}
	w.wg.Go("events "+e.Name(), func() { w.gather(ctx, stream, cancel) })
	w.wg.Go("heartbeat "+e.Name(), func() { w.heartbeat(ctx, cancel) })
	if err := w.list(ctx, began); err != nil {
		return cause(ctx, err)
	}
	t.recheckAll() // events may have been missed
	connected()
	return cause(ctx, w.run(ctx))
}

// firstAnswer pings the engine with a short timeout, so that a dead engine does not appear
// to be still connecting.
func (e *Engine) firstAnswer(ctx context.Context, cl client.APIClient) error {
	ctx, cancel := bound.Silence(ctx, answerLimit)
	defer cancel()
	return e.ping(ctx, cl)
}

// cause returns the reason ctx was cancelled, if there is one, and otherwise err.
func cause(ctx context.Context, err error) error {
	if c := context.Cause(ctx); c != nil && !errors.Is(c, context.Canceled) {
		return c
	}
	return err
}

// watcher is the state of one session. Only run's goroutine uses its table.
type watcher struct {
	*Engine
	cl     client.APIClient
	engine *Facts // without containers
	table  *table
	facts  *Facts        // as last reported
	at     time.Time     // when they were last confirmed
	took   time.Duration // duration of the last read
	report func(fleet.Reading)
	wg     safe.Group // the session's goroutines

	inspected chan inspected
	alive     chan time.Time // times of successful heartbeats
	changed   chan struct{}  // signalled when pending grows

	hasNewDeclaration atomic.Bool

	mu      sync.Mutex
	pending map[string]bool // containers with events
	images  bool            // images have changed
}

// inspected is the result of one batch of inspect calls. asked holds the containers as they
// were before the calls.
type inspected struct {
	asked  map[string]*Container
	knowns map[string]known
}

// watched is a filter for the events that affect the list. It makes the engine omit exec
// events, since each health check produces three of them.
var watched = make(client.Filters).
	Add("type", "container", "image", "network", "volume").
	Add("event", "create", "start", "restart", "stop", "kill", "die", "oom", "pause", "unpause", "rename", "update", "destroy", "health_status",
		"pull", "tag", "untag", "import", "load", "delete", "connect", "disconnect",
		"died", "remove") // Podman's names for "die" and "destroy"

func (w *watcher) openEvents(ctx context.Context, cancel context.CancelCauseFunc) (client.EventsResult, error) {
	// Events blocks until the engine responds.
	guard := time.AfterFunc(connectLimit, func() { cancel(w.fail("follow events", context.DeadlineExceeded)) })
	stream := w.cl.Events(ctx, client.EventsListOptions{Filters: watched})
	guard.Stop()
	select {
	case err := <-stream.Err:
		return stream, cause(ctx, w.fail("follow events", err))
	default:
		return stream, nil
	}
}

// gather reads events as they arrive and records which containers they affect.
func (w *watcher) gather(ctx context.Context, stream client.EventsResult, cancel context.CancelCauseFunc) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-stream.Messages:
			w.note(m)
		case err := <-stream.Err:
			cancel(w.fail("follow events", err))
			return
		}
	}
}

func (w *watcher) note(m events.Message) {
	id := m.Actor.ID
	if m.Type == events.VolumeEventType {
		if strings.HasPrefix(id, DeclarationPrefix) {
			w.hasNewDeclaration.Store(true)
			token(w.changed)
		}
		return
	}

	w.stock.changed()
	w.mu.Lock()
	switch m.Type {
	case events.ImageEventType:
		w.images = true
		id = ""
	case events.NetworkEventType:
		id = m.Actor.Attributes["container"]
	}
	w.mu.Unlock()
	if plainID.MatchString(id) {
		w.again([]string{id})
	}
	token(w.changed)
}

// take returns and clears the pending changes.
func (w *watcher) take() (ids []string, images bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.pending {
		ids = append(ids, id)
	}
	images = w.images
	w.pending, w.images = nil, false
	return ids, images
}

// heartbeat cancels the session if a ping times out, as when the host or network fails
// silently.
func (w *watcher) heartbeat(ctx context.Context, cancel context.CancelCauseFunc) {
	for retry.Sleep(ctx, retry.OnBeat(0, heartbeatPause)) == nil {
		at := time.Now()
		limited, done := bound.Silence(ctx, w.beatLimit)
		_, err := w.cl.Ping(limited, client.PingOptions{})
		done()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			cancel(w.fail("heartbeat", err))
			return
		}
		select {
		case w.alive <- at:
		default:
		}
	}
}
