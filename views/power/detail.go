package power

import (
	"context"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// detail is the detail view of one host: its overview, sensors, event log, system and workloads.
// Data that is not watched in the background is polled only while it is visible.
type detail struct {
	s    *Screen
	item *item

	pages  []page
	titles []string
	tab    int
	daemon string // the selected one
	page   *lists.Text
	side   *kit.TextPane // the overview, shown beside the other pages on wide screens
	prompt kit.Prompt
	w, h   int

	faultsFirst bool // it was opened for a failed part

	ctx    context.Context // for all of the view's requests
	cancel context.CancelFunc
	reads  [parts]reading
	insist bool // the user forced a read even though the BMC is refusing requests

	info      bmc.Info
	boot      bmc.Boot
	sensors   []bmc.Sensor
	inventory []bmc.Part
	events    []bmc.Event
	history   map[string][]float64 // samples per sensor since the view was opened
}

func newDetail(s *Screen, it *item) *detail {
	d := &detail{s: s, item: it, pages: pagesOf(it), side: kit.NewTextPane(), history: map[string][]float64{}}
	for _, p := range d.pages {
		d.titles = append(d.titles, p.title)
	}
	d.page = lists.NewText(&d.prompt, d.fill)
	d.ctx, d.cancel = context.WithCancel(context.Background())
	for p := range d.reads {
		d.reads[p].due = true
	}
	d.side.SetWrap(true)
	d.restyle()
	return d
}

// start reads the parts that are visible and due for a refresh, unless the BMC is already
// refusing requests.
func (d *detail) start() tea.Cmd {
	var cmds []tea.Cmd
	if untouched[trouble(d.item.Entry.Err)] && !d.insist {
		d.fill()
		return nil
	}
	for p := range parts {
		if d.reads[p].due && d.sees(p) {
			cmds = append(cmds, d.read(p))
		}
	}
	d.fill()
	return tea.Batch(cmds...)
}

// refresh loads a new snapshot and reads any parts that were deferred.
func (d *detail) refresh() tea.Cmd {
	if it, ok := d.s.list.Find(d.item.Spec.Name); ok {
		d.item = it
	}
	return d.start()
}

func (d *detail) do(id keymap.ID) tea.Cmd {
	if d.showsDaemons() && d.moveAmongDaemons(id) || d.page.Do(d.s.look.Theme, id) {
		return nil
	}
	switch id {
	case keymap.NextTab:
		return d.turn(1)
	case keymap.PrevTab:
		return d.turn(-1)
	case keymap.Refresh:
		for p := range d.reads {
			d.reads[p].due = true
		}
		if c, hasBMC := d.s.bmc(d.item.Spec.Name); hasBMC {
			c.RetryLogin()
		}
		d.insist = true
		cmd := d.start()
		d.insist = false
		return cmd
	case keymap.Copy:
		return d.s.copyMenu([]*item{d.item}, screen.Clip{Key: "t", Title: "this text", Lines: []string{d.page.Text()}, Long: true})
	}
	return nil
}

// turn moves n pages forward or back, and reads any parts of the new page that are due for
// a refresh.
func (d *detail) turn(n int) tea.Cmd {
	first := d.first()
	d.tab = first + (max(d.tab, first)-first+n+len(d.pages)-first)%(len(d.pages)-first)
	d.page.Only("")
	return d.start()
}

func (d *detail) close() { d.cancel() }

// twoPanes is the minimum width for showing the overview beside the other pages.
const (
	twoPanes  = 120
	sideWidth = 56
)

func (d *detail) wide() bool { return d.w >= twoPanes }

// first returns the first page that has a tab. The overview has none on wide screens.
func (d *detail) first() int {
	if d.wide() {
		return 1
	}
	return 0
}

// shown returns the visible pages.
func (d *detail) shown() []int {
	if d.wide() {
		return []int{0, max(1, d.tab)}
	}
	return []int{d.tab}
}

func (d *detail) restyle() {
	d.page.Restyle(d.s.look.Theme)
	d.side.Restyle(d.s.look.Theme)
	d.prompt.Restyle(d.s.look.Theme)
	d.fill()
}

func (d *detail) resize(w, h int) {
	d.w, d.h = w, h
	d.page.Resize(max(1, d.pageWidth()), max(1, h-3))
	d.side.Resize(sideWidth, max(1, h-3))
	d.fill()
}

// pageWidth returns the width of the page, excluding margins.
func (d *detail) pageWidth() int {
	if d.wide() {
		return d.w - sideWidth - 5
	}
	return d.w - 2
}

// fill loads the pages' lines into their panes.
func (d *detail) fill() {
	if d.w <= 0 {
		return
	}
	open := max(d.tab, d.first())
	lines := d.pages[open].lines(d, d.pageWidth())
	if !d.showsDaemons() { // they are filtered before the cursor is placed
		lines = d.page.Matching(lines)
	}
	d.page.SetLines(lines)
	if d.wide() {
		d.side.SetLines(d.pages[0].lines(d, sideWidth))
	}
}

func (d *detail) view() string {
	t := d.s.look.Theme
	open := max(d.tab, d.first())
	var b strings.Builder
	b.WriteString(headline(t, d.item, d.w))
	b.WriteByte('\n')
	page := strings.Split(d.page.View(), "\n")
	tabs := t.Tabs(d.titles[d.first():], open-d.first(), d.pageWidth()+2)
	if d.wide() {
		rule := t.Border.Paint(t.Glyph.V)
		b.WriteString(" " + t.Strong.Paint(kit.Fit(d.titles[0], sideWidth, false, "")) + " " + rule + " " + kit.Fit(tabs, d.w-sideWidth-4, false, ""))
		for i, l := range strings.Split(d.side.View(), "\n") {
			b.WriteString("\n " + l + " " + rule + " " + page[i] + " ")
		}
	} else {
		b.WriteString(kit.Fit(tabs, d.w, false, ""))
		for _, l := range page {
			b.WriteString("\n " + l + " ")
		}
	}
	b.WriteByte('\n')
	b.WriteString(d.prompt.Line(t, d.w, d.foot(open)))
	if d.h < 4 || d.w < 4 {
		return strings.Join(kit.Lines(b.String(), d.w, d.h), "\n")
	}
	return b.String()
}

// foot shows the page's age, any error, and the active filter.
func (d *detail) foot(open int) string {
	t := d.s.look.Theme
	left, style := "", t.Dim
	for _, p := range d.pages[open].parts {
		r := d.reads[p]
		switch {
		case r.err != nil && trouble(r.err) != bmcstate.Unsupported:
			left, style = " "+next(r.err)+why(r.err), t.Warn
		case r.busy && r.at.IsZero():
			left = " loading"
		case !r.at.IsZero() && left == "":
			left = " read " + kit.Age(max(0, d.s.snap.Now.Sub(r.at))) + " ago"
		}
	}
	return style.Paint(kit.Join(left, d.page.Note(), d.w, t.Glyph.Ellipsis))
}

// headline renders a host in one line, power state first.
func headline(t *kit.Theme, it *item, w int) string {
	sign := it.Status.Kind.Look(t)
	parts := []string{}
	for _, p := range []string{it.Spec.Site, it.Spec.Rack, it.Spec.Environment} {
		if p != "" {
			parts = append(parts, p)
		}
	}
	left := " " + sign.Style.Paint(sign.Glyph+" "+it.Status.Word) + "  " + t.Strong.Paint(it.Spec.Name)
	if it.Status.Health != "" {
		fault := it.Status.Look(t)
		left += "  " + fault.Style.Paint(fault.Glyph+" "+string(it.Status.Health))
	}
	return kit.Join(left, t.Dim.Paint(strings.Join(parts, " "+t.Glyph.Bullet+" ")+" "), w, t.Glyph.Ellipsis)
}
