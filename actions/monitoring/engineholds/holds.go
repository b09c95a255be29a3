package engineholds

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/store/timeline"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// LongestSilence is how long a hold without an end silences alerts on other machines than its own.
const LongestSilence = 24 * time.Hour

// Ledger is a ledger whose holds on services, hosts and engines are also on their engines. It lists those
// of other machines from the latest readings, and sends a request only to withdraw a removed one.
type Ledger struct {
	actions.Ledger
	Board    *Board
	Timeline timeline.Store      // of the same account
	Fleet    func() *fleet.Fleet // its result is nil until a fleet is loaded

	IsReadOnly func() bool // if so, reading the holds changes no engine

	withdrawals sync.Map // when each was last tried, by its volume
}

// IsShared reports whether a hold is one that engines keep. Those of runs stay with their runs.
func IsShared(f *fleet.Fleet, h actions.Hold) bool {
	if f == nil || f.Team != nil || h.Purpose != "" {
		return false
	}
	kinds := []string{fleet.KindService, fleet.KindHost, fleet.KindEngine}
	return slices.Contains(kinds, h.Target.Kind) && record.EnginesOf(f, h.Target) != nil
}

// Hold implements actions.Ledger. After an *actions.UndeclaredError, the hold stands on this machine.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	if err := l.Ledger.Hold(ctx, h); err != nil || !IsShared(l.Fleet(), h) {
		return err
	}

	if err := l.declare(ctx, h, declarationOf(h)); err != nil {
		return &actions.UndeclaredError{Consequence: "Ringside on other machines will not know of this hold", Err: err}
	}
	return nil
}

// Release implements actions.Ledger. If another machine has placed the hold, the engine keeps a note of its
// removal for that machine. Otherwise the hold is simply deleted there.
func (l *Ledger) Release(ctx context.Context, h actions.Hold, by string) error {
	if err := l.Ledger.Release(ctx, h, by); err != nil || !IsShared(l.Fleet(), h) {
		return err
	}

	var removal *record.Declaration
	if isFromElsewhere := h.IsDeclared; isFromElsewhere {
		removal = declarationOf(h)
		removal.RemovedBy = cmp.Or(by, "unknown")
	}
	if err := l.declare(ctx, h, removal); err != nil {
		return &actions.UndeclaredError{Consequence: "other machines may keep this hold; once its engine answers, list the holds here to update them", Err: err}
	}
	return nil
}

// declarationOf masks secrets, since everybody with access to the engine can read it.
func declarationOf(h actions.Hold) *record.Declaration {
	h.ID = h.Key()
	h.Why = redact.Free(secrets.Mask(h.Why))
	return &record.Declaration{At: time.Now().UTC(), Hold: &h}
}

// declare replaces whatever the engines say of a hold. The ledger has changed, so it ignores the caller's deadline.
func (l *Ledger) declare(ctx context.Context, h actions.Hold, d *record.Declaration) error {
	isOfHold := func(old record.Declaration) bool {
		return old.Hold != nil && old.Hold.ID == cmp.Or(h.PostOf, h.Key())
	}
	return onEach(context.WithoutCancel(ctx), l.Board.enginesOf(l.Fleet(), h.Target), func(ctx context.Context, _ string, e *docker.Engine) error {
		return replace(ctx, e, d, isOfHold)
	})
}

// Holds implements actions.Ledger. It drops this machine's holds that another machine has removed or renewed,
// and adds those that only the engines have.
func (l *Ledger) Holds(ctx context.Context) ([]actions.Hold, error) {
	holds, err := l.Ledger.Holds(ctx)
	declarations := l.listKnown()
	if err != nil || declarations == nil {
		return holds, err
	}

	holds = slices.DeleteFunc(holds, func(h actions.Hold) bool {
		by, hasEnded := findEnd(h, declarations)
		isOfThisAccount := h.Account == "" && !h.Posted
		if hasEnded && isOfThisAccount {
			_ = l.Ledger.Release(ctx, h, by) // or the next reading does
		}
		return hasEnded
	})

	for _, d := range declarations {
		h := *d.Hold
		if _, hasEnded := findEnd(h, declarations); hasEnded || !h.Stands(time.Now()) {
			continue
		}

		i := slices.IndexFunc(holds, func(known actions.Hold) bool { return cmp.Or(known.PostOf, known.Key()) == h.ID })
		switch {
		case i < 0 && l.wasReleasedHere(ctx, h):
			l.withdraw(ctx, d)
		case i < 0:
			holds = append(holds, h)
		case i >= 0 && holds[i].Account != "": // another local account's: it silences alerts only once an engine has it
			holds[i].IsDeclared = !h.Loud
		}
	}

	slices.SortStableFunc(holds, func(a, b actions.Hold) int { return a.Since.Compare(b.Since) })
	return holds, nil
}

// listKnown returns the holds and removals in the engines' latest readings, in this fleet's names.
func (l *Ledger) listKnown() (known []record.Declaration) {
	f, set := l.Fleet(), l.Board.engines()
	if f == nil || f.Team != nil || set == nil {
		return nil
	}

	for _, spec := range f.Engines {
		e, isConfigured := set.Engine(spec.Name)
		if !isConfigured {
			continue
		}

		records, _ := e.KnownRecords()
		for _, d := range record.Declarations(records) {
			if d.Hold == nil {
				continue
			}
			if target, isKnown := record.Localise(f, spec.Name, d.Hold.Target); isKnown {
				d.Hold = adopt(*d.Hold, target, convertTimes(e, d))
				known = append(known, d)
			}
		}
	}
	return known
}

// adopt returns a hold from an engine, whose text anybody there may have written. Since stays as it is,
// because it tells a hold from its renewal.
func adopt(h actions.Hold, target fleet.Target, times holdTimes) *actions.Hold {
	hasOutlastedSilence := times.until.IsZero() && time.Since(times.since) > LongestSilence
	return &actions.Hold{
		ID:         sanitize.Line(h.ID),
		Target:     target,
		By:         sanitize.Line(h.By),
		Why:        sanitize.Line(h.Why),
		Since:      h.Since,
		Until:      times.until,
		Loud:       h.Loud || hasOutlastedSilence,
		IsDeclared: true,
	}
}

// findEnd reports whether a hold was removed on another machine, and by whom, or renewed there.
func findEnd(h actions.Hold, declarations []record.Declaration) (by string, hasEnded bool) {
	for _, d := range declarations {
		isRemoval := d.RemovedBy != "" && d.Hold.Since.Equal(h.Since)
		isLater := d.Hold.Since.After(h.Since)
		if d.Hold.ID == cmp.Or(h.PostOf, h.Key()) && (isRemoval || isLater) {
			return sanitize.Line(d.RemovedBy), true
		}
	}
	return "", false
}

// wasReleasedHere recognises the copy of a hold that was removed while its engine was away.
func (l *Ledger) wasReleasedHere(ctx context.Context, h actions.Hold) bool {
	const mostEvents, clockDoubt = 1000, time.Hour
	events, _ := l.Timeline.Events(ctx, timeline.Query{Kind: timeline.Hold, Since: h.Since.Add(-clockDoubt), Limit: mostEvents})
	release := timeline.HoldExpired(h).ID // a hold's removal and its expiry have the same event ID
	return slices.ContainsFunc(events, func(e timeline.Event) bool { return e.ID == release })
}

// withdraw tells the engines of a removal that they have missed.
func (l *Ledger) withdraw(ctx context.Context, d record.Declaration) {
	const retryAfter = time.Minute // the engine may be away again
	tried, wasTried := l.withdrawals.Load(d.Volume)
	isTooSoon := wasTried && time.Since(tried.(time.Time)) < retryAfter
	if l.IsReadOnly() || isTooSoon {
		return
	}
	l.withdrawals.Store(d.Volume, time.Now())

	removal := declarationOf(*d.Hold)
	removal.RemovedBy = "unknown"
	isIt := func(other record.Declaration) bool { return other.Volume == d.Volume }
	_ = onEach(context.WithoutCancel(ctx), l.Board.enginesOf(l.Fleet(), d.Hold.Target), func(ctx context.Context, _ string, e *docker.Engine) error {
		records, err := e.Records(ctx) // the last reading may be from before the removal
		if !slices.ContainsFunc(record.Declarations(records), isIt) {
			return err
		}
		return replace(ctx, e, removal, isIt)
	}) // or a later reading does
}

// Reconcile tells the engines of the holds that they have missed, or lost to a prune.
func (l *Ledger) Reconcile(ctx context.Context) {
	holds, _ := l.Holds(ctx) // the caller reads them next
	for _, h := range holds {
		isOwn := !h.IsDeclared && !h.Posted
		if isOwn && IsShared(l.Fleet(), h) && l.isMissingOnEngine(h) {
			_ = l.declare(ctx, h, declarationOf(h)) // or the next call does
		}
	}
}

func (l *Ledger) isMissingOnEngine(h actions.Hold) bool {
	isIt := func(d record.Declaration) bool {
		return d.Hold != nil && d.Hold.ID == h.Key() && d.Hold.Since.Equal(h.Since)
	}
	for _, e := range l.Board.enginesOf(l.Fleet(), h.Target) {
		if records, isRead := e.KnownRecords(); isRead && !slices.ContainsFunc(record.Declarations(records), isIt) {
			return true
		}
	}
	return false
}
