package logview

import (
	"math"
	"regexp"
	"slices"
	"sort"
	"time"

	"ringside/backends/logs"
	"ringside/views/kit"
)

// lineList is lines in time order, with a cursor.
type lineList struct {
	pane     *kit.LogPane
	theme    *kit.Theme
	all      []logs.Line
	isOneLog bool

	anchor *logs.Line // the line that the cursor stays on; nil for the newest
	row    int        // of the screen, in which it stays

	query, only string // what is highlighted, and what the filter keeps
}

func newLineList() *lineList {
	pane := kit.NewLogPane(math.MaxInt, math.MaxInt) // the results are bounded
	pane.SetWrap(false)
	pane.SetTimes(kit.TimesClock)
	return &lineList{pane: pane, theme: kit.NewTheme(true, false)}
}

func (l *lineList) highlight(q logs.Query) {
	if TimeLayout(q, time.Now()) != time.TimeOnly {
		l.pane.SetTimes(kit.TimesDay)
	}
	switch {
	case q.Text == "":
	case q.IsRegexp:
		l.pane.Search(q.Text)
	default:
		l.pane.Search(regexp.QuoteMeta(q.Text))
	}
}

func (l *lineList) setQuery(query string) {
	l.query = query
	l.pane.Search(query)
	l.noteCursor()
}

func (l *lineList) setFilter(only string) {
	l.only = only
	l.pane.Only(only)
	l.placeCursor()
}

// set keeps the cursor on its line, or else at its time.
func (l *lineList) set(lines []logs.Line) {
	l.all = lines
	l.pane.Clear()
	l.pane.Append(toPane(l.theme, lines, !l.isOneLog))
	l.placeCursor()
}

// toPane gives each log a colour by its name, so that it keeps it while others come and go.
func toPane(t *kit.Theme, lines []logs.Line, hasNames bool) []kit.LogLine {
	styles := []kit.Style{t.Link, t.Focus, t.Unknown, t.Off} // not those that mean good or bad
	drawn := make([]kit.LogLine, len(lines))
	for i, l := range lines {
		drawn[i] = kit.LogLine{At: l.At, Text: l.Body(), Err: l.IsStderr, Note: l.IsNote}
		if hasNames {
			sum := 0
			for _, r := range l.Log.Name {
				sum += int(r)
			}
			drawn[i].Source = l.Log.Name
			drawn[i].SourceStyle = styles[sum%len(styles)]
		}
	}
	return drawn
}

func (l *lineList) placeCursor() {
	if l.anchor == nil {
		l.pane.MoveCursor(len(l.all))
		return
	}
	at, _ := findLine(l.all, *l.anchor)
	l.pane.PutCursor(at, l.row)
}

// wouldLoseCursor reports whether the user has stopped on a line that is not among some others.
func (l *lineList) wouldLoseCursor(lines []logs.Line) bool {
	if l.anchor == nil || l.anchor.Log == nil {
		return false
	}
	_, isThere := findLine(lines, *l.anchor)
	return !isThere
}

// findLine allows for a clock's correction, which may differ by a second from one search to the next.
func findLine(lines []logs.Line, wanted logs.Line) (at int, isThere bool) {
	from := func(t time.Time) int {
		return sort.Search(len(lines), func(i int) bool { return !lines[i].At.Before(t) })
	}
	isIt := func(x logs.Line) bool {
		return wanted.Log != nil && x.Body() == wanted.Body() && x.Log.Name == wanted.Log.Name
	}
	for _, slack := range []time.Duration{0, time.Second} {
		first, end := from(wanted.At.Add(-slack)), from(wanted.At.Add(slack+1))
		if i := slices.IndexFunc(lines[first:end], isIt); i >= 0 {
			return first + i, true
		}
	}
	return min(from(wanted.At), len(lines)-1), false
}

func (l *lineList) current() (_ logs.Line, isShown bool) {
	if at, isShown := l.pane.Cursor(); isShown {
		return l.all[at], true
	}
	return logs.Line{}, false
}

// noteCursor must follow whatever has moved the pane's cursor.
func (l *lineList) noteCursor() {
	l.anchor = nil
	if at, isShown := l.current(); isShown && !l.pane.Following() {
		l.anchor = &at
		l.row = l.pane.CursorRow()
	}
}

func (l *lineList) move(by int) {
	l.pane.MoveCursor(by)
	l.noteCursor()
}

func (l *lineList) isPaused() bool { return l.anchor != nil }

func (l *lineList) pause() {
	l.pane.SetFollow(false)
	l.noteCursor()
}

func (l *lineList) resume() {
	l.anchor = nil
	l.placeCursor()
}

func (l *lineList) isFiltered() bool { return l.only != "" || l.pane.Streams() != kit.StreamsBoth }
