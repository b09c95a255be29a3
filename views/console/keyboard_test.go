package console

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/keymap"
)

// TestPastesAreMarked reads input in successive chunks, as a terminal sends it.
func TestPastesAreMarked(t *testing.T) {
	marked := func(s string) string { return pasteStart + s + pasteEnd }
	burst := func(s string) string { return string(encodeBurst([]byte(s))) }
	long := strings.Repeat("yes\r", 300)
	for name, c := range map[string]struct{ pieces, want []string }{
		"a key":                    {[]string{"y"}, []string{"y"}},
		"keys of a slow link":      {[]string{"jj\r", "6s", "y\r"}, []string{"jj\r", "6s", "y\r"}},
		"a key held down":          {[]string{"jjjjjjjjjjjjjj"}, []string{"jjjjjjjjjjjjjj"}},
		"arrows":                   {[]string{"\x1b[A\x1b[B\x1b[C\x1bOA\x1bOB\x1bOC\x1b"}, []string{"\x1b[A\x1b[B\x1b[C\x1bOA\x1bOB\x1bOC\x1b"}},
		"marked by the terminal":   {[]string{marked("swap\r")}, []string{marked("swap\r")}},
		"not marked":               {[]string{"swap\r"}, []string{burst("swap\r")}},
		"two words":                {[]string{"請求書"}, []string{burst("請求書")}},
		"typed ahead":              {[]string{"/swap\r", ":pow"}, []string{burst("/swap\r"), burst(":pow")}},
		"with arrows":              {[]string{"3\x1b[B/a"}, []string{burst("3\x1f/a")}},
		"with an answer":           {[]string{"ab\x1b[?62;22cc"}, []string{burst("abc") + "\x1b[?62;22c"}},
		"an answer in two":         {[]string{"\x1b]11;rgb:00", "00/0000/0000\x07"}, []string{"", "\x1b]11;rgb:0000/0000/0000\x07"}},
		"a mark in two":            {[]string{"\x1b[200~a\x1b[20", "1~", "y"}, []string{marked("a"), "", "y"}},
		"an end of its own":        {[]string{pasteStart + "a" + pasteEnd + "y\r" + pasteEnd}, []string{marked("ay\r")}},
		"keys of its own":          {[]string{pasteStart + "a\x1b[3~\x1bOP" + pasteEnd}, []string{marked("a")}},
		"long, its end is a key":   {[]string{long, "y"}, []string{marked(long), marked("y")}},
		"long, ended by itself":    {[]string{pasteStart + long + pasteEnd, "y\r"}, []string{marked(long), marked("y\r")}},
		"a sequence without end":   {[]string{"\x1b]11;", "abc", "q"}, []string{"", "\x1b]11;abc", "q"}},
		"a mark without an end":    {[]string{pasteStart + "a", "b", pasteEnd, "y"}, []string{marked("a"), marked("b"), "", "y"}},
		"a paste that says no end": {[]string{pasteStart + "\x1b]52;c;" + strings.Repeat("A", 100) + pasteEnd, "y"}, []string{"", "y"}},
	} {
		now := time.Now()
		p := pastes{now: func() time.Time { return now }}
		for i, piece := range c.pieces {
			if got := string(p.mark([]byte(piece))); got != c.want[i] {
				t.Errorf("%s: %.60q becomes %.80q, want %.80q", name, piece, got, c.want[i])
			}
		}
		now = now.Add(time.Second)
		if got := string(p.mark([]byte("q"))); got != "q" && !p.marked {
			t.Errorf("%s: a key a second later is %q", name, got)
		}
	}
}

func TestABurstMovesButNeverConfirms(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.run(r.replay("3j\x1fkXj\r"))
	if want := []keymap.ID{keymap.Down, keymap.Down, keymap.Up}; !slices.Equal(r.other.did, want) || len(r.dialogs.list) > 0 {
		t.Errorf("got %v and %d dialogs, want %v and none", r.other.did, len(r.dialogs.list), want)
	}

	for environment, keys := range map[string]string{"development": "\ryj", "": "yes\r", "production": "web\r"} {
		r := newRig(t)
		r.home.selection[0].Environment = environment
		r.press("X")
		if r.run(r.replay(keys)); r.runner.started != nil {
			t.Errorf("%q has confirmed a plan in %q", keys, environment)
		}
	}
}
