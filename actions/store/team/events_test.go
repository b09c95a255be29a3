package team

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/team/teamtest"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
)

func expectVerbs(t *testing.T, store timeline.Store, subject, want string) {
	t.Helper()
	events, err := store.Events(t.Context(), timeline.Query{Subjects: []string{subject}, Oldest: true})
	must(t, err)

	var verbs []string
	for _, e := range events {
		verbs = append(verbs, e.Verb)
	}
	if got := strings.Join(verbs, " "); got != want {
		t.Errorf("the events of %s are %q, want %q", subject, got, want)
	}
}

func sighting(target, verb string, at time.Time) timeline.Event {
	return timeline.Event{ID: timeline.Identify(target, verb, at), At: at, Kind: timeline.Problem, Verb: verb, Targets: []fleet.Target{host(target)}, Key: target, Value: verb}
}

func TestWatchersRecordAnEventOnce(t *testing.T) {
	_, _, aoi, ren := pair(t)
	ctx, at := t.Context(), time.Now()
	see := func(verb string, watchers ...*bastion) {
		for _, b := range watchers {
			at = at.Add(time.Second)
			must(t, b.Record(ctx, sighting("h1", verb, at)))
		}
	}

	see("opened", aoi, aoi, ren)
	see("closed", ren, aoi)
	ren.link.Cut(true)
	see("opened", ren, aoi)
	see("closed", aoi, ren)
	if own, err := ren.Events(ctx, timeline.Query{}); len(own) != 4 || !errors.Is(err, actions.ErrNoTeam) {
		t.Errorf("without the database: %d events, %v; want 4, and to hear that others may be missing", len(own), err)
	}

	ren.reconnect()
	expectVerbs(t, aoi.journal, "host:h1", "opened closed opened closed")
	expectVerbs(t, ren, "host:h1", "opened closed opened closed")

	see("opened", aoi)
	if latest, _, err := ren.Observations(ctx, 0); err != nil || len(latest) != 1 || latest[0].Value != "opened" {
		t.Errorf("the colleague knows %+v, %v; want the open problem", latest, err)
	}
}

func TestStoresFilterBeforeTheyLimitAndDropOldEvents(t *testing.T) {
	_, _, aoi, _ := pair(t)
	ctx, now := t.Context(), time.Now()
	must(t, aoi.Hold(ctx, actions.Hold{Target: host("ancient"), Since: now.Add(-timeline.KeepFor - time.Hour)}))
	aoi.reconnect()
	expectVerbs(t, aoi, "host:ancient", "placed")
	for i := range 5 {
		must(t, aoi.Record(ctx, sighting(fmt.Sprint("h", i), "opened", now.Add(time.Duration(i)*time.Second))))
	}

	for _, store := range []timeline.Store{aoi, aoi.journal} {
		expectVerbs(t, store, "host:ancient", "")
		events, err := store.Events(ctx, timeline.Query{Subjects: []string{"host:h0", "host:h1", "host:h4"}, Until: now.Add(3 * time.Second), Limit: 1})
		if err != nil || len(events) != 1 || events[0].Key != "h1" {
			t.Errorf("%T: got %+v, %v; want the event of h1", store, events, err)
		}
	}
}

// A million events over 30 days and 240 hosts, so each host has 139 in a day.
func BenchmarkLastDayOfATarget(b *testing.B) {
	d, dir, now := teamtest.New(b), b.TempDir(), time.Now()
	d.Member("aoi", true)
	aoi := open(b, d.Join(&fleet.Fleet{}, "aoi", d.Direct), dir, "aoi", &world{})

	const numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000000) "
	const subjects = "; INSERT INTO event_subjects SELECT 'host:h' || (seq % 240), at, seq FROM events"
	row := fmt.Sprintf("SELECT 'e' || i, %d + i * 2592000000, 'problem', '%s'", now.AddDate(0, 0, -30).UnixNano(), body(sighting("h7", "opened", now)))
	d.Must("SET search_path = ringside;" + numbers + "INSERT INTO events (id, at, kind, body, key, value, role) " + row + ", '', '', 'aoi' FROM n" + subjects + "; ANALYZE")

	file, err := sql.Open("sqlite", filepath.Join(dir, "ledger.db"))
	must(b, err)
	_, err = file.Exec(numbers + "INSERT INTO events (id, at, kind, body) " + row + " FROM n" + subjects)
	must(b, errors.Join(err, file.Close()))

	for name, store := range map[string]timeline.Store{"ledger": aoi.journal, "team": aoi} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				events, err := store.Events(b.Context(), timeline.Query{Subjects: []string{"host:h7", timeline.WholeFleet}, Since: now.Add(-24 * time.Hour), Limit: 5000})
				if err != nil || len(events) < 130 {
					b.Fatalf("got %d events, %v; want a day's", len(events), err)
				}
			}
		})
	}
}
