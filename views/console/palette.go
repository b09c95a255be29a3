package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/sahilm/fuzzy"

	"ringside/backends/fleet"
	"ringside/views/kit"
)

// entry is one line of the palette.
type entry struct {
	title, note string
	lower       string         // lower-case search text
	run         func() tea.Cmd // nil for a line that only informs
	help        string         // shown above the list while the entry is selected
	completes   string         // if set, picking the entry makes this the query
	verb        string         // set for an action on the selection

	// Set for items that a subject can refer to; see screen.Found.
	target    fleet.Target
	addresses []subject
	secondary bool
	realName  string
	screen    string // that it opens
}

func newEntry(title, note string, run func() tea.Cmd) entry {
	return entry{title: title, note: note, lower: strings.ToLower(title + " " + note), run: run}
}

// actsOnOtherThan reports whether the entry is an action whose target only resembles the one in the
// query: "restart db" must not offer to restart the selected db1.
func (e entry) actsOnOtherThan(query string) bool {
	if e.verb == "" {
		return false
	}

	words := strings.Fields(strings.ToLower(query))
	namesATarget := len(words) > 1 && !strings.HasPrefix(e.verb, strings.Join(words, " "))
	return namesATarget && !strings.HasSuffix(strings.ToLower(e.title), " "+words[len(words)-1])
}

// palette is a dialog that finds an entry as the user types.
type palette struct {
	entries []entry
	direct  func(entries []entry, query string) []entry // listed before the search results
	rows    *rowIndex                                   // may be nil
	found   []entry
	at      int
	query   string
	input   *kit.Input
	theme   *kit.Theme

	// Both are nil without a command line.
	command  func(line string, altered error) (entry, Usage, bool)
	complete func(query string) tea.Cmd

	seeking bool // opened by "ringside open" and no key pressed yet; see seek
	waiting bool // while seeking: some sources have not reported yet
}

func newPalette(entries []entry, query string, direct func([]entry, string) []entry) *palette {
	p := &palette{entries: entries, direct: direct, query: query, input: kit.NewInput("", "a command, name, address or ID")}
	p.input.History = ":"
	p.input.SetValue(query)
	p.input.Focus()
	p.look()
	return p
}

// look lists the entries for the query.
func (p *palette) look() {
	direct := p.direct(p.entries, p.query)
	direct = direct[:min(len(direct), paletteMost)]
	p.at, p.found = 0, direct
	words := strings.Fields(strings.ToLower(p.query))
	var similar []entry
	for _, i := range search(p.entries, p.query) {
		e := p.entries[i]
		isDirect := slices.ContainsFunc(direct, func(d entry) bool { return d.title == e.title && d.target == e.target })
		if isDirect || e.actsOnOtherThan(p.query) {
			continue
		}
		if _, hasAll := match(e.lower, words); hasAll {
			p.found = append(p.found, e)
		} else {
			similar = append(similar, e)
		}
	}
	if p.rows != nil {
		p.found = append(p.found, p.rows.find(words, p.found)...)
	}
	p.found = append(p.found, similar...)

	if p.command != nil && p.query != "" {
		p.offerCommand(len(direct))
	}
}

// offerCommand lists the query as a command, after the first n entries and those that it spells out.
func (p *palette) offerCommand(n int) {
	e, usage, ok := p.command(p.query, p.input.Altered())
	switch {
	case !ok:
	case e.run == nil:
		p.found = []entry{e}
	case usage.Incomplete:
		for n < len(p.found) && strings.HasPrefix(p.found[n].lower, strings.ToLower(p.query)) {
			n++
		}
		p.found = slices.Insert(p.found, n, e)
	default:
		typed := strings.ToLower(strings.TrimSpace(p.query)) + " "
		for n < len(p.found) && strings.HasPrefix(p.found[n].lower, typed) {
			n++
		}
		p.found = slices.Insert(p.found, n, e)
	}
}

// pick ends the dialog with the selected entry, if that does anything.
func (p *palette) pick() (result any, done bool) {
	if p.at >= len(p.found) {
		return nil, false
	}

	e := p.found[p.at]
	if e.completes != "" {
		p.setQuery(e.completes)
	}
	if e.run == nil {
		return nil, false
	}
	p.input.Remember()
	return e, true
}

// advanceIndex lists the rows once their index is complete, unless the user is choosing already.
func (p *palette) advanceIndex() tea.Cmd {
	p.rows.advance()
	next := p.rows.next()
	offersCompletions := len(p.found) > 0 && p.found[0].completes != ""
	if next == nil && p.at == 0 && !offersCompletions {
		p.look()
	}
	return next
}

func (p *palette) Restyle(t *kit.Theme)    { p.theme = t; p.input.Restyle(t) }
func (p *palette) Typing() bool            { return true }
func (p *palette) Question() *kit.Question { return nil }

// Cursor returns the cursor in the input, which is on the first line.
func (p *palette) Cursor() *tea.Cursor {
	if c := p.input.Cursor(); c != nil {
		return moved(c, 2, 1)
	}
	return nil
}

func (p *palette) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	if m, ok := msg.(indexMsg); ok && m.of == p.rows {
		return p.advanceIndex(), nil, false
	}

	move := 0
	if c, ok := msg.(completedMsg); ok && c.query == p.query {
		if move = 1; c.choices != nil {
			p.applyCompletion(c.choices)
			return nil, nil, false
		}
	}
	if key, ok := msg.(tea.KeyPressMsg); ok && (p.at > 0 || !p.input.Browse(key.String())) {
		p.seeking, p.waiting = false, false
		switch key.String() {
		case "esc":
			return nil, nil, true
		case "enter":
			result, done = p.pick()
			return nil, result, done
		case "up", "ctrl+p":
			move = -1
		case "down", "ctrl+n":
			move = 1
		case "tab":
			if move = 1; p.mayComplete() {
				return p.complete(p.query), nil, false
			}
		case "pgup":
			move = -paletteRows
		case "pgdown":
			move = paletteRows
		}
	}
	if move == 0 {
		altered := p.input.Altered()
		cmd = p.input.Update(msg)
		if q := p.input.Value(); q != p.query || p.input.Altered() != altered {
			p.query = q
			p.look()
		}
	}
	p.at = min(max(0, p.at+move), max(0, len(p.found)-1))
	return cmd, nil, false
}

// Palette dimensions.
const (
	paletteRows  = 12
	paletteWidth = 66
	paletteMost  = 200 // maximum number of results
)

func (p *palette) View(w, h int) string {
	t, inner := p.theme, min(w, paletteWidth)-4
	rows := max(1, min(paletteRows, h-5))
	top := max(0, p.at-rows+1)
	lines := []string{p.input.View(inner), t.Border.Paint(strings.Repeat(t.Glyph.H, inner))}
	for y := range rows {
		i := top + y
		switch {
		case i < len(p.found):
			e := p.found[i]
			if i == p.at {
				lines = append(lines, t.Selected.Paint(kit.Join(t.Glyph.Cursor+" "+e.title, " "+e.note, inner, t.Glyph.Ellipsis)))
			} else {
				lines = append(lines, kit.Join("  "+e.title, t.Dim.Paint(" "+e.note), inner, t.Glyph.Ellipsis))
			}
		case y == 0 && p.waiting:
			lines = append(lines, kit.Fit(t.Dim.Paint("no match yet; still reading the fleet"), inner, false, ""))
		case y == 0:
			lines = append(lines, kit.Fit(t.Dim.Paint("no match"), inner, false, ""))
		default:
			lines = append(lines, strings.Repeat(" ", inner))
		}
	}
	if p.at < len(p.found) && p.found[p.at].help != "" {
		lines[1] = t.Dim.Paint(kit.Fit(p.found[p.at].help, inner, false, t.Glyph.Ellipsis))
	}
	return t.Dialog("Go to", "", lines, w, h, "enter", "go", "tab", "complete", "↑↓", "choose, recall", "esc", "close")
}

// Fuzzy matches are added if there are fewer than fuzzyBelow exact ones. fuzzyTime limits
// the time spent searching for them.
const (
	fuzzyBelow = 8
	fuzzyChunk = 1000
	fuzzyTime  = 8 * time.Millisecond
)

// search returns the entries that contain every word of the query, prefix matches first,
// followed by fuzzy matches.
func search(entries []entry, query string) []int {
	words := strings.Fields(strings.ToLower(query))
	type hit struct{ index, rank int }
	var hits []hit
	have := map[int]bool{}
	for i, e := range entries {
		rank, ok := match(e.lower, words)
		if !ok {
			continue
		}
		hits = append(hits, hit{i, rank})
		if len(words) == 0 && len(hits) == paletteMost {
			break
		}
	}
	slices.SortStableFunc(hits, func(a, b hit) int { return cmp.Compare(a.rank, b.rank) })
	out := make([]int, 0, paletteMost)
	for _, h := range hits[:min(len(hits), paletteMost)] {
		out, have[h.index] = append(out, h.index), true
	}
	if len(words) == 0 || len(out) >= fuzzyBelow {
		return out
	}
	pattern, start := strings.Join(words, ""), time.Now()
	for from := 0; from < len(entries) && len(out) < paletteMost && time.Since(start) < fuzzyTime; from += fuzzyChunk {
		part := entries[from:min(len(entries), from+fuzzyChunk)]
		for _, f := range fuzzy.FindFrom(pattern, source(part)) {
			if i := from + f.Index; !have[i] && len(out) < paletteMost {
				out = append(out, i)
			}
		}
	}
	return out
}

type source []entry

func (s source) String(i int) string { return s[i].lower }
func (s source) Len() int            { return len(s) }

// match ranks an entry: 0 if it starts with the query, 1 for a match at the start of a word,
// and 2 for a match anywhere else.
func match(text string, words []string) (rank int, ok bool) {
	for i, w := range words {
		at := strings.Index(text, w)
		switch {
		case at < 0:
			return 0, false
		case at == 0 && i == 0:
		case at == 0 || text[at-1] == ' ' || text[at-1] == '-' || text[at-1] == '/':
			rank = max(rank, 1)
		default:
			rank = max(rank, 2)
		}
	}
	return rank, true
}
