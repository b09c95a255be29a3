package team

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"ringside/actions/store/ledger"
	"ringside/actions/store/team/database"
	"ringside/actions/store/timeline"
)

// Events go into the journal first, and from there to the database. The team's observations come back
// into the journal, so a bastion knows the open problems also while the database is gone.

const (
	eventBatch = 200  // sent in one call
	fetchBatch = 5000 // observations fetched in one call
)

// eventRow is an event for swap_events. Without a kind, it is only an observation.
type eventRow struct {
	ID       string        `json:"id"`
	At       int64         `json:"at"`
	Kind     timeline.Kind `json:"kind"`
	Key      string        `json:"key"`
	Value    string        `json:"value"`
	Subjects []string      `json:"subjects,omitempty"`
	Body     string        `json:"body"`
}

func packEvents(u ledger.Unsent) (rows []eventRow) {
	for i, e := range slices.Concat(u.Events, u.Observations) {
		row := eventRow{ID: e.ID, At: stamp(e.At), Key: database.Text(e.Key), Value: database.Text(e.Value), Body: body(e)}
		if i < len(u.Events) {
			row.Kind, row.Subjects = e.Kind, storableTexts(timeline.SubjectsOf(e.Targets))
		}
		rows = append(rows, row)
	}
	return rows
}

func storableTexts(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, database.Text(text))
	}
	return out
}

// swapEvents sends one batch, and fetches up to fetch observations. It reports whether there may be more.
func (l *Ledger) swapEvents(ctx context.Context, fetch int) (more bool, err error) {
	journal, err := l.o.Journal(ctx)
	if err != nil {
		return false, err
	}
	team := filepath.Base(l.dir)
	era, _ := l.DB.Era()
	unsent, err := journal.Unsent(ctx, team, era, eventBatch)
	if err != nil {
		return false, err
	}

	rows, p := packEvents(unsent), object{"after": unsent.Next.Fetched, "limit": fetch}
	if len(rows) > 0 {
		p["events"] = rows
	} else if fetch == 0 {
		return false, nil
	}
	var answer []record
	if err := l.DB.Call(ctx, "swap_events", p, &answer); err != nil || len(rows)+len(answer) == 0 {
		return false, err
	}

	var theirs []timeline.Event
	for _, r := range answer {
		var e timeline.Event
		if decode(r.Body, &e) == nil { // the next change replaces a damaged one
			theirs = append(theirs, e)
		}
		unsent.Next.Fetched = r.Version
	}
	more = len(rows) >= eventBatch || len(answer) == fetchBatch
	return more, journal.Exchanged(ctx, team, unsent.Next, theirs)
}

// sendEvents uploads one batch, if there is any. What fails stays in the journal for the next time.
func (l *Ledger) sendEvents(ctx context.Context) { _, _ = l.swapEvents(ctx, 0) }

func (l *Ledger) swapAllEvents(ctx context.Context) (err error) {
	for more := true; more && err == nil; {
		more, err = l.swapEvents(ctx, fetchBatch)
	}
	return err
}

// Record implements timeline.Store.
func (l *Ledger) Record(ctx context.Context, events ...timeline.Event) error {
	journal, err := l.o.Journal(ctx)
	if err != nil {
		return err
	}
	defer l.sendEvents(ctx)
	return journal.Record(ctx, events...)
}

// Observations implements timeline.Store. Without the database, it returns those last seen.
func (l *Ledger) Observations(ctx context.Context, after int64, keys ...string) ([]timeline.Event, int64, error) {
	journal, err := l.o.Journal(ctx)
	if err != nil {
		return nil, after, err
	}
	_ = l.swapAllEvents(ctx) // State reports it
	return journal.Observations(ctx, after, keys...)
}

// Events implements timeline.Store.
func (l *Ledger) Events(ctx context.Context, q timeline.Query) ([]timeline.Event, error) {
	since, until := q.Range()
	p := object{"since": since, "until": until, "kind": q.Kind, "limit": q.Limit, "oldest": q.Oldest}
	if q.Subjects != nil {
		p["subjects"] = storableTexts(q.Subjects)
	}

	var bodies []string
	if gone := l.DB.Call(ctx, "read_events", p, &bodies); gone != nil {
		journal, err := l.o.Journal(ctx)
		if err != nil {
			return nil, err
		}
		own, err := journal.Events(ctx, q)
		return own, cmp.Or(err, gone)
	}

	var events []timeline.Event
	var damage error
	for _, text := range bodies {
		var e timeline.Event
		if err := decode(text, &e); err != nil {
			damage = err
			continue
		}
		events = append(events, e)
	}
	return events, damage
}
