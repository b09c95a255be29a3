package lists

import (
	"cmp"
	"slices"

	"ringside/views/kit"
)

// Grouping describes one way to group items under headings.
type Grouping[S any, T Keyed] struct {
	ID       string
	None     string // heading for items that have no group
	Of       func(T) string
	AsLoaded bool              // order groups by their first item instead of by name
	Rank     func(T) int       // optional; groups with a higher rank come first
	Aside    func(S, T) string // optional text after the name, from the group's first item
}

// group is one heading and its items, a subslice of List.shown.
type group[T Keyed] struct {
	name   string // "" for items that have no group
	things []T
	counts []string // computed when the heading is drawn
	folded bool
}

// line is a heading or an item.
type line[T Keyed] struct {
	group *group[T] // set for a heading, nil for an item
	it    T
}

func (g *Grouping[S, T]) prepare(entries []*entry[T]) {
	for _, e := range entries {
		e.group, e.first = g.Of(e.it), nil
	}
	if !g.AsLoaded {
		return
	}
	first := map[string]*entry[T]{}
	for _, e := range entries {
		if f := first[e.group]; f == nil || loaded(e, f) < 0 {
			first[e.group] = e
		}
	}
	for _, e := range entries {
		e.first = first[e.group]
	}
}

// arrange builds the lines from the shown items. Without grouping, the items are the lines.
func (l *List[S, T]) arrange() {
	l.lines, l.groups = l.lines[:0], l.groups[:0]
	for from := 0; l.group != nil && from < len(l.passed); {
		name, to := l.passed[from].group, from+1
		for to < len(l.passed) && l.passed[to].group == name {
			to++
		}
		l.groups = append(l.groups, group[T]{name: name, things: l.shown[from:to], folded: l.folded[name]})
		from = to
	}
	for i := range l.groups {
		g := &l.groups[i]
		l.lines = append(l.lines, line[T]{group: g})
		if g.folded {
			continue
		}
		for _, it := range g.things {
			l.lines = append(l.lines, line[T]{it: it})
		}
	}
	l.fit()
	l.table.SetRows(rows[S, T]{l})
	l.selectAwaited()
}

func (l *List[S, T]) line(i int) line[T] {
	if l.group == nil {
		return line[T]{it: l.shown[i]}
	}
	return l.lines[i]
}

// current returns the line under the cursor, or the zero line if the list is empty.
func (l *List[S, T]) current() line[T] {
	if i := l.table.Cursor(); i >= 0 {
		return l.line(i)
	}
	return line[T]{}
}

// regroup switches to the next grouping, or to none after the last.
func (l *List[S, T]) regroup() {
	all := l.kind.Groupings
	next := 0
	if l.group != nil {
		next = 1 + slices.IndexFunc(all, func(g Grouping[S, T]) bool { return g.ID == l.group.ID })
	}
	if next < len(all) {
		l.GroupBy(all[next].ID)
	} else {
		l.GroupBy("")
	}
}

// GroupBy selects the grouping with the given ID; "" turns grouping off.
func (l *List[S, T]) GroupBy(id string) {
	l.group = nil
	if i := slices.IndexFunc(l.kind.Groupings, func(g Grouping[S, T]) bool { return g.ID == id }); i >= 0 {
		l.group = &l.kind.Groupings[i]
	}
	clear(l.folded)
	at := l.table.Key()
	l.sort()
	l.table.Select(at) // keep the cursor on the item, even if a heading moved into its line
}

// Grouping returns the ID of the active grouping, or "".
func (l *List[S, T]) Grouping() string {
	if l.group == nil {
		return ""
	}
	return l.group.ID
}

// fold collapses or expands the group under the cursor.
func (l *List[S, T]) fold() {
	at := l.current()
	if l.group == nil || len(l.lines) == 0 {
		return
	}
	name := ""
	if at.group != nil {
		name = at.group.name
	} else {
		name = l.group.Of(at.it)
	}
	l.folded[name] = !l.folded[name]
	l.arrange()
	l.table.Select(groupKey + name)
}

const groupKey = "group/"

// rows implements the table's row interface without adding it to List's API.
type rows[S any, T Keyed] struct{ *List[S, T] }

func (r rows[S, T]) Heading(i int) bool { return r.line(i).group != nil }

func (r rows[S, T]) Len() int {
	if r.group == nil {
		return len(r.shown)
	}
	return len(r.lines)
}

func (r rows[S, T]) Key(i int) string {
	at := r.line(i)
	if at.group != nil {
		return groupKey + at.group.name
	}
	return at.it.Key()
}

func (r rows[S, T]) At(i int) kit.Row {
	at := r.line(i)
	if at.group != nil {
		return r.heading(at.group)
	}
	r.cells = r.cells[:0]
	for _, c := range r.columns {
		cell := c.Cell(r.s, at.it)
		if c.Key == cmp.Or(r.kind.NameColumn, "name") && r.describeHold(at.it) != "" {
			cell.Text = r.theme.Glyph.Paused + " " + cell.Text
		}
		r.cells = append(r.cells, cell)
	}
	return kit.Row{Cells: r.cells, Dim: r.kind.Old != nil && r.kind.Old(r.s, at.it)}
}

func (l *List[S, T]) heading(g *group[T]) kit.Row {
	name, sign := g.name, l.theme.Glyph.Open
	if name == "" {
		name = l.group.None
	}
	if g.folded {
		sign = l.theme.Glyph.Fold
	}
	if l.group.Aside != nil {
		name += l.group.Aside(l.s, g.things[0])
	}
	if g.counts == nil {
		g.counts = l.kind.GroupCounts(l.s, g.things)
	}
	name = sign + " " + name
	note := kit.Longest(g.counts, l.w-kit.Width(name)-6)
	if note == "" { // truncate the name instead
		note = g.counts[len(g.counts)-1]
	}
	return kit.Row{Group: name, Note: note}
}
