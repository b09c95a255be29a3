package containers

import (
	"context"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Timing of the detail view's requests.
const (
	readLimit = 5 * time.Second  // timeout for one inspect or process listing
	beatEvery = 2 * time.Second  // interval for polling processes and retrying a failed inspect
	staleFrom = 10 * time.Second // inspect results older than this are refreshed
)

// detail is the detail view of one container.
type detail struct {
	s    *Screen
	item *item // last known state
	gone bool

	tab    int
	pane   *kit.TextPane
	prompt kit.Prompt
	query  string
	reveal bool
	w, h   int

	asked  int // sequence number of the latest inspect
	facts  *docker.Detail
	err    error
	at     time.Time // when facts were read
	top    *docker.Processes
	topErr error
	topAt  time.Time
	closed bool
}

// Results of the detail view's commands. Stale ones are dropped by sequence number.
type (
	inspected struct {
		to     *detail
		asked  int
		detail *docker.Detail
		err    error
	}
	listed struct {
		to   *detail
		top  *docker.Processes
		err  error
		when time.Time
	}
	beat struct{ to *detail }
)

func newDetail(s *Screen, it *item) *detail {
	d := &detail{s: s, item: it, pane: kit.NewTextPane()}
	d.pane.SetWrap(true) // a digest is wider than 80 columns
	return d
}

// inspect returns a command that inspects the container.
func (d *detail) inspect() tea.Cmd {
	e, ok := d.s.engines(d.item.src.spec.Name)
	if !ok {
		return nil
	}
	d.asked++
	answer := inspected{to: d, asked: d.asked}
	id := d.item.c.ID
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), readLimit)
		defer cancel()
		answer.detail, answer.err = e.Inspect(ctx, id)
		return answer
	}
}

// processes returns a command that lists the container's processes.
func (d *detail) processes() tea.Cmd {
	e, ok := d.s.engines(d.item.src.spec.Name)
	if !ok || d.item.c.State != docker.Running {
		return nil
	}
	id := d.item.c.ID
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), readLimit)
		defer cancel()
		top, err := e.Top(ctx, id)
		return listed{d, top, err, time.Now()}
	}
}

func (d *detail) beat() tea.Cmd { return d.s.later(beatEvery, beat{d}) }

func (d *detail) update(msg tea.Msg) tea.Cmd {
	switch m := msg.(type) {
	case inspected:
		if m.to != d || m.asked != d.asked {
			return nil
		}
		d.err = m.err
		if docker.IsNotFound(m.err) {
			d.gone = true
		}
		if m.err == nil {
			d.facts, d.at, d.gone = m.detail, m.detail.At, false
		}
		d.fill()
	case listed:
		if m.to != d {
			return nil
		}
		d.topErr = m.err
		if m.err == nil {
			d.top, d.topAt = m.top, m.when
		}
		d.fill()
	case beat:
		if m.to != d || d.closed {
			return nil
		}
		cmds := []tea.Cmd{d.beat()}
		if tabs[d.tab].processes {
			cmds = append(cmds, d.processes())
		}
		if !d.gone && (d.err != nil || d.s.now().Sub(d.at) > staleFrom) {
			cmds = append(cmds, d.inspect())
		}
		return tea.Batch(cmds...)
	}
	return nil
}

// refresh compares the container with the previous snapshot and inspects it immediately if
// it changed.
func (d *detail) refresh() tea.Cmd {
	first := d.asked == 0
	now, _ := d.s.list().Find(d.item.c.ID)
	changed := first
	switch {
	case now == nil:
		if d.item.src.entry.Err == nil && d.item.src.facts != nil {
			d.gone = true
		}
	case now.c != d.item.c:
		d.gone, changed = false, true
		fallthrough
	default:
		d.item = now
	}
	if tabs[d.tab].live || changed {
		d.fill()
	}
	switch {
	case first:
		return tea.Batch(d.inspect(), d.beat())
	case changed:
		return d.inspect()
	}
	return nil
}

// fill loads the current tab's lines into the pane.
func (d *detail) fill() {
	if d.w > 0 {
		d.pane.SetLines(tabs[d.tab].lines(d))
	}
}

func (d *detail) scopes() []keymap.Scope { return []keymap.Scope{keymap.Detail, keymap.Movement} }
func (d *detail) typing() bool           { return d.prompt.Typing() }

func (d *detail) key(msg tea.Msg) tea.Cmd { return d.prompt.Key(msg) }

func (d *detail) do(id keymap.ID) tea.Cmd {
	if lists.MoveText(d.pane, id) {
		return nil
	}
	switch id {
	case keymap.NextTab:
		return d.turn(1)
	case keymap.PrevTab:
		return d.turn(-1)
	case keymap.Reveal:
		d.reveal = !d.reveal
		d.fill()
	case keymap.Search:
		d.prompt.Open(d.s.look.Theme, kit.PromptOptions{Title: "search", Hint: "text or regular expression", Value: d.query, Live: d.pane.Search,
			Enter: func(q string) (tea.Cmd, error) { d.query = q; d.pane.Search(q); return nil, nil },
			Esc:   func() { d.query = ""; d.pane.Search("") }})
	case keymap.Copy:
		if tabs[d.tab].title == "Env" && d.facts != nil {
			return d.copyVariable()
		}
		return d.s.copyMenu(d.items(), screen.Clip{Key: "t", Title: "this text", Lines: []string{d.pane.Text()}, Long: true})
	}
	return nil
}

// turn moves n tabs forward or back.
func (d *detail) turn(n int) tea.Cmd {
	d.tab = (d.tab + n + len(tabs)) % len(tabs)
	d.query = ""
	d.pane.Search("")
	d.fill()
	d.pane.Jump(false)
	if tabs[d.tab].processes {
		return d.processes()
	}
	return nil
}

// back clears the search.
func (d *detail) back() bool {
	if d.query == "" {
		return false
	}
	d.query = ""
	d.pane.Search("")
	return true
}

func (d *detail) items() []*item { return []*item{d.item} }

func (d *detail) looking() map[string][]string {
	return map[string][]string{docker.SourceOf(d.item.src.spec.Name): {d.item.c.ID}}
}

func (d *detail) restyle() {
	d.pane.Restyle(d.s.look.Theme)
	d.prompt.Restyle(d.s.look.Theme)
	d.fill()
}

func (d *detail) resize(w, h int) {
	d.w, d.h = w, h
	d.pane.Resize(max(1, w-1), max(1, h-3))
	d.fill()
}

func (d *detail) view() string {
	theme := d.s.look.Theme
	if d.w <= 0 || d.h <= 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString(headline(theme, d.item, d.gone, d.s.now(), d.w))
	b.WriteByte('\n')
	b.WriteString(theme.Tabs(tabTitles, d.tab, d.w))
	for line := range strings.SplitSeq(d.pane.View(), "\n") {
		b.WriteString("\n " + line)
	}
	b.WriteByte('\n')
	b.WriteString(d.prompt.Line(theme, d.w, d.foot(theme)))
	if d.h < 4 {
		return strings.Join(kit.Lines(b.String(), d.w, d.h), "\n")
	}
	return b.String()
}

// foot shows the age of the data and any error.
func (d *detail) foot(theme *kit.Theme) string {
	right := d.pane.Matches()
	if right != "" {
		right = "match " + right + "  "
	}
	if position := d.pane.Position(); position != "all" {
		right += theme.Glyph.Up + theme.Glyph.Down + " " + position + " "
	}
	left, style := " loading", theme.Dim
	if d.facts != nil {
		left = " read " + kit.Age(d.s.now().Sub(d.at)) + " ago"
	}
	switch {
	case d.gone:
		left, style = " the container was removed;"+strings.TrimPrefix(left, " loading"), theme.Warn
		left = strings.TrimSuffix(left, ";")
	case d.err != nil && d.facts != nil:
		left, style = left+", retrying: "+fleet.Reason(d.err), theme.Warn
	case d.err != nil:
		left, style = " cannot read it, retrying: "+fleet.Reason(d.err), theme.Warn
	}
	return style.Paint(kit.Join(left, right, d.w, theme.Glyph.Ellipsis))
}

func (d *detail) cursor() *tea.Cursor { return d.prompt.Cursor(d.h - 1) }

func (d *detail) close() { d.closed = true }

// headline renders a container's name and state in one line.
func headline(theme *kit.Theme, it *item, gone bool, now time.Time, w int) string {
	s := signOf(theme, it)
	state := s.style.Paint(s.glyph + " " + s.word)
	switch age, stale := it.src.stale(now); {
	case gone:
		state = theme.Bad.Paint(theme.Glyph.Bad + " removed; showing the last known state")
	case stale:
		state = theme.Warn.Paint(theme.Glyph.Stale + " " + s.word + ", stale " + kit.Age(age))
	case alive(it.c.State) && it.c.Health != "":
		state += "  " + healthStyle(theme, it.c.Health).Paint(string(it.c.Health))
	}
	if up, ok := uptime(it.c, now); ok && !gone {
		state += theme.Dim.Paint("  up " + kit.Age(up))
	}
	if fleet.IsProduction(it.c.Environment) {
		state += "  " + theme.Bad.Paint("production")
	}
	room := max(0, w-kit.Width(state)-3)
	name := kit.Cut(it.title(), room, theme.Glyph.Ellipsis)
	where := kit.Cut("  "+it.src.spec.Name, room-kit.Width(name), theme.Glyph.Ellipsis)
	return kit.Fit(" "+theme.Title.Paint(name)+theme.Dim.Paint(where)+"  "+state, w, false, "")
}
