package logview

import (
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/actions/store/timeline"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// scopes are those of the page's keys.
var scopes = []keymap.Scope{keymap.Logs, keymap.Movement}

func (p *Page) press(key tea.KeyPressMsg) (cmd tea.Cmd, done bool) {
	if p.Typing() {
		if key.String() == "tab" && p.asksText {
			p.toggleTargets()
			return nil, false
		}
		cmd = p.prompt.Key(key)
		p.asksText = p.asksText && p.Typing()
		return cmd, !p.Typing() && p.run == nil
	}

	id, _ := p.Keys.Lookup(scopes, key.String())
	isRoom := strings.HasPrefix(string(id), string(keymap.GoTo("")))
	switch {
	case id == keymap.Back || id == keymap.Quit:
		return nil, !p.goBack()
	case id == keymap.Interrupt:
		return nil, true
	case id == keymap.Palette, isRoom:
		return screen.Send(id), true
	case id == keymap.Redraw:
		return screen.Send(id), false
	case p.move(id):
		return nil, false
	}
	if subjects := p.listSubjects(); subjects != nil {
		if cmd := p.ActOn(subjects, id, key.String()); cmd != nil {
			return cmd, false
		}
	}
	if p.followed != nil && p.neighbours == nil {
		if cmd, isHandled := p.steerFollowed(id); isHandled {
			return cmd, false
		}
	}
	return p.do(id), false
}

// goBack undoes the last of what covers or narrows the list, and reports whether there was any.
func (p *Page) goBack() bool {
	switch list := p.list(); {
	case p.mode != showsLines:
		p.mode = showsLines
	case list.only != "":
		list.setFilter("")
	case list.query != "":
		list.setQuery("")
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

func (p *Page) move(id keymap.ID) (isMove bool) {
	const far = 1 << 30
	page, half := max(1, p.rows-1), max(1, p.rows/2)
	lines, isByLines := map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1, keymap.First: -far, keymap.Last: far}[id]
	rows, isByRows := map[keymap.ID]int{keymap.PageUp: -page, keymap.PageDown: page, keymap.HalfUp: -half, keymap.HalfDown: half}[id]
	if !isByLines && !isByRows {
		return false
	}

	wasPaused := p.lines.isPaused()
	switch {
	case p.mode == showsGroups:
		p.groups.move(lines + rows)
	case p.mode != showsLines:
		p.text.Move(max(-1000, min(lines+rows, 1000)))
	case isByLines:
		p.list().move(lines)
	default:
		p.list().pane.ScrollWithCursor(rows)
		p.list().noteCursor()
	}
	if wasPaused && !p.lines.isPaused() { // newer lines may have waited
		p.show(p.progress)
	}
	return true
}

// do handles the keys that need only the listed lines.
func (p *Page) do(id keymap.ID) tea.Cmd {
	list := p.list()
	switch pane := list.pane; id {
	case keymap.Left:
		pane.Scroll(-1)
	case keymap.Right:
		pane.Scroll(1)
	case keymap.Wrap:
		pane.SetWrap(!pane.Wrapped())
		list.placeCursor()
	case keymap.Times:
		pane.SetTimes((pane.Times() + 1) % (kit.TimesAge + 1))
	case keymap.Streams:
		pane.SetStreams((pane.Streams() + 1) % (kit.StreamsErr + 1))
		list.placeCursor()
	case keymap.Next:
		pane.Next(1)
		list.noteCursor()
	case keymap.Previous:
		pane.Next(-1)
		list.noteCursor()
	case keymap.Filter:
		p.askFilter()
	case keymap.RawLog:
		p.isRaw = !p.isRaw
		p.Restyle(p.theme)
	case keymap.Copy:
		return p.askCopy()
	case keymap.Save:
		return p.save()
	case keymap.Help:
		p.showText(showsKeys, p.listKeys())
	case keymap.ShowGaps:
		p.showText(showsGaps, p.listGaps())
	default:
		if p.neighbours == nil {
			return p.explore(id)
		}
	}
	return nil
}

// explore handles the keys that change which lines of the search are listed.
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
	case keymap.Earlier:
		p.chooseBar(-1)
	case keymap.LaterBar:
		p.chooseBar(1)
	case keymap.Follow:
		p.run.follows.Store(!p.run.follows.Load())
		p.lines.resume()
	case keymap.Search, keymap.SearchLogs:
		p.askText()
	case keymap.Since:
		p.askSince(func(since time.Time) (tea.Cmd, error) {
			return p.restart(func(r *search.Request) { r.SetRange(since, time.Time{}, time.Now()) })
		})
	case keymap.Level:
		cmd, _ = p.restart(func(r *search.Request) { r.Level = nextLevel(r.Level) })
	case keymap.Refresh:
		cmd, _ = p.restart(func(*search.Request) {})
	}
	return cmd
}

// nextLevel goes from all lines to errors, and from there to warnings too.
func nextLevel(l logline.Level) logline.Level { return (l + logline.Error) % (logline.Error + 1) }

func (p *Page) askText() {
	search := func(text string) (tea.Cmd, error) {
		p.mode = showsLines
		return p.restart(func(r *search.Request) { r.Text = text })
	}
	before := p.request.Targets
	p.asksText = true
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

func (p *Page) askSince(goTo func(time.Time) (tea.Cmd, error)) {
	enter := func(text string) (tea.Cmd, error) {
		since, err := timeline.ParseTime(text, time.Now())
		if err != nil {
			return nil, err
		}
		return goTo(since)
	}
	p.prompt.Open(p.theme, kit.PromptOptions{Title: "since", Hint: "10m, 2d, 03:12 or a date", Enter: enter})
}

func (p *Page) askFilter() {
	list := p.list()
	p.prompt.Open(p.theme, kit.PromptOptions{
		Title: "only",
		Hint:  "text or regular expression, !not",
		Value: list.only,
		Live:  list.setFilter,
		Enter: func(only string) (tea.Cmd, error) { list.setFilter(only); return nil, nil },
		Esc:   func() { list.setFilter("") },
	})
}

func (p *Page) askCopy() tea.Cmd {
	l, isShown := p.list().current()
	if !isShown {
		return nil
	}
	return screen.AskCopy(p.theme, l.Log.Name, []screen.Clip{
		{Key: "m", Title: "this line", Lines: []string{redact.Log(l.Text)}},
		{Key: "a", Title: "visible lines", Lines: []string{redact.Log(p.list().pane.Visible())}, Long: true},
	})
}
