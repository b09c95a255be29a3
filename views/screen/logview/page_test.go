package logview

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/actions/search"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
)

// testPage shows an answer to which the test adds lines.
type testPage struct {
	*Page
	t     *testing.T
	found *logs.Results
	now   time.Time
}

func newTestPage(t *testing.T) testPage {
	now := time.Now()
	r := search.NewRequest("timeout", now)
	keys, _ := keymap.New(keymap.Table, nil)
	p := NewPage(Options{Keys: keys, ActOn: func([]fleet.Target, keymap.ID, string) tea.Cmd { return nil }}, r)
	p.run = &run{found: logs.NewResults(r.Query, r.Lines, nil), stop: func() {}}
	p.Restyle(p.theme)
	return testPage{p, t, p.run.found, now}
}

func (p testPage) add(log string, ago time.Duration, text string) {
	p.found.Add(logs.Line{At: p.now.Add(-ago), Log: &logs.Log{Name: log}, Text: text})
}

func (p testPage) frame(keys ...rune) string {
	p.View(80, 22)
	p.Update(progress{of: p.run, answer: p.found.Answer(), isWhole: true})
	for _, key := range keys {
		p.Update(tea.KeyPressMsg{Code: key})
	}
	return ansi.Strip(p.View(80, 22))
}

func (p testPage) expect(frame string, shown, hidden []string) {
	p.t.Helper()
	for _, text := range append(shown, hidden...) {
		if got, want := strings.Contains(frame, text), slices.Contains(shown, text); got != want {
			p.t.Errorf("%q is shown: %t, want %t\n%s", text, got, want, frame)
		}
	}
}

func TestNarrowingToABarASourceAndAPattern(t *testing.T) {
	p := newTestPage(t)
	p.add("db", 50*time.Minute, "lock timeout")
	p.add("web", 20*time.Minute, "timeout order=1 password=hunter2x9")
	p.add("web", 10*time.Minute, "timeout order=2 password=hunter2x9")
	p.found.NoteGap("sw017", "no answer")

	p.expect(p.frame(), []string{"3 lines in 2 of 2 logs", "incomplete: sw017: no answer", "lock", "order=2"}, []string{"hunter2"})
	p.expect(p.frame('o'), []string{"only web", "order=1"}, []string{"lock"})
	p.expect(p.frame(tea.KeyEscape, '[', '['), []string{"order=1"}, []string{"lock", "order=2"})
	p.expect(p.frame(tea.KeyEscape, 'p'), []string{"order=#", "2 patterns"}, []string{"hunter2"})
	p.expect(p.frame(tea.KeyDown, tea.KeyEnter), []string{"lock", "only one pattern"}, []string{"order"})
}

func TestTheCursorsRowStaysWhileLinesArrive(t *testing.T) {
	p := newTestPage(t)
	for i := range 40 {
		p.add("web", time.Duration(i)*time.Minute, fmt.Sprint("timeout ", i, "."))
	}
	findRow := func(frame string) int {
		before, after, _ := strings.Cut(frame, p.theme.Glyph.Cursor+" ")
		if line, _, _ := strings.Cut(after, "\n"); !strings.Contains(line, "timeout 3.") {
			t.Errorf("the cursor is on %q, want line 3", line)
		}
		return strings.Count(before, "\n")
	}
	before := findRow(p.frame(tea.KeyUp, tea.KeyUp, tea.KeyUp))

	for i := range 40 {
		p.add("db", time.Duration(i)*time.Minute+time.Second, "timeout")
	}
	if after := findRow(p.frame()); after != before {
		t.Errorf("the cursor has moved from row %d to %d", before, after)
	}
}
