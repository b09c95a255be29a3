package logview

import (
	"context"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/actions/store/timeline"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Options is what a page gets from the console.
type Options struct {
	Life     context.Context
	Searcher func() search.Searcher // of the configuration that is loaded now
	Keys     *keymap.Map
}

// Page shows a search over the whole screen. It is a kit.Overlay.
type Page struct {
	Options
	theme  *kit.Theme
	prompt kit.Prompt
	height int // of the last View

	request   search.Request
	selection []string // the targets that tab offers in place of the whole fleet
	run       *run     // nil before the first search
	progress  progress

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

// Scopes are those of the page's keys.
var Scopes = []keymap.Scope{keymap.Found, keymap.Movement}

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

// Open begins the search, unless its text is still to be typed.
func (p *Page) Open() tea.Cmd {
	if p.Typing() {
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

	p.run = startRun(p.Life, p.Searcher().Search, r)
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
	p.narrow(p.narrowing)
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

func (p *Page) press(key tea.KeyPressMsg) (cmd tea.Cmd, done bool) {
	if p.Typing() {
		if key.String() == "tab" {
			p.toggleTargets()
			return nil, false
		}
		cmd = p.prompt.Key(key)
		return cmd, !p.Typing() && p.run == nil
	}

	id, _ := p.Keys.Lookup(Scopes, key.String())
	switch {
	case id == keymap.Back || id == keymap.Quit:
		return nil, !p.goBack()
	case id == keymap.Interrupt:
		return nil, true
	case id == keymap.Palette:
		return screen.Send(id), true
	case p.move(id):
		return nil, false
	}
	return p.do(id), false
}

// goBack undoes the last of what covers or narrows the list, and reports whether there was any.
func (p *Page) goBack() bool {
	switch {
	case p.mode != showsLines:
		p.mode = showsLines
	case p.neighbours != nil:
		p.closeNeighbours()
	case p.narrowing.pattern != "":
		p.narrow(narrowing{column: p.narrowing.column, log: p.narrowing.log})
		p.mode = showsGroups
	case p.narrowing != narrowing{}:
		p.narrow(narrowing{})
	default:
		return false
	}
	return true
}

// list returns the lines that are on screen.
func (p *Page) list() *lineList {
	if p.neighbours != nil {
		return p.neighbours.lines
	}
	return p.lines
}

func (p *Page) move(id keymap.ID) (isMove bool) {
	const far = 1 << 30
	page := max(1, p.height/2)
	by, isMove := map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1, keymap.PageUp: -page, keymap.PageDown: page, keymap.First: -far, keymap.Last: far}[id]
	switch {
	case !isMove:
	case p.mode == showsGroups:
		p.groups.move(by)
	case p.mode == showsLines:
		p.list().move(by)
	default:
		p.text.Move(max(-1000, min(by, 1000)))
	}
	return isMove
}

func (p *Page) do(id keymap.ID) tea.Cmd {
	pane := p.list().pane
	switch id {
	case keymap.Left:
		pane.Scroll(-1)
	case keymap.Right:
		pane.Scroll(1)
	case keymap.Wrap:
		pane.SetWrap(!pane.Wrapped())
	case keymap.RawLog:
		p.isRaw = !p.isRaw
		p.Restyle(p.theme)
	case keymap.Copy:
		if l, isShown := p.list().current(); isShown {
			return screen.Send(screen.Copy{What: "the line", Text: redact.Text(l.Text)})
		}
	case keymap.Save:
		return p.save()
	case keymap.Help:
		p.showText(showsKeys, p.listKeys())
	case keymap.ShowGaps:
		p.showText(showsGaps, p.listGaps())
	case keymap.Search, keymap.SearchLogs:
		p.askText()
	default:
		if p.neighbours == nil {
			return p.explore(id)
		}
	}
	return nil
}

// explore handles the keys that change which lines of the search are shown.
func (p *Page) explore(id keymap.ID) (cmd tea.Cmd) {
	n := p.narrowing
	switch id {
	case keymap.Open:
		return p.open()
	case keymap.ShowPatterns:
		if p.mode == showsGroups {
			p.mode = showsLines
		} else {
			p.mode = showsGroups
		}
	case keymap.OnlySource:
		if l, isShown := p.lines.current(); isShown && n.log == "" {
			n.log = l.Log.Name
		} else {
			n.log = ""
		}
		p.narrow(n)
	case keymap.EarlierBar:
		p.chooseBar(-1)
	case keymap.LaterBar:
		p.chooseBar(1)
	case keymap.Follow:
		p.run.follows.Store(!p.run.follows.Load())
		p.lines.move(len(p.lines.all))
	case keymap.Since:
		p.askSince()
	case keymap.Level:
		cmd, _ = p.restart(func(r *search.Request) { r.Level = (r.Level + logline.Error) % (logline.Error + 1) })
	case keymap.Refresh:
		cmd, _ = p.restart(func(*search.Request) {})
	}
	return cmd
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
	if p.mode != showsLines || !isShown {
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

func (p *Page) askText() {
	search := func(text string) (tea.Cmd, error) {
		p.mode = showsLines
		return p.restart(func(r *search.Request) { r.Text = text })
	}
	before := p.request.Targets
	p.prompt.Open(p.theme, kit.PromptOptions{
		Title:   "search",
		Hint:    "text, or a Swift transaction ID; nothing for every line",
		History: "search logs",
		Value:   p.request.Text,
		Enter:   search,
		Esc:     func() { p.request.Targets = before },
	})
}

func (p *Page) toggleTargets() {
	if len(p.request.Targets) == 0 {
		p.request.Targets = p.selection
	} else {
		p.request.Targets = nil
	}
}

func (p *Page) askSince() {
	search := func(text string) (tea.Cmd, error) {
		since, err := timeline.ParseTime(text, time.Now())
		if err != nil {
			return nil, err
		}
		return p.restart(func(r *search.Request) { r.SetRange(since, time.Time{}, time.Now()) })
	}
	p.prompt.Open(p.theme, kit.PromptOptions{Title: "since", Hint: "10m, 2d, 03:12 or a date", Enter: search})
}

func (p *Page) save() tea.Cmd {
	shown := p.list().all
	return func() tea.Msg {
		lines := make([]kit.LogLine, len(shown))
		for i, l := range shown {
			lines[i] = kit.LogLine{At: l.At, Source: l.Log.Name, Text: redact.Text(l.Body())}
		}
		return lists.SaveLog(time.Now().Format("search-20060102-150405.log"), lines)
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

	format := func(text string) string { return redact.Text(logline.Format(text)) }
	if p.isRaw {
		format = redact.Text
	}
	for _, list := range []*lineList{p.lines, p.list()} {
		list.pane.Restyle(t)
		list.pane.SetFormat(format)
		list.style = t.Link
	}
}
