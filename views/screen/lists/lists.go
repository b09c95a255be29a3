// Package lists provides the list widget used by screens: a table with filtering, sorting,
// marks and collapsible groups. A screen describes its items and their appearance in a Kind.
// Cells are built only for visible lines, so the cost of a keypress does not depend on the
// number of items.
package lists

import (
	"iter"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/selector"
	"ringside/keymap"
	"ringside/views/kit"
)

// Keyed is an item in a list, and must be a pointer. The constraint lists only methods and
// omits comparable, so that the compiler generates one copy of this package for all pointer
// types.
type Keyed interface {
	Key() string // stable identity, used to keep the cursor on the item
}

// Column is a table column and the function that renders its cells. S is the screen.
type Column[S any, T Keyed] struct {
	kit.Column
	Cell  func(S, T) kit.Cell
	Fills func(T) bool // if set, the column is hidden unless an item fills it
}

// Kind describes a list's items and how to display them.
type Kind[S any, T Keyed] struct {
	Empty     string // shown when the list is empty
	Columns   []Column[S, T]
	Orders    []Order[T]                                // the first is the default
	Equal     func(a, b T) int                          // tie-breaker; nil keeps the load order
	Groupings []Grouping[S, T]                          // none is active initially
	Language  selector.Language[T]                      // a word is searched in the row's cells, and in its Text: what the row does not show
	Old       func(S, T) bool                           // reports whether an item is stale; optional
	Hold      func(S, T) string                         // describes an item's hold, or returns ""; optional
	Foot      func(S, T) (text string, style kit.Style) // footer for the item under the cursor; optional
	FootLines int                                       // wrap the footer over this many lines; 0 cuts it to one
	Warnings  func(S) []string                          // lines to show above the table; optional
	Shown     func(S)                                   // called when the shown items change; optional

	ZoomScrolls bool // a zoomed preview is drawn whole, and the movement keys scroll it

	// Preview describes the item under the cursor in w×h cells. It takes the place of Foot; optional.
	Preview    func(s S, it T, w, h int) Preview
	BesideFrom int          // the width from which the preview stands beside the table; 0 for never
	Minor      func(T) bool // such an item is listed only on request, or by a filter; optional

	Counts      func(S, []T) string   // summary of all items, for the status line
	Brief       func(S, []T) string   // used if Counts does not fit; nil truncates Counts
	GroupCounts func(S, []T) []string // summaries for a heading, longest first

	NameColumn string                       // the key of the column that marks a hold, unless that is "name"
	MinorNote  func(s S, hidden int) string // for the status line
	Hint       string                       // an example term specific to this filter
	ShowOrder  bool                         // show the sort order even if that truncates Counts
	PlainText  bool                         // Counts is unstyled, so style the whole status line
}

// List is a list widget. It also supplies the rows of its table.
type List[S any, T Keyed] struct {
	kind    *Kind[S, T]
	offered []Column[S, T]
	columns []Column[S, T] // those of offered that are in use
	s       S
	theme   *kit.Theme
	table   kit.Table
	input   *kit.Input
	w, h    int
	empty   string
	awaited string // the key of the row that had the cursor before a reload

	preview       previewPane
	contents      []kit.Content // of columns
	isMeasured    bool
	measuredCount int // of all, when they were last measured
	showsMinor    bool

	order      *Order[T]
	reverse    bool // reverses the order's default direction
	group      *Grouping[S, T]
	folded     map[string]bool
	query      string
	language   selector.Language[*entry[T]] // the kind's, over the words of the rows
	filter     selector.Filter[*entry[T]]
	filterHint string // what the filter did not understand or find

	whole        Part[T] // used by Load
	round, parts int     // used by Merge
	ranked       []*entry[T]
	spare        []*entry[T] // previous ranked slice, for reuse
	all          []T         // the items in ranked
	passed       []*entry[T] // the entries in ranked that match the filter
	shown        []T         // the items in passed
	groups       []group[T]
	lines        []line[T]

	marked         []T
	counted, brief string
	cells          []kit.Cell
	buffer         []byte // for searchText
}

// New returns an empty list for screen s. Call Restyle and Resize before drawing it.
func New[S any, T Keyed](s S, k *Kind[S, T]) *List[S, T] {
	hint := "words  ~fuzzy  !not  field:value"
	if k.Hint != "" {
		hint += "  " + k.Hint
	}
	l := &List[S, T]{kind: k, s: s, empty: k.Empty, order: &k.Orders[0], folded: map[string]bool{}, input: kit.NewInput("/ ", hint)}
	l.table.Sort, l.table.Reverse = l.order.ID, l.descending()
	l.language = selector.Wrap(k.Language, func(e *entry[T]) T { return e.it })
	l.language.Text = l.searchText
	l.language.Literal = true
	l.SetColumns(k.Columns)
	return l
}

// SetEmpty replaces the text shown when the list is empty.
func (l *List[S, T]) SetEmpty(text string) { l.empty = text }

// SetQuery sets the filter.
func (l *List[S, T]) SetQuery(query string) {
	l.input.SetValue(query)
	l.setQuery(query)
}

func (l *List[S, T]) setQuery(query string) {
	old, hidMinor := l.filter, l.HidesMinor()
	l.query, l.filter = query, l.language.Parse(query)
	if !l.filter.Narrows(old) || hidMinor != l.HidesMinor() {
		l.keep(0, l.ranked, l.all)
	} else if out := slices.IndexFunc(l.passed, func(e *entry[T]) bool { return !l.filter.Match(e) }); out >= 0 {
		l.keep(out, l.passed, l.shown)
	} else {
		l.filterHint = l.filter.Hint(l.ranked, len(l.shown))
		l.fit()
	}
}

// keep shows the items that match the filter; the first n are already shown.
func (l *List[S, T]) keep(n int, entries []*entry[T], things []T) {
	f, passed, shown := l.filter, l.passed[:n], l.shown[:n] // in place: writes never overtake reads
	for i, it := range things[n:] {
		if f.Match(entries[n+i]) && !l.isFoldedAway(it) {
			passed, shown = append(passed, entries[n+i]), append(shown, it)
		}
	}
	l.passed, l.shown = passed, shown
	l.filterHint = f.Hint(l.ranked, len(shown))
	l.arrange()
	if l.kind.Shown != nil {
		l.kind.Shown(l.s)
	}
}

// HidesMinor reports whether the minor items are left out.
func (l *List[S, T]) HidesMinor() bool { return l.kind.Minor != nil && !l.showsMinor && l.query == "" }

// ToggleMinor shows or hides the minor items.
func (l *List[S, T]) ToggleMinor() {
	l.showsMinor = !l.showsMinor
	l.isMeasured = false
	l.keep(0, l.ranked, l.all)
}

// isFoldedAway spares what the user has selected, so that the next key never acts on another row.
func (l *List[S, T]) isFoldedAway(it T) bool {
	if !l.HidesMinor() || !l.kind.Minor(it) {
		return false
	}
	return !l.table.IsChosen(it.Key()) && !l.IsMarked(it)
}

// Typing reports whether the filter has focus.
func (l *List[S, T]) Typing() bool { return l.input.Focused() }

// Type edits the filter. The arrow keys still move the cursor in the list.
func (l *List[S, T]) Type(msg tea.Msg) tea.Cmd {
	if k, ok := msg.(tea.KeyPressMsg); ok && !l.input.Browse(k.String()) {
		switch k.String() {
		case "enter":
			l.input.Remember()
			l.input.Blur()
			return nil
		case "esc":
			l.Unfilter()
			return nil
		}
		if MoveTyping(&l.table, k.String()) {
			return nil
		}
	}
	cmd := l.input.Update(msg)
	if v := l.input.Value(); v != l.query {
		at := l.table.Key()
		l.setQuery(v)
		if l.table.Key() != at {
			l.selectFirst()
		}
	}
	return cmd
}

// selectFirst puts the cursor on the first item rather than its heading, so that the next
// action applies to one match and not to a whole group.
func (l *List[S, T]) selectFirst() {
	for it := range l.Lines(false) {
		l.table.Select(it.Key())
		return
	}
}

// Unfilter clears the filter and reports whether there was one.
func (l *List[S, T]) Unfilter() bool {
	had := l.query != ""
	l.input.Blur()
	l.SetQuery("")
	return had
}

// Do handles id if it is a list binding, and reports whether it did. It does not handle
// Sort, because only the screen can open that dialog. On a heading, Open collapses or
// expands the group.
func (l *List[S, T]) Do(id keymap.ID) bool {
	l.awaited = ""
	switch {
	case l.scrollPreview(id):
	case move(&l.table, id):
		if id == keymap.Mark || id == keymap.MarkTo || id == keymap.MarkAll {
			l.collect()
		}
	case id == keymap.Filter:
		l.input.Focus()
		l.beginSearch()
	case id == keymap.Reverse:
		l.reverse = !l.reverse
		l.sort()
	case id == keymap.Group:
		l.regroup()
	case id == keymap.Fold, id == keymap.Open && l.current().group != nil:
		l.fold()
	default:
		return false
	}
	return true
}

// Back clears the filter or, if there is none, the marks. It reports whether it cleared
// anything.
func (l *List[S, T]) Back() bool {
	return l.Unfilter() || l.Unmark()
}

// Unmark clears all marks and reports whether there were any.
func (l *List[S, T]) Unmark() bool {
	had := l.table.ClearMarks()
	l.marked = nil
	return had
}

// Find returns the item with the given key.
func (l *List[S, T]) Find(key string) (it T, ok bool) {
	for _, it := range l.all {
		if it.Key() == key {
			return it, true
		}
	}
	return it, false
}

// Show moves the cursor to the item with the given key, clearing a filter or expanding a
// group that hides it. It reports whether the item exists.
func (l *List[S, T]) Show(key string) bool {
	l.awaited = ""
	at := slices.IndexFunc(l.all, func(it T) bool { return it.Key() == key })
	if at < 0 {
		return false
	}
	it := l.all[at]
	if !l.filter.Match(l.ranked[at]) {
		l.Unfilter()
	}
	if l.isFoldedAway(it) {
		l.ToggleMinor()
	}
	if l.group != nil && l.folded[l.group.Of(it)] {
		delete(l.folded, l.group.Of(it))
		l.arrange()
	}
	return l.table.Select(key)
}

// All returns all items in order, including hidden ones.
func (l *List[S, T]) All() []T { return l.all }

// Shown returns the items that match the filter, in order.
func (l *List[S, T]) Shown() []T { return l.shown }

// Lines yields the shown items outside collapsed groups. If onScreen is set, it yields only
// the visible ones.
func (l *List[S, T]) Lines(onScreen bool) iter.Seq[T] {
	from, to := 0, rows[S, T]{l}.Len()
	if onScreen {
		from, to = l.table.Visible()
	}
	return func(yield func(T) bool) {
		for i := from; i < to; i++ {
			if at := l.line(i); at.group == nil && !yield(at.it) {
				return
			}
		}
	}
}

// Current returns the item under the cursor; ok is false on a heading.
func (l *List[S, T]) Current() (it T, ok bool) {
	at := l.current()
	return at.it, any(at.it) != any(it)
}

// Items returns the marked items. Without marks, it returns the item or the group under the
// cursor. Marks on items that have disappeared still count as marks, so an action never
// falls back to a different item.
func (l *List[S, T]) Items() []T {
	at := l.current()
	switch {
	case len(l.table.Marks()) > 0:
		return l.Marked()
	case at.group != nil:
		return slices.Clone(at.group.things)
	}
	if it, ok := l.Current(); ok {
		return []T{it}
	}
	return nil
}

// Marked returns the marked items, including those hidden by the filter.
func (l *List[S, T]) Marked() []T { return slices.Clone(l.marked) }

// HiddenMarks returns the marked items that the filter hides.
func (l *List[S, T]) HiddenMarks() []T {
	if len(l.marked) == 0 {
		return nil
	}

	isHidden := map[any]bool{}
	for _, e := range l.ranked {
		if l.IsMarked(e.it) && !l.filter.Match(e) {
			isHidden[e.it] = true
		}
	}
	return slices.DeleteFunc(l.Marked(), func(it T) bool { return !isHidden[it] })
}

// IsMarked reports whether an item is marked.
func (l *List[S, T]) IsMarked(it T) bool { return l.table.Marked(it.Key()) }

// SetMarks marks exactly the items with the given keys.
func (l *List[S, T]) SetMarks(keys []string) {
	l.table.SetMarks(keys)
	l.collect()
}

// collect finds the marked items and removes duplicates, which occur when an engine is
// configured under two names.
func (l *List[S, T]) collect() {
	l.marked = nil
	if len(l.table.Marks()) == 0 {
		return
	}
	seen := map[string]bool{}
	for _, it := range l.all {
		if k := it.Key(); l.table.Marked(k) && !seen[k] {
			seen[k] = true
			l.marked = append(l.marked, it)
		}
	}
}
