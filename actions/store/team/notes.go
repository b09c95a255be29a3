package team

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/store/team/database"
	"ringside/backends/base/sanitize"
)

// Kinds of notes. They are stored, so they never change.
const (
	kindHold   = "hold"
	kindAck    = "ack"
	kindMissed = "missed"
)

// note is a hold, an acknowledgement, or the missed switches of a service. Its times are by the database's
// clock there, and by this machine's here. Those in its body are by its author's.
type note struct {
	Kind  string    `json:"kind"`
	Key   string    `json:"key"`
	Body  string    `json:"body"`
	Gone  bool      `json:"gone"` // the body is what was released, if the database had it
	Until time.Time `json:"until,omitzero"`
	At    time.Time `json:"at"`
}

// holdBody is a hold with the fields that its JSON leaves out.
type holdBody struct {
	actions.Hold
	Purpose string       `json:"purpose,omitempty"`
	Keys    actions.Keys `json:"keys"`
	On      actions.Keys `json:"on,omitempty"`
}

func (l *Ledger) holdNote(ctx context.Context, h actions.Hold) note {
	env := *l.o.Env()
	env.Fleet = l.o.Fleet
	identity.Resolve(ctx, &env, h.Target)
	return note{Kind: kindHold, Key: database.Text(h.Key()), Until: h.Until,
		Body: body(holdBody{h, h.Purpose, identity.KeysOf(&env, h.Target), identity.CarriersOf(&env, h.Target)})}
}

func ackNote(a actions.Ack) note {
	return note{Kind: kindAck, Key: database.Text(a.Key()), Body: body(a), Until: a.Until}
}

func missedNote(service string, list []actions.MissedSwitch) note {
	return note{Kind: kindMissed, Key: database.Text(service), Body: body(list), Gone: len(list) == 0}
}

func byService(list []actions.MissedSwitch) map[string][]actions.MissedSwitch {
	out := map[string][]actions.MissedSwitch{}
	for _, m := range list {
		out[m.Proxy.Scope] = append(out[m.Proxy.Scope], m)
	}
	return out
}

// write stores a note in the journal, by calling own, and in the database. If that is gone, the
// note stays in the outbox, and is no error: State says that the others cannot see it.
func (l *Ledger) write(ctx context.Context, n note, own func() error) error {
	l.flushing.Lock()
	defer l.flushing.Unlock()
	behind := l.flushNotes(ctx)
	n.At = time.Now()
	file := fmt.Sprintf("note-%020d-%s.json", n.At.UnixNano(), short(n.Kind+n.Key))
	err := l.put(file, n)
	if err == nil {
		err = own()
	}
	if err != nil {
		l.drop(file)
		return err
	}

	if behind == nil {
		behind = l.uploadNotes(ctx, []note{n}, object{})
	}
	if database.IsOtherFleet(behind) { // it must not wait for the right fleet's next command
		l.drop(file)
		return nil
	} else if behind == nil {
		l.drop(file)
	}

	if n.Gone {
		l.rememberEnding(n)
	}
	s := l.cached()
	s.Notes = append(slices.Clip(s.Notes), n) // in case the database goes before the next reading
	l.keep(s)
	return nil
}

// uploadNotes calls write_notes, with further arguments.
func (l *Ledger) uploadNotes(ctx context.Context, notes []note, arguments object) error {
	if _, isKnown := l.DB.ClockAhead(); !isKnown {
		if err := l.DB.Ping(ctx); err != nil {
			return err
		}
	}

	ahead, _ := l.DB.ClockAhead()
	arguments["notes"] = shiftTimes(notes, ahead)
	return l.DB.Call(ctx, "write_notes", arguments, nil)
}

// shiftTimes returns notes by another clock.
func shiftTimes(notes []note, by time.Duration) []note {
	notes = slices.Clone(notes)
	for i, n := range notes {
		notes[i].At = n.At.Add(by)
		if !n.Until.IsZero() {
			notes[i].Until = n.Until.Add(by)
		}
	}
	return notes
}

// convertEnd returns the end in the note's body, by this machine's clock.
func (n note) convertEnd(inBody time.Time) time.Time {
	if isSameClock := n.Until.Sub(inBody).Abs() < time.Millisecond; isSameClock { // the database drops nanoseconds
		return inBody
	}
	return n.Until
}

func (l *Ledger) flushNotes(ctx context.Context) error {
	files, notes := waiting[note](l, "note-*.json")
	if len(notes) == 0 {
		return nil
	}
	err := l.uploadNotes(ctx, notes, object{"late": true})
	for i := 0; i < len(files) && err == nil; i++ {
		l.drop(files[i])
	}
	return err
}

// ownKeys returns the keys of this machine's notes. The database also reports those that are over.
func (l *Ledger) ownKeys(ctx context.Context) (keys []string) {
	holds, _ := l.o.Own.Holds(ctx) // the callers report errors
	acks, _ := l.o.Own.Acks(ctx)
	missed, _ := l.o.Own.MissedSwitches(ctx)
	for _, h := range holds {
		keys = append(keys, database.Text(cmp.Or(h.PostOf, h.Key())))
	}
	for _, a := range acks {
		keys = append(keys, database.Text(a.Key()))
	}
	return slices.AppendSeq(keys, maps.Keys(byService(missed)))
}

// notes returns the team's notes of one kind, with those that wait in the outbox, by key. current
// says whether the database has answered.
func (l *Ledger) notes(ctx context.Context, kind string) (by map[string]note, current bool) {
	s := l.read(ctx)
	_, unsent := waiting[note](l, "note-*.json")
	by = map[string]note{}
	for _, n := range slices.Concat(s.Notes, unsent) {
		if n.Kind == kind {
			by[n.Key] = n
		}
	}
	return by, s.err == nil && !l.o.ReadOnly
}

func (n note) stands() bool { return !n.Gone && (n.Until.IsZero() || n.Until.After(time.Now())) }

// replaces reports whether the note is about a record of this machine, or later than it. was is the
// time in the note's body, which tells even if the clocks differ.
func (n note) replaces(since, was time.Time) bool { return since.Equal(was) || !n.At.Before(since) }

// Hold implements actions.Ledger.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	return l.write(ctx, l.holdNote(ctx, h), func() error { return l.o.Own.Hold(ctx, h) })
}

// Release implements actions.Ledger. Anyone may release a team's hold; the database records who did.
func (l *Ledger) Release(ctx context.Context, h actions.Hold, by string) error {
	return l.write(ctx, note{Kind: kindHold, Key: database.Text(h.Key()), Gone: true}, func() error { return l.o.Own.Release(ctx, h, by) })
}

// Holds implements actions.Ledger. Without the database, it includes the holds last seen.
func (l *Ledger) Holds(ctx context.Context) (out []actions.Hold, err error) {
	own, err := l.o.Own.Holds(ctx)
	if err != nil {
		return nil, err
	}
	notes, current := l.notes(ctx, kindHold)
	theirs := map[string]actions.Hold{}
	for key, n := range notes {
		var b holdBody
		if bad := decode(n.Body, &b); n.stands() {
			err = errors.Join(err, bad)
		}
		h := b.Hold
		h.ID = sanitize.Line(key)
		h.Until = n.convertEnd(h.Until)
		h.Purpose, h.Keys, h.On, h.Account, h.Team = b.Purpose, b.Keys, b.On, "", true
		if theirs[key] = h; n.stands() {
			out = append(out, h)
		}
	}
	for _, h := range own {
		key := cmp.Or(h.PostOf, h.Key())
		switch n, shared := notes[key]; {
		case !shared, h.Posted && !h.Since.Equal(theirs[key].Since), !n.replaces(h.Since, theirs[key].Since):
			out = append(out, h)
		case current && !n.stands() && h.Account == "":
			_ = l.o.Own.Release(ctx, h, "") // the next reading tries again
		}
	}
	slices.SortStableFunc(out, func(a, b actions.Hold) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Key(), b.Key()))
	})
	return out, err
}

// Acknowledge implements actions.Ledger.
func (l *Ledger) Acknowledge(ctx context.Context, a actions.Ack) error {
	return l.write(ctx, ackNote(a), func() error { return l.o.Own.Acknowledge(ctx, a) })
}

// Unacknowledge implements actions.Ledger.
func (l *Ledger) Unacknowledge(ctx context.Context, a actions.Ack, by string) error {
	return l.write(ctx, note{Kind: kindAck, Key: database.Text(a.Key()), Gone: true}, func() error { return l.o.Own.Unacknowledge(ctx, a, by) })
}

// Acks implements actions.Ledger.
func (l *Ledger) Acks(ctx context.Context) ([]actions.Ack, error) {
	out, err := l.o.Own.Acks(ctx)
	if err != nil {
		return nil, err
	}
	notes, _ := l.notes(ctx, kindAck)
	for key, n := range notes {
		var a actions.Ack
		readable := decode(n.Body, &a) == nil
		a.Until = n.convertEnd(a.Until)
		out = slices.DeleteFunc(out, func(o actions.Ack) bool { return o.Key() == key && (n.stands() || n.replaces(o.Since, a.Since)) })
		if n.stands() && readable {
			out = append(out, a)
		}
	}
	slices.SortStableFunc(out, func(a, b actions.Ack) int { return cmp.Or(a.Until.Compare(b.Until), cmp.Compare(a.Problem, b.Problem)) })
	return out, nil
}

// SetMissedSwitches implements actions.Ledger.
func (l *Ledger) SetMissedSwitches(ctx context.Context, service string, list []actions.MissedSwitch) error {
	return l.write(ctx, missedNote(service, list), func() error { return l.o.Own.SetMissedSwitches(ctx, service, list) })
}

// MissedSwitches implements actions.Ledger.
func (l *Ledger) MissedSwitches(ctx context.Context) (out []actions.MissedSwitch, err error) {
	own, err := l.o.Own.MissedSwitches(ctx)
	if err != nil {
		return nil, err
	}
	notes, _ := l.notes(ctx, kindMissed)
	all := byService(own)
	for service, n := range notes {
		var list []actions.MissedSwitch
		if !n.Gone {
			err = errors.Join(err, decode(n.Body, &list))
		}
		all[service] = list
	}
	out = slices.Concat(slices.Collect(maps.Values(all))...)
	slices.SortStableFunc(out, func(a, b actions.MissedSwitch) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Proxy.Key(), b.Proxy.Key()))
	})
	return out, err
}
