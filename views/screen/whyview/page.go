package whyview

import (
	"context"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/why"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Options is what a page gets from the console. The last two open their pages over this one.
type Options struct {
	Life     context.Context
	Searcher func() search.Searcher // of the configuration that is loaded now
	Reader   func() graphs.Reader
	Snapshot func() *screen.Snapshot
	Keys     *keymap.Map

	SearchLogs func(search.Request) tea.Cmd
	ShowGraphs func(targets []graphs.Target, at time.Time) tea.Cmd
}

// PresentOf returns what a question needs of a snapshot.
func PresentOf(s *screen.Snapshot) why.Present {
	return why.Present{Picture: s.Picture(), Problems: s.Problems, Now: s.Now}
}

// Page shows a sheet over the whole screen. It is a kit.Overlay.
type Page struct {
	Options
	theme *kit.Theme

	sheet    Sheet
	sections []section
	cursor   place
	hasMoved bool // until then, the cursor stays on whatever comes first

	reading   *reading
	showsKeys bool
}

// reading is an inquiry in the background.
type reading struct {
	inquiry *why.Inquiry
	news    chan struct{}
	ended   <-chan struct{}
	stop    context.CancelFunc
}

// progress brings all that a reading has found so far.
type progress struct {
	of     *reading
	report why.Report
}

// NewPage returns a page that begins to read when it opens.
func NewPage(o Options, q why.Question) *Page {
	return &Page{Options: o, theme: kit.NewTheme(true, false), sheet: Sheet{Question: q}}
}

// Open begins to read.
func (p *Page) Open() tea.Cmd {
	p.Close()
	ctx, stop := context.WithCancel(p.Life)
	r := &reading{news: make(chan struct{}, 1), ended: ctx.Done(), stop: stop}
	r.inquiry = &why.Inquiry{Question: p.sheet.Question, Searcher: p.Searcher(), Graphs: p.Reader(), Changed: r.tell}
	p.reading = r
	safe.Go("compare with the time before", func() { r.inquiry.Run(ctx) })
	return r.await
}

// Close stops whatever the page still reads.
func (p *Page) Close() {
	if p.reading != nil {
		p.reading.stop()
	}
}

func (r *reading) tell() {
	select {
	case r.news <- struct{}{}:
	default:
	}
}

// await returns the next progress, or nil once the reading is stopped.
func (r *reading) await() tea.Msg {
	const gathering = 50 * time.Millisecond // for answers that arrive together
	select {
	case <-r.news:
		time.Sleep(gathering)
		return progress{r, r.inquiry.Report()}
	case <-r.ended:
		return nil
	}
}

// Update implements kit.Overlay.
func (p *Page) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	switch msg := msg.(type) {
	case progress:
		if msg.of == p.reading {
			p.show(msg.report)
			cmd = p.reading.await
		}
	case tea.KeyPressMsg:
		cmd, done = p.press(msg.String())
	}
	return cmd, nil, done
}

// show keeps the cursor on its entry.
func (p *Page) show(r why.Report) {
	chosen, _ := p.chosen()
	p.sheet.Report = r
	p.sections = p.sheet.listSections()
	p.cursor = place{}
	for i, x := range p.sections {
		if j := slices.IndexFunc(x.entries, chosen.isSame); j >= 0 && p.hasMoved {
			p.cursor = place{i, j}
		}
	}
}

func (e entry) isSame(other entry) bool {
	a, isNews := e.of.(logs.News)
	if b, isAlsoNews := other.of.(logs.News); isNews && isAlsoNews { // its count and its sample change
		return a.Literal == b.Literal
	}
	return e.label == other.label && e.text == other.text
}

func (p *Page) chosen() (entry, bool) {
	if len(p.sections) == 0 {
		return entry{}, false
	}
	return p.sections[p.cursor.section].entries[p.cursor.entry], true
}

// Scopes returns those of the keys that the page takes.
func (p *Page) Scopes() []keymap.Scope { return []keymap.Scope{keymap.Why, keymap.Movement} }

func (p *Page) press(key string) (cmd tea.Cmd, done bool) {
	switch id, _ := p.Keys.Lookup(p.Scopes(), key); {
	case id == keymap.Interrupt:
		return nil, true
	case id == keymap.Palette:
		return screen.Send(id), true
	case p.showsKeys, id == keymap.Help:
		p.showsKeys = !p.showsKeys
	case id == keymap.Back, id == keymap.Quit, id == keymap.ShowWhy:
		return nil, true
	case id == keymap.ActRollback:
		if service, hasService := p.sheet.Service(); hasService {
			return screen.Send(screen.Act{Action: "service.rollback", Targets: []fleet.Target{service}}), true
		}
	default:
		return p.do(id), false
	}
	return nil, false
}

func (p *Page) do(id keymap.ID) tea.Cmd {
	const wholeSheet = 1000
	switch id {
	case keymap.Up:
		p.move(-1)
	case keymap.Down:
		p.move(1)
	case keymap.First, keymap.PageUp:
		p.move(-wholeSheet)
	case keymap.Last, keymap.PageDown:
		p.move(wholeSheet)
	case keymap.Open:
		return p.open()
	case keymap.ShowLogs:
		return p.searchLogs("", p.sheet.Parts)
	case keymap.ShowGraphs:
		return p.ShowGraphs(graphs.TargetsOf(p.sheet.Fleet, p.sheet.State, p.sheet.Parts), p.sheet.Report.Start)
	case keymap.Save:
		return p.save()
	case keymap.Refresh:
		request := p.sheet.Request
		p.sheet.Question = PresentOf(p.Snapshot()).AskAbout(p.sheet.Subjects)
		p.sheet.Request = request
		return p.Open()
	}
	return nil
}

func (p *Page) move(by int) {
	var all []place
	for i, x := range p.sections {
		for j := range x.entries {
			all = append(all, place{i, j})
		}
	}
	if all != nil {
		p.cursor = all[max(0, min(slices.Index(all, p.cursor)+by, len(all)-1))]
		p.hasMoved = true
	}
}

func (p *Page) open() tea.Cmd {
	chosen, _ := p.chosen()
	switch of := chosen.of.(type) {
	case why.Change:
		if of.Run != "" {
			return screen.Send(screen.Go{Screen: "runs", Subject: of.Run, Open: "detail"})
		}
		r := p.newSearch("", p.sheet.Parts)
		r.SetRange(of.At.Add(-time.Minute), of.At.Add(time.Minute), p.sheet.Now)
		return p.SearchLogs(r)
	case logs.News:
		return p.searchLogs(of.Literal, []fleet.Target{of.Log.Of})
	case why.Blame:
		return p.searchLogs(of.Search, p.sheet.Parts)
	case why.Move:
		return p.ShowGraphs([]graphs.Target{targetOf(of.Graph)}, p.sheet.Report.Start)
	case graphs.Rank:
		return p.ShowGraphs([]graphs.Target{of.Target()}, p.sheet.Report.Start)
	}
	return p.searchLogs("", p.sheet.Parts)
}

func (p *Page) searchLogs(text string, in []fleet.Target) tea.Cmd {
	return p.SearchLogs(p.newSearch(text, in))
}

func (p *Page) newSearch(text string, in []fleet.Target) search.Request {
	r := search.NewRequest(text, p.sheet.Now)
	r.Targets = p.Searcher().NameTargets(in)
	if period := p.sheet.Report.Period; !period.Start.IsZero() {
		r.SetRange(period.From, period.Until, p.sheet.Now)
	}
	return r
}

func (p *Page) save() tea.Cmd {
	name := "why-" + p.sheet.Subjects[0].Name + time.Now().Format("-20060102-150405.md")
	sheet := p.sheet
	return func() tea.Msg {
		path, err := screen.SaveFile(name, sheet.Markdown())
		if err != nil {
			return screen.Toast{Bad: true, Text: "could not save the page: " + err.Error()}
		}
		return screen.Toast{Text: "saved to " + path}
	}
}

// View implements kit.Overlay. It fills the page and its footer.
func (p *Page) View(w, h int) string {
	lines := painter{p.sheet, p.theme, w}.drawWithin(p.sections, p.cursor, h-1)
	if p.showsKeys {
		lines = p.listKeys(w)
	}
	body := kit.Lines(strings.Join(lines, "\n"), w, max(0, h-1))
	return strings.Join(append(body, kit.Fit(" "+p.theme.Keys(w-1, p.listHints()...), w, false, "")), "\n")
}

func (p *Page) ownBindings() []keymap.Binding {
	return slices.DeleteFunc(p.Keys.In(keymap.Why), func(b keymap.Binding) bool { return !p.offers(b) })
}

func (p *Page) offers(b keymap.Binding) bool {
	if _, hasService := p.sheet.Service(); b.ID == keymap.ActRollback && !hasService {
		return false
	}
	return b.Scope == keymap.Why && len(b.Keys) > 0
}

func (p *Page) listHints() (pairs []string) {
	if p.showsKeys {
		return []string{p.Keys.Key(keymap.Back), "back"}
	}
	for _, b := range p.ownBindings() {
		pairs = append(pairs, keymap.Label(b.Keys[0]), b.Short)
	}
	return append(pairs, p.Keys.Key(keymap.Help), "help")
}

// listKeys also has room for all that could not be read.
func (p *Page) listKeys(w int) []string {
	lines := []string{""}
	for _, b := range p.ownBindings() {
		lines = append(lines, " "+p.theme.Key.Paint(kit.Fit(keymap.Label(b.Keys[0]), 12, false, ""))+b.Help)
	}
	lines = append(lines, "")
	for _, text := range p.sheet.listAllGaps() {
		lines = append(lines, painter{p.sheet, p.theme, w}.wrap(p.theme.Unknown, p.theme.Glyph.Unknown, text, 3)...)
	}
	return lines
}

// Typing implements kit.Overlay.
func (p *Page) Typing() bool { return false }

// Question implements kit.Overlay.
func (p *Page) Question() *kit.Question { return nil }

// Cursor implements kit.Overlay.
func (p *Page) Cursor() *tea.Cursor { return nil }

// Restyle implements kit.Overlay.
func (p *Page) Restyle(t *kit.Theme) { p.theme = t }
