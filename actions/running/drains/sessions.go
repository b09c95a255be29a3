package drains

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/webserver"
)

// How long a drain waits for open sessions.
const (
	defaultRequestsLimit = 5 * time.Minute // see fleet.Host.DrainWait
	streamsPace          = 2 * time.Second // listing sessions is more work for HAProxy than counting them
)

// streamsLimit is for the sessions that may never end, and for all of them where somebody is waiting. Tests shorten it.
var streamsLimit = 30 * time.Second

// haste says whether a drain waits for long requests.
type haste int

const (
	patient haste = iota
	hurried       // a rollback or a power cut
)

// requestsLimit returns how long the requests on a server may take.
func (h Host) requestsLimit(s Server) time.Duration {
	front, _ := h.Env.Fleet.Host(s.Front)
	return cmp.Or(front.DrainWait, defaultRequestsLimit)
}

func (h Host) longestWait() (longest time.Duration) {
	for _, s := range h.Servers {
		longest = max(longest, h.requestsLimit(s))
	}
	return longest
}

// sessionWait is the wait for the sessions of one host's drained servers.
type sessionWait struct {
	Host
	servers []Server // those that still answer
	haste   haste
	began   time.Time
}

// openSessions is one reading of them.
type openSessions struct {
	awaited int
	limit   time.Duration // of the awaited ones

	overdue int
	slowAt  string // the host of an HAProxy whose limit for requests is up
}

// awaitSessions lets the open requests end. Sticky visitors keep coming to a drained server, so that is
// disabled first, unless HAProxy would then close its sessions.
func (h Host) awaitSessions(ctx context.Context, pr actions.Progress, out []actions.DrainedServer, how haste) error {
	all, err := h.read(ctx)
	if err != nil {
		return err
	}

	w := sessionWait{Host: h, haste: how, began: time.Now()}
	w.servers = slices.DeleteFunc(slices.Clone(h.Servers), func(s Server) bool {
		now, _ := all.stateOf(s)
		return !slices.ContainsFunc(out, s.is) || now.IsDown
	})
	hasWaitedBefore := actions.DrainNotes(ctx)[actions.NoteCut] != nil
	if hasWaitedBefore || h.isKnownBroken(ctx, all, out) {
		w.haste = hurried
	}

	if err := h.disable(ctx, all, out, func(s Server) bool { return s.IsSticky && !s.EndsSessions }); err != nil {
		return err
	}
	for {
		open := w.count(ctx, all)
		if open.awaited == 0 {
			if err := w.noteCut(ctx, pr, open); err != nil {
				return err
			}
			return h.disable(ctx, all, out, func(s Server) bool { return s.IsSticky })
		}
		if h.endsWithRun && actions.IsEnding(ctx) {
			return nil
		}

		actions.ReportWait(ctx, human.Count(open.awaited, "open session")+" must end, for up to "+human.Span(open.limit))
		pause := pace
		if time.Since(w.began) >= streamsLimit {
			pause = min(streamsPace, streamsLimit)
		}
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
		if all, err = h.read(ctx); err != nil {
			return err
		}
	}
}

// isKnownBroken reports whether the host's requests may hang, so that waiting only delays its repair.
func (h Host) isKnownBroken(ctx context.Context, all balancers, out []actions.DrainedServer) bool {
	isFailing := func(s Server) bool { now, _ := all.stateOf(s); return now.State == webserver.Failing }
	if slices.ContainsFunc(h.Servers, isFailing) || slices.ContainsFunc(out, func(d actions.DrainedServer) bool { return d.IsAdopted }) {
		return true
	}

	hasSessions := func(s Server) bool { now, _ := all.stateOf(s); return now.Sessions > 0 }
	if !slices.ContainsFunc(h.Servers, hasSessions) {
		return false // it makes no difference
	}
	losses, _ := actions.ReadLosses(ctx, h.Env.Ledger) // without them, it gets the longer wait
	return losses[h.Target.Name] != nil
}

func (w sessionWait) count(ctx context.Context, all balancers) (open openSessions) {
	waited := time.Since(w.began)
	for _, s := range w.servers {
		now, _ := all.stateOf(s)
		if now.Sessions == 0 {
			continue
		}

		limit := w.requestsLimit(s)
		if w.haste == hurried {
			limit = min(limit, streamsLimit)
		}
		streams := 0
		if waited >= min(limit, streamsLimit) && w.haste == patient {
			streams = min(now.Sessions, countStreams(ctx, all, s))
		}

		requests := now.Sessions - streams
		if waited >= limit || requests == 0 {
			open.overdue += now.Sessions
			if requests > 0 && w.haste == patient {
				open.slowAt = s.Front
			}
			continue
		}
		open.awaited += requests
		open.limit = max(open.limit, limit)
	}
	return open
}

// countStreams returns 0 if HAProxy does not say, so that all sessions get the longer wait.
func countStreams(ctx context.Context, all balancers, s Server) int {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	counts, _ := all[s.Front].CountStreams(ctx, []string{s.Name})
	return counts[s.Name]
}

// noteCut tells the verdict of the sessions that have outlasted the wait.
func (w sessionWait) noteCut(ctx context.Context, pr actions.Progress, open openSessions) error {
	notes := actions.DrainNotes(ctx)
	if open.overdue == 0 && notes[actions.NoteCut] == nil {
		return nil
	}
	if open.overdue == 0 {
		return actions.SaveDrainNotes(ctx, notes.Without(actions.NoteCut))
	}

	sessions := human.Count(open.overdue, "session")
	waited := human.Span(time.Since(w.began).Round(time.Second))
	pr.Log("%s still open after %s", sessions, waited)

	line := fmt.Sprintf("May have been cut: %s on %s, still open after a drain of %s.", sessions, w.Target.Name, waited)
	if open.slowAt != "" {
		line += ` To wait longer for requests, set "drain_wait" for ` + open.slowAt + "."
	}
	return actions.SaveDrainNotes(ctx, notes.With(actions.NoteCut, line))
}
