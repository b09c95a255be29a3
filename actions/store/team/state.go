package team

import (
	"context"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/store/team/database"
	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
)

// state is an answer of read_state. The last one is kept in a file, for when the database is gone.
type state struct {
	Role     string            `json:"role"`
	Notes    []note            `json:"notes"`
	Bastions map[string]string `json:"bastions"` // the actors of the latest runs
	Overlaps []actions.Overlap `json:"overlaps"`
	Locks    []lockRow         `json:"locks,omitempty"`
	Requests []requestRow      `json:"requests,omitempty"`
	At       time.Time         `json:"at"`

	err error // why it is not current
}

// read returns the database's state, or else the last one without its locks and requests.
func (l *Ledger) read(ctx context.Context) state {
	return actions.ReadOnce(ctx, l, func() state {
		_ = l.flush(ctx) // if this fails, so does the call
		s := l.fetchState(ctx)
		if s.err == nil && l.owesJournal() {
			if _, s.err = l.mend(ctx); s.err == nil {
				_ = l.flush(ctx)
				s = l.fetchState(ctx)
			}
		}

		switch _, mended := l.DB.Era(); {
		case database.IsOtherFleet(s.err):
			return state{err: s.err}
		case s.err != nil:
			last := l.cached()
			last.err = s.err
			return last
		case mended: // until then, the last state has holds that the database has lost
			l.keep(s)
		}
		return s
	})
}

func (l *Ledger) fetchState(ctx context.Context) state {
	s := state{At: time.Now()}
	err := l.DB.Call(ctx, "read_state", object{"also": l.ownKeys(ctx)}, &s)
	s.err = err

	ahead, _ := l.DB.ClockAhead()
	s.Notes = shiftTimes(s.Notes, -ahead)
	return s
}

// keepEvery is how often an unchanged state is saved, so that its age is right.
const keepEvery = time.Minute

func (l *Ledger) keep(s state) {
	s.Locks, s.Requests = nil, nil
	l.mu.Lock()
	was := l.last
	if was != nil && was.At.After(s.At) {
		l.mu.Unlock()
		return
	}
	due := was == nil || time.Since(l.saved) > keepEvery || !reflect.DeepEqual(was.Notes, s.Notes) || !reflect.DeepEqual(was.Bastions, s.Bastions)
	if l.last = &s; due {
		l.saved = s.At
	}
	l.mu.Unlock()
	if due {
		_ = records.Save(filepath.Join(l.dir, "seen.json"), s) // only the next outage would miss it
	}
}

func (l *Ledger) cached() (s state) {
	_ = load(filepath.Join(l.dir, "seen.json"), &s) // At stays zero
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil && l.last.At.After(s.At) {
		return *l.last
	}
	return s
}

// State implements actions.Team.
func (l *Ledger) State(ctx context.Context) actions.TeamState {
	s := l.read(ctx)
	out := actions.TeamState{Role: sanitize.Line(s.Role), Overlaps: slices.Clone(s.Overlaps), Restore: l.DB.Restore(), At: s.At, Err: s.err}
	ahead, _ := l.DB.ClockAhead()
	out.ClockAhead = ahead.Truncate(time.Second)

	clean(reflect.ValueOf(out.Overlaps))
	for _, row := range s.Requests {
		if q, ok := row.request(s.Role); ok {
			out.Requests = append(out.Requests, q)
		}
	}
	return out
}

// Locks implements actions.Ledger. It includes expired leases. Without the database it returns only
// this machine's locks; State says so.
func (l *Ledger) Locks(ctx context.Context) ([]actions.Lock, error) {
	out, err := l.o.Own.Locks(ctx)
	if err != nil && !errors.As(err, new(*actions.AloneError)) {
		return nil, err
	}
	s := l.read(ctx)
	if s.err == nil {
		err = nil // the team covers the other accounts
	}
	own := len(out)
	for _, row := range s.Locks {
		if !slices.ContainsFunc(out[:own], func(o actions.Lock) bool { return o.Run == row.Run }) {
			out = append(out, row.lock())
		}
	}
	return out, err
}
