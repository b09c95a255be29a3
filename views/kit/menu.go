package kit

import (
	"slices"
	"strconv"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/sahilm/fuzzy"
)

// Item is one line of a menu.
type Item struct {
	ID    string
	Key   string // shortcut letter, in menus without a filter
	Title string
	Note  string // dimmed and right-aligned; not searched
	Why   string // if set, the item is disabled for this reason
	Group string // heading above the first item of a group
}

// MenuOptions configures a menu.
type MenuOptions struct {
	Filter   bool   // if set, typing applies a fuzzy filter; otherwise letters are shortcuts
	Selected string // ID of the initial selection; defaults to the first enabled item
	Width    int    // preferred width, including the frame; 0 to fit the items
	Empty    string // placeholder for when there are no items
	Unlisted []Item // only their keys pick them

	// Typed, if non-nil, creates an item from the typed text, for values that are not in the
	// list. That item comes first unless an existing one matches exactly. See findMeant for
	// which is selected.
	Typed func(text string) Item
}

// Menu lets the user pick an item; its result is the chosen Item. Picking a disabled item
// keeps the menu open and shows the reason.
type Menu struct {
	title string
	items []Item
	known int // number of items, excluding the typed one
	o     MenuOptions
	theme *Theme
	input *Input

	wide, tall int  // size needed to show all items
	keyW       int  // width of the shortcut column
	someWhy    bool // some items are disabled

	shown  []match
	rows   []menuRow // displayed items and headings
	cursor int       // index into shown
	top    int       // index into rows
	page   int       // rows in the last View
}

// menuRow is either an index into shown or a heading.
type menuRow struct {
	shown int
	group string
}

// match is an item that matches the filter, with the matching byte offsets in its title.
type match struct {
	item int
	hits []int
}

// NewMenu returns a menu of the items.
func NewMenu(title string, items []Item, o MenuOptions) *Menu {
	m := &Menu{title: title, items: items, known: len(items), o: o, theme: NewTheme(true, false), page: 10}
	m.input = NewInput("", "type to filter")
	if o.Typed != nil {
		m.input.Placeholder = "pick one, or type a value"
		m.items = append(slices.Clip(items), Item{})
	}
	m.input.Focus()
	m.measure()
	m.filter()
	m.cursor = max(0, slices.IndexFunc(items, func(it Item) bool { return it.Why == "" }))
	m.selectID(o.Selected)
	return m
}

// Restyle sets the theme.
func (m *Menu) Restyle(t *Theme) {
	m.theme = t
	m.input.Restyle(t)
	m.input.Prompt = t.Glyph.More + " "
}

// Cursor returns the position of the text cursor, or nil if the menu has no filter.
func (m *Menu) Cursor() *tea.Cursor {
	if !m.o.Filter {
		return nil
	}
	c := m.input.Cursor()
	c.X, c.Y = c.X+2, 1 // within the frame
	return c
}

// Typing reports whether the menu has a filter.
func (m *Menu) Typing() bool { return m.o.Filter }

// Question returns nil, since picking an item only creates a plan.
func (m *Menu) Question() *Question { return nil }

// MoreItems is a message that adds items to an open menu.
type MoreItems struct {
	Menu   *Menu
	Items  []Item
	Select bool // the first of them, unless something has been typed
}

// add inserts new items before the last one, preserving the selection.
func (m *Menu) add(items []Item) {
	at := m.current()
	followsText := m.input.Value() != "" && m.o.Typed != nil && m.cursor == m.findMeant()
	typed := m.items[m.known:]
	old := m.items[:m.known]
	items = slices.DeleteFunc(slices.Clone(items), func(it Item) bool {
		return slices.ContainsFunc(old, func(o Item) bool { return o.ID == it.ID })
	})
	last := max(0, m.known-1)
	m.items = slices.Concat(old[:last], items, old[last:], typed)
	m.known += len(items)
	m.measure()
	m.filter()
	m.cursor = max(0, slices.IndexFunc(m.shown, func(s match) bool { return m.items[s.item] == at }))
	if followsText {
		m.cursor = m.findMeant()
	}
}

// isVersionNumber reports whether a text is like "1.9.2" or "v12". Four digits in a row may begin a commit.
func isVersionNumber(text string) bool {
	number := strings.TrimPrefix(text, "v")
	isNumeric := number != "" && strings.Trim(number, "0123456789.") == ""
	return isNumeric && (len(number) < 4 || strings.Contains(number, "."))
}

// findMeant returns the index in shown of what the typed text means: the item with that value, else one whose
// title contains it, else the first. A version number is only itself, since 1.9.2 is not 1.9.2-rc1.
func (m *Menu) findMeant() int {
	text := strings.TrimSpace(m.input.Value())
	if m.o.Typed == nil || text == "" || m.input.Altered() != nil {
		return 0
	}
	find := func(fits func(Item) bool) int {
		return max(0, slices.IndexFunc(m.shown, func(s match) bool { return s.item < m.known && fits(m.items[s.item]) }))
	}

	isExact := func(it Item) bool { return it.ID == text || it.Title == text }
	if slices.ContainsFunc(m.items[:m.known], isExact) || isVersionNumber(text) {
		return find(isExact)
	}
	return find(func(it Item) bool {
		return it.Why == "" && strings.Contains(strings.ToLower(it.Title), strings.ToLower(text))
	})
}

// Update handles the arrow keys and enter, and treats letters as filter text or shortcuts.
func (m *Menu) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	if more, ok := msg.(MoreItems); ok && more.Menu == m {
		m.add(more.Items)
		if more.Select && len(more.Items) > 0 && m.input.Value() == "" {
			m.selectID(more.Items[0].ID)
		}
		return nil, nil, false
	}
	k, isKey := msg.(tea.KeyPressMsg)
	if isKey {
		if !m.o.Filter {
			for n, s := range m.shown {
				if it := m.items[s.item]; it.Key != "" && it.Key == k.String() {
					m.cursor = n
					return m.pick()
				}
			}
			if i := slices.IndexFunc(m.o.Unlisted, func(it Item) bool { return it.Key == k.String() }); i >= 0 {
				return nil, m.o.Unlisted[i], true
			}
		}
		switch k.String() {
		case "esc":
			return nil, nil, true
		case "enter":
			return m.pick()
		}
		if by, ok := menuMoves[k.String()]; ok && (by.always || !m.o.Filter) {
			m.move(by.lines + by.pages*max(1, m.page-1))
			return nil, nil, false
		}
	}
	if m.o.Filter {
		before, altered := m.input.Value(), m.input.Altered()
		m.input.Update(msg)
		if m.input.Value() != before || m.input.Altered() != altered {
			m.filter()
			m.cursor, m.top = m.findMeant(), 0
		}
	}
	return nil, nil, false
}

type menuMove struct {
	lines, pages int
	always       bool // also applies in menus with a filter
}

const far = 1 << 20

var menuMoves = map[string]menuMove{
	"up": {-1, 0, true}, "down": {1, 0, true}, "ctrl+p": {-1, 0, true}, "ctrl+n": {1, 0, true},
	"pgup": {0, -1, true}, "pgdown": {0, 1, true}, "shift+tab": {-1, 0, true}, "tab": {1, 0, true},
	"k": {-1, 0, false}, "j": {1, 0, false}, "home": {-far, 0, false}, "end": {far, 0, false},
	"g": {-far, 0, false}, "G": {far, 0, false},
}

func (m *Menu) move(n int) { m.cursor = max(0, min(m.cursor+n, len(m.shown)-1)) }

func (m *Menu) pick() (tea.Cmd, any, bool) {
	if it := m.current(); len(m.shown) > 0 && it.Why == "" {
		return nil, it, true
	}
	return nil, nil, false
}

func (m *Menu) current() Item {
	if m.cursor >= len(m.shown) {
		return Item{}
	}
	return m.items[m.shown[m.cursor].item]
}

func (m *Menu) selectID(id string) {
	n := slices.IndexFunc(m.shown, func(s match) bool { return m.items[s.item].ID == id })
	if n >= 0 && id != "" {
		m.cursor = n
	}
	m.move(0)
}

// filter ranks items by best match. With no query, it keeps their order and headings.
func (m *Menu) filter() {
	m.shown, m.rows = m.shown[:0], m.rows[:0]
	query := strings.TrimSpace(m.input.Value())
	if query != "" {
		if m.o.Typed != nil && !slices.ContainsFunc(m.items[:m.known], func(it Item) bool { return it.Title == query }) {
			m.items[m.known] = m.o.Typed(query)
			if err := m.input.Altered(); err != nil {
				m.items[m.known].Why = err.Error()
			}
			m.rows, m.shown = append(m.rows, menuRow{}), append(m.shown, match{item: m.known})
		}
		for _, f := range fuzzy.FindFrom(query, titles(m.items[:m.known])) {
			m.rows = append(m.rows, menuRow{shown: len(m.shown)})
			m.shown = append(m.shown, match{f.Index, f.MatchedIndexes})
		}
		return
	}
	group := ""
	for i, it := range m.items[:m.known] {
		if it.Group != group {
			if group = it.Group; group != "" {
				m.rows = append(m.rows, menuRow{group: group})
			}
		}
		m.rows = append(m.rows, menuRow{shown: i})
		m.shown = append(m.shown, match{item: i})
	}
}

type titles []Item

func (t titles) String(i int) string { return t[i].Title }
func (t titles) Len() int            { return len(t) }

// measure sizes the menu for all items, so that it does not resize while filtering.
func (m *Menu) measure() {
	m.keyW, m.tall, m.someWhy = 0, 0, m.o.Typed != nil
	m.wide = max(Width(m.title)+12, Width(m.o.Empty))
	for _, it := range m.items {
		if it.Key != "" && !m.o.Filter {
			m.keyW = max(m.keyW, Width(it.Key)+2)
		}
	}
	group := ""
	for _, it := range m.items {
		need := 2 + m.keyW + Width(it.Title)
		if it.Note != "" {
			need += 2 + Width(it.Note)
		}
		m.wide = max(m.wide, need, Width(it.Group), min(Width(it.Why)+2, 60))
		m.someWhy = m.someWhy || it.Why != ""
		if it.Group != group {
			if group = it.Group; group != "" {
				m.tall++
			}
		}
		m.tall++
	}
	m.tall = max(1, m.tall)
}

// View draws the menu, rendering only the visible items.
func (m *Menu) View(w, h int) string {
	t := m.theme
	keys := []string{"enter", "pick", "esc", "close"}
	if len(m.items) == 0 {
		keys = keys[2:]
	}
	inner := max(m.wide, t.keysWidth(keys))
	if m.o.Width > 0 {
		inner = m.o.Width - 4
	}
	inner = max(1, min(inner, w-4))

	var lines, below []string
	if m.o.Filter {
		lines = append(lines, m.input.View(inner))
	}
	if m.someWhy {
		why := m.current().Why
		if why != "" {
			why = t.Glyph.Warn + " " + why
		}
		below = append(below, t.Warn.Paint(Fit(why, inner, false, t.Glyph.Ellipsis)))
	}
	m.page = max(1, min(m.tall, h-3-len(lines)-len(below)))
	m.reveal()
	last := len(lines) + m.page
	for _, r := range m.rows[m.top:min(len(m.rows), m.top+m.page)] {
		if r.group != "" {
			lines = append(lines, t.Strong.Paint(Fit(r.group, inner, false, t.Glyph.Ellipsis)))
			continue
		}
		s := m.shown[r.shown]
		lines = append(lines, m.line(m.items[s.item], s.hits, r.shown == m.cursor, inner))
	}
	if len(m.rows) == 0 {
		text := m.o.Empty
		if len(m.items) > 0 {
			text = "no match"
		}
		lines = append(lines, t.Dim.Paint(Fit(text, inner, false, t.Glyph.Ellipsis)))
	}
	for m.o.Filter && len(lines) < last {
		lines = append(lines, "")
	}
	return t.Dialog(m.title, m.count(), append(lines, below...), w, h, keys...)
}

// reveal scrolls to the cursor. For the first item, it also shows the heading above.
func (m *Menu) reveal() {
	at := slices.IndexFunc(m.rows, func(r menuRow) bool { return r.group == "" && r.shown == m.cursor })
	first := at
	if m.cursor == 0 {
		first = 0
	}
	m.top = max(0, min(m.top, first, len(m.rows)-m.page))
	if at >= m.top+m.page {
		m.top = at - m.page + 1
	}
}

// count returns a count such as "3/17" while the filter hides some items.
func (m *Menu) count() string {
	if below := len(m.rows) - m.top - m.page; below > 0 && !m.o.Filter {
		return "more below"
	}
	if len(m.shown) >= m.known {
		return ""
	}
	return strconv.Itoa(len(m.shown)) + "/" + strconv.Itoa(m.known)
}

func (m *Menu) line(it Item, hits []int, selected bool, w int) string {
	t := m.theme
	base, key, cursor := t.Text, t.Key, " "
	if it.Why != "" {
		base, key = t.Dim, t.Dim
	}
	if selected {
		base, key, cursor = base.And(t.Selected), key.And(t.Selected), t.Glyph.Cursor
	}
	note := it.Note
	if note != "" {
		note = Cut("  "+note, w/2, t.Glyph.Ellipsis)
	}
	head := ""
	if m.keyW > 0 {
		head = Fit(it.Key, m.keyW, false, "")
	}
	room := w - 2 - Width(head) - Width(note)
	title := Fit(it.Title, room, false, t.Glyph.Ellipsis)
	var marks []span
	for _, i := range hits {
		n, _ := unit(it.Title[i:])
		if i+n <= len(title) && title[i:i+n] == it.Title[i:i+n] { // not truncated
			marks = append(marks, span{i, i + n, t.Key.And("4")})
		}
	}
	var b strings.Builder
	b.WriteString(t.Focus.Paint(cursor))
	b.WriteString(base.Paint(" "))
	b.WriteString(key.Paint(head))
	paint(&b, title, 0, len(title), base, marks, nil, "")
	noteStyle := t.Dim
	if selected {
		noteStyle = noteStyle.And(t.Selected)
	}
	b.WriteString(noteStyle.Paint(note))
	return Cut(b.String(), w, "")
}
