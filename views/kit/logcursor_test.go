package kit

import (
	"fmt"
	"strings"
	"testing"
)

func numberedLog(from, to int) (lines []LogLine) {
	for n := from; n < to; n++ {
		lines = append(lines, LogLine{Text: fmt.Sprint("line ", n)})
	}
	return lines
}

func TestAViewFromAnErrorAndAMatch(t *testing.T) {
	p := NewLogPane(100, 1<<20)
	p.Resize(40, 3)
	p.Append(numberedLog(0, 30))

	for wanted, first := range map[string]string{"line 12": "line 12", "line 29": "line 27", "none": "line 27"} {
		view := p.ViewFrom(func(text string) bool { return text == wanted }, 100)
		if got, _, _ := strings.Cut(view, "\n"); strings.TrimSpace(got) != first || !p.Following() {
			t.Errorf("from %q: got %q, want %q on a pane that follows", wanted, got, first)
		}
	}

	p.Search("line 28")
	if got, _ := p.Cursor(); got != 28 {
		t.Errorf("got the cursor on line %d, want 28", got)
	}
	p.MoveCursor(-10)
	if p.Next(1); p.Matches() != "1/1" {
		t.Errorf("got %s after moving away and back, want 1/1", p.Matches())
	}
}
