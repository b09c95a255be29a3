package graphview

import (
	"context"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Options is what a page gets from the console.
type Options struct {
	Life       context.Context
	Reader     func() graphs.Reader // of the configuration that is loaded now
	Keys       *keymap.Map
	IsSlowLink bool
	SearchLogs func(search.Request) tea.Cmd // opens that page over this one
}

// spans are the steps of the zoom.
var spans = []time.Duration{time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, day, 2 * day, 7 * day, series.Keep}

const (
	firstSpan  = 4  // a day
	maxTargets = 40 // on one page
)

// Page shows graphs, or the ranking, over the whole screen. It is a kit.Overlay.
type Page struct {
	Options
	theme *kit.Theme
	snap  screen.Snapshot
	width int

	targets []graphs.Target
	leftOut int       // targets beyond maxTargets
	span    int       // an index into spans
	end     time.Time // zero while the range follows the present
	cursor  time.Time // likewise
	first   int       // the topmost graph

	graphs  loading[graphs.Answer]
	ranking ranking

	showsRanking bool
	isFromRank   bool // going back returns to the ranking
	showsKeys    bool
}

// NewPage returns the graphs of some targets, or the ranking if there are none.
func NewPage(o Options, targets []graphs.Target, snap screen.Snapshot, width int) *Page {
	p := &Page{Options: o, theme: kit.NewTheme(true, false), snap: snap, width: width, span: firstSpan, showsRanking: len(targets) == 0}
	p.targets = targets[:min(len(targets), maxTargets)]
	p.leftOut = len(targets) - len(p.targets)
	return p
}

// ZoomTo shows the hours around a time, before the page opens.
func (p *Page) ZoomTo(at time.Time) {
	p.span = 1
	if p.snap.Now.Sub(at) < spans[0]*3/4 {
		p.span = 0
	}
	p.moveTo(at)
}

// Open begins to read.
func (p *Page) Open() tea.Cmd { return p.load() }

// Refresh moves the range on, once a minute has been recorded.
func (p *Page) Refresh(snap screen.Snapshot) tea.Cmd {
	p.snap = snap
	return p.load()
}

func (p *Page) latest() time.Time { return graphs.LatestMinute(p.snap.Now) }

func (p *Page) until() time.Time {
	if p.end.IsZero() {
		return p.latest()
	}
	return p.end
}

func (p *Page) rangeOf(span time.Duration, columns int) series.Range {
	return series.NewRange(p.until().Add(-span), p.until(), p.snap.Now, columns)
}

func (p *Page) within() series.Range { return p.rangeOf(spans[p.span], CellsIn(p.width)) }

func (p *Page) cursorIn(within series.Range) int {
	if p.cursor.IsZero() {
		return within.Columns - 1
	}
	return within.ColumnOf(p.cursor)
}

// load asks for what the page should show, unless it has that.
func (p *Page) load() tea.Cmd {
	reader := p.Reader()
	if p.showsRanking {
		within := RankingRange(p.until().Add(-spans[p.ranking.span]), p.until(), p.snap.Now)
		return p.ranking.ask(p.Life, question{within, p.until()}, func(ctx context.Context) (graphs.Ranking, error) { return reader.Rank(ctx, within) })
	}

	targets, within := p.targets, p.within()
	return p.graphs.ask(p.Life, question{within, p.until()}, func(ctx context.Context) (graphs.Answer, error) { return reader.Read(ctx, targets, within) })
}

// Update implements kit.Overlay.
func (p *Page) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	switch msg := msg.(type) {
	case loaded[graphs.Answer]:
		p.graphs.take(msg)
	case loaded[graphs.Ranking]:
		p.ranking.takeKeepingCursor(msg)
	case tea.KeyPressMsg:
		cmd, done = p.press(msg.String())
	default:
		return nil, nil, false
	}

	if done {
		p.graphs.reset()
		p.ranking.reset()
		return cmd, nil, true
	}
	return tea.Batch(cmd, p.load()), nil, false
}

// Scopes returns those of the keys that the page takes now.
func (p *Page) Scopes() []keymap.Scope {
	if p.showsRanking {
		return []keymap.Scope{keymap.Ranking, keymap.Movement}
	}
	return []keymap.Scope{keymap.Graphs, keymap.Movement}
}

func (p *Page) press(key string) (cmd tea.Cmd, done bool) {
	switch id, _ := p.Keys.Lookup(p.Scopes(), key); {
	case id == keymap.Interrupt:
		return nil, true
	case id == keymap.Palette:
		return screen.Send(id), true
	case p.showsKeys, id == keymap.Help:
		p.showsKeys = !p.showsKeys
	case id == keymap.Back, id == keymap.Quit, id == keymap.ShowGraphs:
		return nil, !p.goBack()
	case id == keymap.Refresh:
		p.graphs.expire()
		p.ranking.expire()
	case p.showsRanking:
		return p.doInRanking(id), false
	default:
		return p.do(id), false
	}
	return nil, false
}

// goBack returns from the ranking to the graphs, or the reverse, if the user came that way.
func (p *Page) goBack() bool {
	switch {
	case p.showsRanking && !p.isFromRank && len(p.targets) > 0:
		p.showsRanking = false
	case !p.showsRanking && p.isFromRank:
		p.showsRanking = true
	default:
		return false
	}
	return true
}

func (p *Page) do(id keymap.ID) tea.Cmd {
	within := p.within()
	column := p.cursorIn(within)
	switch id {
	case keymap.Left:
		p.moveTo(within.StartOf(column - 1))
	case keymap.Right:
		p.moveTo(within.StartOf(column + 1))
	case keymap.PageUp:
		p.moveTo(within.StartOf(column - within.Columns/2))
	case keymap.PageDown:
		p.moveTo(within.StartOf(column + within.Columns/2))
	case keymap.First:
		p.moveTo(within.Since)
	case keymap.Last:
		p.moveTo(p.latest())
	case keymap.Up:
		p.first = max(0, p.first-1)
	case keymap.Down:
		p.first++ // View knows how many fit
	case keymap.Zoom:
		p.zoom(-1)
	case keymap.ZoomOut:
		p.zoom(1)
	case keymap.PreviousMark, keymap.NextMark:
		p.moveToMark(id, within, column)
	case keymap.ShowRanking:
		p.showsRanking = true
		p.ranking.span = p.span
	case keymap.Open:
		return p.openRun(within, column)
	case keymap.ShowLogs:
		return p.searchLogs(within, column)
	}
	return nil
}

// moveTo puts the cursor at a time, and moves the range if that is outside.
func (p *Page) moveTo(at time.Time) {
	within := p.within()
	if oldest := p.latest().Add(-series.Keep); at.Before(oldest) {
		at = oldest
	}
	if !at.Before(p.latest()) {
		p.cursor = time.Time{}
		p.end = time.Time{}
		return
	}

	p.cursor = at
	if at.Before(within.Since) || !at.Before(within.Until()) {
		p.centre()
	}
}

// centre puts the cursor in the middle of the range, as far as there is a past and a present around it.
func (p *Page) centre() {
	span := spans[p.span]
	p.end = p.cursor.Add(span / 2)
	if earliest := p.latest().Add(span - series.Keep); p.end.Before(earliest) {
		p.end = earliest
	}
	if p.cursor.IsZero() || !p.end.Before(p.latest()) {
		p.end = time.Time{}
	}
}

func (p *Page) zoom(by int) {
	p.span = max(0, min(p.span+by, len(spans)-1))
	p.centre()
}

func (p *Page) moveToMark(id keymap.ID, within series.Range, column int) {
	marks := slices.Clone(p.graphs.answer.Marks)
	isBeyond := func(m graphs.Mark) bool { return !m.At.Before(within.StartOf(column + 1)) }
	if id == keymap.PreviousMark {
		slices.Reverse(marks)
		isBeyond = func(m graphs.Mark) bool { return m.At.Before(within.StartOf(column)) }
	}
	if i := slices.IndexFunc(marks, isBeyond); i >= 0 {
		p.moveTo(marks[i].At)
	}
}

// marksAt returns the runs of a column and then its problems, each with the latest first.
func (p *Page) marksAt(within series.Range, column int) (marks []graphs.Mark) {
	var problems []graphs.Mark
	for _, m := range slices.Backward(p.graphs.answer.Marks) {
		switch {
		case !m.Covers(within, column):
		case m.Run != "":
			marks = append(marks, m)
		default:
			problems = append(problems, m)
		}
	}
	return append(marks, problems...)
}

func (p *Page) openRun(within series.Range, column int) tea.Cmd {
	if marks := p.marksAt(within, column); len(marks) > 0 && marks[0].Run != "" {
		return screen.Send(screen.Go{Screen: "runs", Subject: marks[0].Run, Open: "detail"})
	}
	return screen.Notice("no run at the cursor; " + p.keyOf(keymap.PreviousMark) + " and " + p.keyOf(keymap.NextMark) + " go to the marks")
}

// searchLogs includes the minute before, since a rate is of the time before its reading.
func (p *Page) searchLogs(within series.Range, column int) tea.Cmd {
	r := search.NewRequest("", p.snap.Now)
	r.SetRange(within.StartOf(column).Add(-time.Minute), within.StartOf(column+1), p.snap.Now)
	for _, t := range p.targets {
		if t.Kind() != fleet.KindEndpoint && t.Kind() != fleet.KindSync { // which have no logs
			r.Targets = append(r.Targets, t.Subject)
		}
	}
	return p.SearchLogs(r)
}

// Typing implements kit.Overlay.
func (p *Page) Typing() bool { return false }

// Question implements kit.Overlay.
func (p *Page) Question() *kit.Question { return nil }

// Cursor implements kit.Overlay.
func (p *Page) Cursor() *tea.Cursor { return nil }

// Restyle implements kit.Overlay.
func (p *Page) Restyle(t *kit.Theme) { p.theme = t }
