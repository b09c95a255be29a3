package console

import (
	"testing"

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
