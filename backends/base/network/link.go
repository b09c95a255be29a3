package network

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/safe"
)

// probeLimit is how long a server may take to show that its connection has not been lost.
const probeLimit = 4 * time.Second

// Link is the connection to a remote server, across reconnects. Errors are reworded and swallowed on their
// way up, so backends report here, and callers ask FindLost whether a failure was the connection's.
type Link struct {
	Name  string
	Probe func(context.Context) error // returns nil if the server answers now

	breaks atomic.Int64
}

// NoteBreak reports that the connection has ended unasked, or could not be made.
func (l *Link) NoteBreak() { l.breaks.Add(1) }

// NoteRequest reports that the work of ctx is about to depend on the link.
func (l *Link) NoteRequest(ctx context.Context) {
	u := usageOf(ctx)
	if u == nil {
		return
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if !slices.ContainsFunc(u.used, func(first firstUse) bool { return first.link == l }) {
		u.used = append(u.used, firstUse{l, l.breaks.Load()})
	}
}

// NoteResponse reports that the server has answered.
func (l *Link) NoteResponse(ctx context.Context) {
	if reached, isTracked := ctx.Value(reachedKey{}).(*Reached); isTracked {
		reached.links.Store(l, true)
	}
}

// Answers probes the server, whether or not ctx has ended.
func (l *Link) Answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(Untracked(context.WithoutCancel(ctx)), probeLimit)
	defer cancel()
	return l.Probe(ctx) == nil
}

// Reached is the set of links on which a run has had an answer. Only those can be lost.
type Reached struct{ links sync.Map }

type reachedKey struct{}

// Track returns a context whose answers are noted in r.
func (r *Reached) Track(ctx context.Context) context.Context {
	return context.WithValue(ctx, reachedKey{}, r)
}

// Has reports whether a link is in the set.
func (r *Reached) Has(l *Link) bool {
	_, isReached := r.links.Load(l)
	return isReached
}

// Forget removes a link, until it answers again.
func (r *Reached) Forget(l *Link) { r.links.Delete(l) }

// ListOthers returns up to limit links that are not among the given ones.
func (r *Reached) ListOthers(except []*Link, limit int) (others []*Link) {
	for key := range r.links.Range {
		if l := key.(*Link); !slices.Contains(except, l) {
			others = append(others, l)
		}
		if len(others) == limit {
			break
		}
	}
	return others
}

// usage holds the links that one attempt at a piece of work has depended on.
type usage struct {
	reached *Reached

	mu   sync.Mutex
	used []firstUse
}

type firstUse struct {
	link   *Link
	breaks int64 // until then
}

type usageKey struct{}

func usageOf(ctx context.Context) *usage {
	u, _ := ctx.Value(usageKey{}).(*usage)
	return u
}

// BeginAttempt returns the context for one attempt, about which FindLost can be asked. It changes nothing
// unless ctx comes from Track.
func BeginAttempt(ctx context.Context) context.Context {
	reached, isTracked := ctx.Value(reachedKey{}).(*Reached)
	if !isTracked {
		return ctx
	}
	return context.WithValue(ctx, usageKey{}, &usage{reached: reached})
}

// Untracked returns a context for requests on which the result of the attempt does not depend.
func Untracked(ctx context.Context) context.Context {
	return context.WithValue(ctx, usageKey{}, (*usage)(nil))
}

// listUsed returns the links that the attempt of ctx has used, and could lose.
func listUsed(ctx context.Context) []firstUse {
	u := usageOf(ctx)
	if u == nil {
		return nil
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(u.used), func(first firstUse) bool { return !u.reached.Has(first.link) })
}

func (first firstUse) hasBroken() bool { return first.link.breaks.Load() != first.breaks }

// HasBroken is like WasLost, but goes by what is known, and sends nothing.
func HasBroken(ctx context.Context) bool {
	return slices.ContainsFunc(listUsed(ctx), firstUse.hasBroken)
}

// FindLost returns the links that have broken since the attempt first used them, or are silent now. That
// takes a round trip, so ask only after a failure.
func FindLost(ctx context.Context) (lost []*Link) {
	used := listUsed(ctx)
	if !errors.Is(ctx.Err(), context.Canceled) {
		safe.Each("probe a server", used, safe.AllAtOnce, func(_ int, first firstUse) {
			if !first.hasBroken() && !first.link.Answers(ctx) {
				first.link.NoteBreak()
			}
		})
	}

	for _, first := range used {
		if first.hasBroken() {
			lost = append(lost, first.link)
		}
	}
	return lost
}

// WasLost reports whether a lost connection may explain a failure within the attempt. The failure then proves
// nothing, and must be returned, so that the attempt can be repeated.
func WasLost(ctx context.Context) bool { return FindLost(ctx) != nil }
