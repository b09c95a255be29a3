package console

import (
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/sanitize"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Toast durations and size limits.
const (
	toastTime    = 4 * time.Second
	toastBadTime = 8 * time.Second
	toastMost    = 3
	toastWidth   = 56
)

// toasts holds the short messages above the hint line, newest last.
type toasts struct {
	list []shownToast
	next int
}

type shownToast struct {
	screen.Toast
	id int
}

// toastOver dismisses one toast.
type toastOver struct{ id int }

func (ts *toasts) show(t screen.Toast) tea.Cmd {
	t.Text = sanitize.Line(t.Text) // it may contain errors from other programs
	id := ts.add(t)
	if t.Bad {
		return after(toastBadTime, toastOver{id})
	}
	return after(toastTime, toastOver{id})
}

func (ts *toasts) add(toast screen.Toast) int {
	ts.next++
	ts.list = append(ts.list, shownToast{toast, ts.next})
	if len(ts.list) > toastMost {
		ts.list = ts.list[1:]
	}
	return ts.next
}

func (ts *toasts) drop(id int) {
	for i := range ts.list {
		if ts.list[i].id == id {
			ts.list = append(ts.list[:i:i], ts.list[i+1:]...)
			return
		}
	}
}

// lines renders the toasts; each line is only as wide as its text.
func (ts *toasts) lines(theme *kit.Theme, w int) []string {
	var out []string
	for _, s := range ts.list {
		sign, style := theme.Glyph.Good, theme.Good
		if s.Bad {
			sign, style = theme.Glyph.Bad, theme.Bad
		}
		lines, wide := kit.Wrap(s.Text, min(toastWidth, w-8)), 0
		for _, l := range lines {
			wide = max(wide, kit.Width(l))
		}
		for i, l := range lines {
			if i > 0 {
				sign = " "
			}
			out = append(out, theme.Border.Paint(theme.Glyph.V)+" "+style.Paint(sign)+" "+kit.Fit(l, wide, false, "")+" ")
		}
	}
	return out
}
