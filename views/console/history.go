package console

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

// historyPace is how often the console polls for other consoles' changes.
const historyPace = 3 * time.Second

// history caches the ledger's recent runs and its holds.
type history struct {
	ledger actions.Ledger
	team   actions.Team // may be nil
	turn   sync.Mutex   // held for a whole read, so an older read never overwrites a newer one
	mu     sync.Mutex
	list   []actions.RunRecord
	hosts  map[string]string // hosts currently on hold, with the reason; used to detect expiry
	held   []actions.Hold
	acked  []actions.Ack
	missed []actions.MissedSwitch
	shared actions.TeamState

	loaded atomic.Bool // the ledger has been read

	fleet *fleet.Fleet
	now   func() time.Time
}

func newHistory(o *Options) *history {
	return &history{ledger: o.Env.Ledger, team: o.Env.Team, fleet: o.Fleet, now: o.Env.Now}
}

// successor returns the history for a reloaded fleet, which begins with what this one has read.
func (h *history) successor(o *Options) *history {
	next := newHistory(o)
	next.list = h.runs()
	next.held = h.holds()
	next.acked = h.acks()
	next.missed = h.late()
	next.shared = h.teamState()
	return next
}

func (h *history) runs() []actions.RunRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.list
}

// holds returns all holds in the ledger.
func (h *history) holds() []actions.Hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.held
}

// acks returns the acknowledged problems.
func (h *history) acks() []actions.Ack {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.acked
}

// late returns the proxies that missed a switch.
func (h *history) late() []actions.MissedSwitch {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.missed
}

// teamState returns the last reading of the team's database.
func (h *history) teamState() actions.TeamState {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shared
}

// watch polls the ledger until ctx is done and calls changed after each change. If a read
// fails, the cached data is left unchanged.
func (h *history) watch(ctx context.Context, changed func()) {
	for h.ledger != nil {
		h.read(ctx, changed)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retry.OnBeat(0, historyPace)):
		}
	}
}

func (h *history) read(ctx context.Context, changed func()) {
	h.turn.Lock()
	defer h.turn.Unlock()
	ctx, cancel := context.WithTimeout(actions.OneReading(ctx), deadline)
	defer cancel()
	list, err := screen.ReadRuns(ctx, h.ledger)
	if err != nil {
		return
	}
	holds, err := h.ledger.Holds(ctx)
	if err != nil {
		return
	}
	acks, err := h.ledger.Acks(ctx)
	if err != nil {
		return
	}
	late, err := h.ledger.MissedSwitches(ctx)
	if err != nil {
		return
	}
	var team actions.TeamState
	if h.team != nil {
		team = h.team.State(ctx)
	}
	hosts := alerts.QuietHosts(h.fleet, holds, list, h.now())
	h.mu.Lock()
	same := slices.EqualFunc(h.list, list, sameRun) && maps.Equal(h.hosts, hosts) && slices.EqualFunc(h.held, holds, sameHold) && slices.EqualFunc(h.missed, late, sameLate)
	same = same && slices.EqualFunc(h.acked, acks, func(a, b actions.Ack) bool { return a.Problem == b.Problem && a.Since.Equal(b.Since) })
	same = same && sameTeam(h.shared, team)
	h.list, h.hosts, h.held, h.acked, h.missed, h.shared = list, hosts, holds, acks, late, team
	h.mu.Unlock()
	h.loaded.Store(true)
	if !same {
		changed()
	}
}

func sameHold(a, b actions.Hold) bool {
	return a.Key() == b.Key() && a.Loud == b.Loud && a.Until.Equal(b.Until)
}

func sameTeam(a, b actions.TeamState) bool {
	return (a.Err == nil) == (b.Err == nil) && len(a.Overlaps) == len(b.Overlaps) &&
		slices.EqualFunc(a.Requests, b.Requests, func(x, y actions.Request) bool { return x.ID == y.ID && x.State == y.State })
}

func sameLate(a, b actions.MissedSwitch) bool { return a.Proxy == b.Proxy && a.Want == b.Want }

// sameRun reports whether two records of a run would be displayed the same.
func sameRun(a, b actions.RunRecord) bool {
	return a.ID == b.ID && a.Status == b.Status && a.Alive == b.Alive &&
		slices.EqualFunc(a.Steps, b.Steps, func(x, y actions.StepRecord) bool {
			return x.Status == y.Status && x.Done == y.Done && len(x.Output) == len(y.Output)
		})
}

// merge combines this process's runs with the ledger's, newest first. If a run is in both,
// the live record wins because it is more recent.
func merge(live, recorded []actions.RunRecord) []actions.RunRecord {
	out := slices.Clone(live)
	have := make(map[string]bool, len(live))
	for _, r := range live {
		have[r.ID] = true
	}
	for _, r := range recorded {
		if !have[r.ID] {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b actions.RunRecord) int { return b.Created.Compare(a.Created) })
	return out
}
