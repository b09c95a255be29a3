package console

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/watcher"
	"ringside/backends/base/safe"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// Minimum intervals between screen updates.
const (
	paceFocused   = 250 * time.Millisecond
	paceUnfocused = time.Second
	paceAging     = time.Second // while an age on the screen is ticking

	pacePerHost = 100 * time.Microsecond // a snapshot looks at every host
)

// tickMsg delivers a new snapshot to the root model.
type tickMsg struct{ snap screen.Snapshot }

// pump is the only goroutine that sends new data to the screen. It sends at most once per
// interval, only if the data or a displayed age changed, and only when the root model has
// granted credit. Only the pump waits for the program, so sources never do.
type pump struct {
	store   *watch.Store
	live    func() []actions.RunRecord
	history *history
	now     func() time.Time
	pace    atomic.Int64 // a time.Duration
	credit  chan struct{}
	painter *screen.Painter

	lastErrors *causes.LastErrors
	recent     *graphs.Recent

	memory atomic.Pointer[watcher.Memory]
	latest atomic.Pointer[screen.Snapshot]
}

func newPump(o Options, h *history) *pump {
	p := &pump{painter: screen.NewPainter(o.Fleet, o.Systems), store: o.Store, live: o.Runner.Live, history: h, now: o.Env.Now, credit: make(chan struct{}, 1)}
	p.lastErrors = o.Systems.NewLastErrors()
	p.recent = o.Recent
	p.pace.Store(int64(paceFocused))
	p.give()
	return p
}

// give tells the pump that the last snapshot has been handled.
func (p *pump) give() {
	select {
	case p.credit <- struct{}{}:
	default:
	}
}

// run sends snapshots until ctx is done.
func (p *pump) run(ctx context.Context, send func(tea.Msg)) {
	wake, stop := p.store.Subscribe()
	defer stop()
	var reading safe.Group
	defer reading.Wait()

	next := time.Now() // when displayed ages next change; send the first snapshot immediately
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-time.After(time.Until(next)):
		}
		select {
		case <-ctx.Done():
			return
		case <-p.credit:
		}
		select { // the snapshot below covers any pending change
		case <-wake:
		default:
		}
		snap := p.picture()
		if due := p.lastErrors.ListDue(snap.Problems, snap.Now); due != nil {
			reading.Go("read the logs behind failing sites", func() {
				p.lastErrors.Read(ctx, snap.Picture(), due)
				p.store.Touch()
			})
		}
		p.latest.Store(&snap)
		send(tickMsg{snap})
		next = time.Now().Add(aging(snap))
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(time.Duration(p.pace.Load()), time.Duration(len(snap.Fleet.Hosts))*pacePerHost)):
		}
	}
}

// picture takes a snapshot for the screens.
func (p *pump) picture() screen.Snapshot {
	snap := p.painter.Paint(p.store.State(), screen.Ledger{Memory: p.memory.Load(), Runs: merge(p.live(), p.history.runs()), Holds: p.history.holds(), Acks: p.history.acks(), Missed: p.history.late(), Team: p.history.teamState()}, p.now())
	p.lastErrors.Quote(snap.Picture(), snap.Problems, snap.Now)
	snap.Recent = p.recent
	return snap
}

// aging returns the time until displayed ages change. They tick every second while a source
// is stale or a run is in progress, and otherwise every minute.
func aging(s screen.Snapshot) time.Duration {
	for e := range s.State.All() {
		slow := (strings.HasPrefix(e.Source, "swift/") || strings.HasPrefix(e.Source, "registry/")) && e.Err == nil // these are read only every few minutes
		slow = slow || strings.HasPrefix(e.Source, "ssh")                                                           // its page shows ages in minutes
		if e.IsStale(s.Now) && !slow {
			return paceAging
		}
	}
	for _, r := range s.Runs {
		if r.Alive && !r.Status.Final() {
			return paceAging
		}
	}
	return s.Now.Truncate(time.Minute).Add(time.Minute).Sub(s.Now)
}
