package logview

import (
	"context"
	"math"
	"regexp"
	"slices"
	"sort"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/backends/logs"
	"ringside/views/kit"
)

// lineList is lines in time order, with a cursor.
type lineList struct {
	pane     *kit.LogPane
	style    kit.Style // of the sources' names
	all      []logs.Line
	at       int
	hasMoved bool // otherwise the cursor stays on the newest line
	isOneLog bool
}

func newLineList() *lineList {
	pane := kit.NewLogPane(math.MaxInt, math.MaxInt) // the results are bounded
	pane.SetWrap(false)
	pane.SetTimes(kit.TimesClock)
	return &lineList{pane: pane}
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

// set keeps the cursor on its line, or else at its time.
func (l *lineList) set(lines []logs.Line) {
	was, hadLine := l.current()
	row := l.pane.SelectedRow()
	l.all = lines

	drawn := make([]kit.LogLine, len(lines))
	for i, x := range lines {
		drawn[i] = kit.LogLine{At: x.At, Text: x.Body()}
		if !l.isOneLog {
			drawn[i].Source = x.Log.Name
			drawn[i].SourceStyle = l.style
		}
	}
	l.pane.Clear()
	l.pane.Append(drawn)

	if l.hasMoved && hadLine {
		l.at = l.find(was)
		l.pane.SelectInRow(l.at, row)
	} else {
		l.at = len(lines) - 1
		l.pane.Select(l.at)
	}
}

// find allows for a clock's correction, which may differ by a second from one search to the next.
func (l *lineList) find(wanted logs.Line) int {
	from := func(t time.Time) int {
		return sort.Search(len(l.all), func(i int) bool { return !l.all[i].At.Before(t) })
	}
	isIt := func(x logs.Line) bool { return x.Text == wanted.Text && x.Log.Name == wanted.Log.Name }
	for _, slack := range []time.Duration{0, time.Second} {
		first, end := from(wanted.At.Add(-slack)), from(wanted.At.Add(slack+1))
		if i := slices.IndexFunc(l.all[first:end], isIt); i >= 0 {
			return first + i
		}
	}
	return min(from(wanted.At), len(l.all)-1)
}

func (l *lineList) current() (_ logs.Line, isShown bool) {
	if l.at < 0 || l.at >= len(l.all) {
		return logs.Line{}, false
	}
	return l.all[l.at], true
}

func (l *lineList) move(by int) {
	l.at = min(max(l.at+by, 0), len(l.all)-1)
	l.hasMoved = l.at < len(l.all)-1
	l.pane.Select(l.at)
}

// neighbours is one line among those around it in its own log.
type neighbours struct {
	of       logs.Line
	run      *run
	lines    *lineList
	progress progress
}

func openNeighbours(life context.Context, s search.Searcher, q logs.Query, l logs.Line) *neighbours {
	n := &neighbours{of: l, lines: newLineList()}
	n.lines.isOneLog = true
	n.lines.highlight(q)
	n.lines.pane.SetWrap(true)
	n.lines.set([]logs.Line{l})

	r := search.Request{Query: q.Around(l), Lines: search.DefaultLines}
	n.run = startRun(life, func(ctx context.Context, r search.Request, found *logs.Results) error {
		return s.SearchIn(ctx, r.Query, found, l.Log.Source)
	}, r)
	return n
}

func (n *neighbours) show(p progress) tea.Cmd {
	if !p.isWhole {
		return n.run.await
	}
	n.run.stop()
	n.progress = p
	if len(p.answer.Lines) > 0 {
		n.lines.hasMoved = true
		n.lines.set(p.answer.Lines)
		n.lines.pane.SelectInRow(n.lines.at, neighboursAbove)
	}
	return nil
}

// neighboursAbove leaves most of the screen to what follows a line, such as its stack trace.
const neighboursAbove = 5
