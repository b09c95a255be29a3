package console

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/impact"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// How often new data may reach the screen.
const (
	paceFocused   = 250 * time.Millisecond
	paceUnfocused = time.Second
	paceAging     = time.Second // while something on the screen grows older visibly
)

// tickMsg carries a new picture to the root.
type tickMsg struct{ snap screen.Snapshot }

// pump is the one goroutine that brings new data to the screen: at most once per
// pace, only when something changed or grew older, and only when the root has
// given credit for it. Since it alone waits for the program, sources never do.
type pump struct {
	store   *watch.Store
	live    func() []actions.RunRecord
	history *history
	now     func() time.Time
	pace    atomic.Int64 // a time.Duration
	credit  chan struct{}
	painter *screen.Painter
}

func newPump(o Options, h *history) *pump {
	p := &pump{painter: screen.NewPainter(o.Fleet, o.Systems), store: o.Store, live: o.Runner.Live, history: h, now: o.Env.Now, credit: make(chan struct{}, 1)}
	p.pace.Store(int64(paceFocused))
	p.give()
	return p
}

// give tells the pump that the last picture has been dealt with.
func (p *pump) give() {
	select {
	case p.credit <- struct{}{}:
	default:
	}
}

// run sends pictures until ctx is done.
func (p *pump) run(ctx context.Context, send func(tea.Msg)) {
	wake, stop := p.store.Subscribe()
	defer stop()
	next := time.Now() // when the picture looks older; the first one comes at once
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
		select { // what happened meanwhile is in the picture that is taken now
		case <-wake:
		default:
		}
		snap := p.picture()
		send(tickMsg{snap})
		next = time.Now().Add(aging(snap))
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(p.pace.Load())):
		}
	}
}

// picture takes everything that screens draw from.
func (p *pump) picture() screen.Snapshot {
	return p.painter.Paint(p.store.State(), screen.Ledger{Runs: merge(p.live(), p.history.runs()), Holds: p.history.holds(), Acks: p.history.acks(), Late: p.history.late()}, p.now())
}

// aging is the time until the picture looks older although nothing happened:
// seconds count while a source is stale or a run goes on, else only minutes do.
func aging(s screen.Snapshot) time.Duration {
	for e := range s.State.All() {
		slow := (strings.HasPrefix(e.Source, "swift/") || strings.HasPrefix(e.Source, "registry/")) && e.Err == nil // read every few minutes
		slow = slow || strings.HasPrefix(e.Source, "ssh")                                                           // its page shows ages in minutes
		if impact.Stale(e, s.Now) && !slow {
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
