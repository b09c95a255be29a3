package console

import (
	"slices"
	"testing"
	"time"

	"ringside/keymap"
)

func TestAJournalShowsTheKeysOfLogs(t *testing.T) {
	d := newJournalDialog(&outputDialog{}, nil)
	d.keys, _ = keymap.New(keymap.Table, nil)
	for id, want := range map[keymap.ID]string{keymap.Filter: "&", keymap.Search: "/", keymap.Back: "esc"} {
		if got := d.keyOf(id); got != want {
			t.Errorf("%s is shown as %q, want %q", id, got, want)
		}
	}
}

func TestJournalsAreMergedByTheirOwnTimes(t *testing.T) {
	var got []string
	for _, l := range parseJournal([]string{"2026-03-01T10:00:09+0000 a app: panic", "  at main", "2026-03-01T19:00:05+09:00 b app: up"}, time.Now()) {
		got = append(got, l.At.UTC().Format("15:04:05 ")+l.Text)
	}
	if want := []string{"10:00:05 b app: up", "10:00:09 a app: panic", "10:00:09   at main"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
