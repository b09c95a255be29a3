package logview

import (
	"context"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Options is what a page gets from the console.
type Options struct {
	Life     context.Context
	Searcher func() search.Searcher // of the configuration that is loaded now
	Snapshot func() *screen.Snapshot
	Keys     *keymap.Map

	// ActOn returns nil for a key that does nothing to what has written a log. HintsFor has the footer for the others.
	ActOn    func(subjects []fleet.Target, id keymap.ID, key string) tea.Cmd
	HintsFor func(subjects []fleet.Target) []string
}

// Page shows a search, or followed logs, over the whole screen. It is a kit.Overlay.
type Page struct {
	Options
	theme  *kit.Theme
	prompt kit.Prompt
	height int // of the last View
	rows   int // of its list

	request   search.Request
	selection []string // the targets that tab offers in place of the whole fleet
	run       *run     // nil before the first search
	progress  progress
	asksText  bool // the prompt is that for the text

	followed     *Followed    // nil for a search
	fleet        *fleet.Fleet // whose clients follow them
	isMerged     bool
	subjectHints []string

	mode      mode
	narrowing narrowing
	columns   int // of the histogram
	lines     *lineList
	groups    groupList
	text      *kit.LogPane // for the modes that only show text
	isRaw     bool

	neighbours *neighbours // covers the page while it is set
}

type mode int

const (
	showsLines mode = iota
	showsGroups
	showsGaps
	showsKeys
)

// narrowing is the part of an answer that the list shows. The zero value is all.
type narrowing struct {
	column  int // of the histogram, from 1
	log     string
	pattern string // a group's key
}

// NewPrompt returns a page that asks what to search for. selection may be nil.
func NewPrompt(o Options, selection []string) *Page {
	p := NewPage(o, search.NewRequest("", time.Now()))
	p.selection = selection
	p.askText()
	return p
}

// NewPage returns a page that begins its search when it opens.
func NewPage(o Options, r search.Request) *Page {
	p := &Page{Options: o, request: r, selection: r.Targets, theme: kit.NewTheme(true, false), lines: newLineList(), text: kit.NewLogPane(1000, 1<<20)}
	if r.Groups {
		p.mode = showsGroups
	}
	return p
}

// Open begins to read, unless the text of a search is still to be typed.
func (p *Page) Open() tea.Cmd {
	switch {
	case p.followed != nil:
		return p.follow()
	case p.Typing():
		return nil
	}
	return p.start(p.request)
}

// Close stops whatever the page still reads.
func (p *Page) Close() {
	if p.run != nil {
		p.run.stop()
	}
	p.closeNeighbours()
}

func (p *Page) start(r search.Request) tea.Cmd {
	p.Close()
	p.request = r
	p.narrowing = narrowing{}
	p.lines = newLineList()
	p.lines.highlight(r.Query)
	p.Restyle(p.theme)

	p.run = startSearch(p.Life, p.Searcher().Search, r)
	p.show(progress{answer: logs.Answer{Query: r.Query}})
	return p.run.await
}

// restart searches again, up to now if the range has no end of its own.
func (p *Page) restart(change func(*search.Request)) (tea.Cmd, error) {
	r := p.request
	change(&r)
	if r = r.Renewed(time.Now()); r.Check() != nil {
		return nil, r.Check()
	}
	return p.start(r), nil
}

func (p *Page) show(now progress) {
	p.progress = now
	p.groups.set(now.answer.Groups)
	if isHeld := p.followed != nil && p.lines.wouldLoseCursor(now.answer.Lines); !isHeld {
		p.narrow(p.narrowing)
	}
}

func (p *Page) narrow(n narrowing) {
	p.narrowing = n
	h := p.histogram()
	isOutside := func(l logs.Line) bool {
		return (n.column != 0 && h.ColumnOf(l.At)+1 != n.column) ||
			(n.log != "" && l.Log.Name != n.log) ||
			(n.pattern != "" && l.Pattern != n.pattern)
	}
	p.lines.set(slices.DeleteFunc(slices.Clone(p.progress.answer.Lines), isOutside))
}

func (p *Page) histogram() Histogram {
	return Histogram{Answer: p.progress.answer, Columns: max(1, p.columns), Chosen: p.narrowing.column}
}

// Update implements kit.Overlay.
func (p *Page) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	switch msg := msg.(type) {
	case progress:
		if msg.of == p.run {
			p.show(msg)
			cmd = p.run.await
		} else if p.neighbours != nil && msg.of == p.neighbours.run {
			cmd = p.neighbours.show(msg)
		}
	case tea.PasteMsg:
		cmd = p.prompt.Key(msg)
	case tea.KeyPressMsg:
		cmd, done = p.press(msg)
	}
	return cmd, nil, done
}

// list returns the lines that are on screen.
func (p *Page) list() *lineList {
	if p.neighbours != nil {
		return p.neighbours.lines
	}
	return p.lines
}

// chooseBar goes to the next bar that has matches. Beyond the last, the list shows all again.
func (p *Page) chooseBar(step int) {
	counts, n := p.histogram().Counts(), p.narrowing
	if n.column == 0 && step < 0 {
		n.column = len(counts) + 1
	}
	for n.column += step; n.column >= 1 && n.column <= len(counts) && counts[n.column-1] == 0; {
		n.column += step
	}
	if n.column < 1 || n.column > len(counts) {
		n.column = 0
	}
	p.mode = showsLines
	p.narrow(n)
}

func (p *Page) open() tea.Cmd {
	if g, isShown := p.groups.current(); p.mode == showsGroups && isShown {
		p.mode = showsLines
		p.narrow(narrowing{pattern: g.Key})
		return nil
	}
	l, isShown := p.lines.current()
	if p.mode != showsLines || !isShown || l.IsNote {
		return nil
	}
	p.neighbours = openNeighbours(p.Life, p.Searcher(), p.request.Query, l)
	p.Restyle(p.theme)
	return p.neighbours.run.await
}

func (p *Page) closeNeighbours() {
	if p.neighbours != nil {
		p.neighbours.run.stop()
		p.neighbours = nil
	}
}

// Typing implements kit.Overlay.
func (p *Page) Typing() bool { return p.prompt.Typing() }

// Question implements kit.Overlay.
func (p *Page) Question() *kit.Question { return nil }

// Cursor implements kit.Overlay.
func (p *Page) Cursor() *tea.Cursor { return p.prompt.Cursor(p.height - 2) }

// Restyle implements kit.Overlay.
func (p *Page) Restyle(t *kit.Theme) {
	p.theme = t
	p.prompt.Restyle(t)
	p.text.Restyle(t)

	for _, list := range []*lineList{p.lines, p.list()} {
		list.pane.Restyle(t)
		list.pane.SetFormat(chooseFormat(p.isRaw))
		list.theme = t
	}
}

// chooseFormat returns how a line is drawn. It is masked then, since few lines ever are.
func chooseFormat(isRaw bool) func(string) string {
	if isRaw {
		return redact.Log
	}
	return func(text string) string { return redact.Log(logline.Format(text)) }
}
