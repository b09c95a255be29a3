package containers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Limits on one search through log lines that are not loaded.
const (
	huntLimit = time.Minute
	huntMost  = 20_000_000 // lines
	huntLead  = 5          // lines of context shown before a match
)

// hunt searches the unloaded part of the logs for the last match before the loaded lines, or
// the first match after them. It retains only timestamps.
type hunt struct {
	cancel context.CancelCauseFunc
	match  func(string) bool
	touch  func()
	ahead  bool         // search after the loaded lines
	lines  atomic.Int64 // lines searched

	mu       sync.Mutex
	at, lead time.Time // time of the best match so far, and of its first line of context
}

// hunted is the result of a hunt.
type hunted struct {
	of      *hunt
	reached []time.Time // how far the search got in each stream; zero means the end of the log
	err     error
}

// seek starts a hunt, resuming where the last one for the same query stopped.
func (l *logs) seek(ahead bool) tea.Cmd {
	if l.hunt != nil || l.waiting {
		return nil
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	h := &hunt{cancel: cancel, match: kit.Matching(l.Query), touch: l.s.touch, ahead: ahead}
	l.hunt = h
	items, engines, from := l.items(), l.s.engines, make([]time.Time, len(l.streams))
	for i, st := range l.streams {
		if from[i] = st.sought; from[i].IsZero() {
			from[i] = l.edge(st)
		}
		if ahead {
			from[i] = l.end
		}
	}
	return func() tea.Msg {
		ctx, done := context.WithTimeout(ctx, huntLimit)
		defer done()
		out := hunted{of: h, reached: from}
		read := h.before
		if ahead {
			read = h.after
		}
		out.err = readEach(engines, items, func(i int, e engine) (err error) {
			out.reached[i], err = read(ctx, e, items[i].c, from[i])
			return err
		})
		if cause := context.Cause(ctx); cause != nil {
			out.err = cause
		}
		return out
	}
}

// found records a match if it is closer than the matches in other containers.
func (h *hunt) found(at, lead time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.at.IsZero() || at.After(h.at) != h.ahead {
		h.at, h.lead = at, lead
	}
}

// beaten reports whether a match has already been found that is closer than any possible
// match beyond edge.
func (h *hunt) beaten(edge time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.at.IsZero() && edge.After(h.at) == h.ahead
}

// saw counts a line and periodically wakes the screen.
func (h *hunt) saw() {
	switch n := h.lines.Add(1); {
	case n >= huntMost:
		h.cancel(context.DeadlineExceeded)
	case n%50_000 == 0:
		h.touch()
	}
}

// before finds the last match before until. Engines can only read a log forwards, so it
// requests progressively older and longer time windows.
func (h *hunt) before(ctx context.Context, e engine, c *docker.Container, until time.Time) (time.Time, error) {
	for from, span := until, pastSpan; ; span *= pastGrow {
		since := from.Add(-span)
		var at, lead time.Time
		var recent [huntLead]time.Time // ring buffer of the preceding lines' times
		n := 0
		err := e.Logs(ctx, c.ID, docker.LogOptions{Since: since, Until: until, Stdout: true, Stderr: true}, func(x docker.LogLine) {
			if !x.At.Before(until) {
				return
			}
			h.saw()
			recent[n%huntLead] = x.At
			n++
			if h.match(x.Text) {
				at, lead = x.At, recent[n%huntLead]
				if lead.IsZero() {
					lead = recent[0]
				}
			}
		})
		switch {
		case err != nil:
			return until, err
		case !at.IsZero():
			h.found(at, lead)
			return at, nil
		case since.Before(c.Created) || span > pastEver:
			return time.Time{}, nil
		case h.beaten(since):
			return since, nil
		}
		until = since
	}
}

// after finds the first match after since.
func (h *hunt) after(ctx context.Context, e engine, c *docker.Container, since time.Time) (time.Time, error) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	last, over := since, false
	err := e.Logs(ctx, c.ID, docker.LogOptions{Since: since, Stdout: true, Stderr: true}, func(x docker.LogLine) {
		if over || !x.At.After(since) {
			return
		}
		h.saw()
		if h.match(x.Text) {
			h.found(x.At, last)
		}
		if last = x.At; h.beaten(last) || h.match(x.Text) {
			over = true
			enough()
		}
	})
	if over {
		return last, nil
	}
	return time.Time{}, err
}

// hunted shows the match, or reports how far the search got.
func (l *logs) hunted(m hunted) tea.Cmd {
	if m.of != l.hunt {
		return nil
	}
	l.hunt = nil
	m.of.cancel(nil)
	if !m.of.at.IsZero() {
		l.goal = m.of.at
		return l.from(m.of.lead)
	}
	lines := human.Count(m.of.lines.Load(), "line")
	if m.of.lines.Load() == 0 { // the whole log is loaded
		lines = human.Count(l.Pane.Len(), "line")
	}
	switch {
	case m.err == nil && !m.of.ahead && l.apart: // newer lines are not loaded either
		return l.seek(true)
	case m.err == nil && m.of.ahead:
		l.whole = true
		return screen.Notice("no other match: searched " + lines + ", up to now")
	case m.err == nil:
		l.whole = true
		return screen.Notice("no earlier match: searched " + lines + ", back to the start")
	}
	back := time.Time{}
	for i, st := range l.streams {
		if !m.of.ahead {
			st.sought = m.reached[i]
		}
		if m.reached[i].After(back) {
			back = m.reached[i]
		}
	}
	text := fmt.Sprintf("no match yet: searched %s", lines)
	if !m.of.ahead {
		text += ", back to " + back.Local().Format(time.DateTime) + "; N continues"
	}
	if !errors.Is(m.err, context.DeadlineExceeded) && !errors.Is(m.err, errStopped) {
		return screen.Error(text + "; " + fleet.Reason(m.err))
	}
	return screen.Notice(text)
}

var errStopped = errors.New("stopped")

// again resets the progress of the previous search.
func (l *logs) again() {
	l.whole = false
	for _, st := range l.streams {
		st.sought = time.Time{}
	}
}
