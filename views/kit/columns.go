package kit

import (
	"cmp"
	"slices"
)

const (
	gutter      = 2 // cursor and mark
	leastColumn = 4 // minimum width of a priority 0 column
)

// arrange computes column widths. It places the priority 0 columns and as many others as
// fit at their minimum width, grows them to Want in order, and gives the remaining width to
// the Flex column. When the table is scrolled sideways, priorities are ignored.
func (t *Table) arrange() {
	if t.layout != nil && t.laidW == t.w && t.laidN == len(t.Columns) {
		return
	}
	t.laidW, t.laidN = t.w, len(t.Columns)
	order := make([]int, len(t.Columns))
	for i := range order {
		order[i] = i
	}
	if t.skip == 0 {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(t.Columns[a].Priority, t.Columns[b].Priority) })
	}
	room := t.w - gutter + 1 // the first column has no space before it
	width := make([]int, len(t.Columns))
	for _, i := range order {
		c := t.Columns[i]
		least := max(1, c.Min)
		if c.Priority == 0 {
			least = min(least, leastColumn)
		}
		if t.skipped(i) || least+1 > room {
			continue
		}
		width[i] = min(max(1, c.Min), room-1)
		room -= width[i] + 1
	}
	t.layout = t.layout[:0]
	flex := -1
	for i, c := range t.Columns {
		if width[i] == 0 {
			continue
		}
		if more := min(c.Want-width[i], room); more > 0 {
			width[i] += more
			room -= more
		}
		if c.Flex && flex < 0 {
			flex = len(t.layout)
		}
		t.layout = append(t.layout, placed{i, width[i]})
	}
	if flex >= 0 {
		t.layout[flex].width += max(0, room)
	}
}

// pinned returns how many columns never scroll out of view. Lists begin with a state and a
// name, so that is two, if they leave room for others.
func (t *Table) pinned() int {
	if c := t.Columns; len(c) > 2 && c[1].Priority == 0 && c[0].Min+c[1].Min <= t.w/2 {
		return 2
	}
	return 1
}

// skipped reports whether a column is scrolled out of view.
func (t *Table) skipped(column int) bool { return column >= t.pinned() && column < t.pinned()+t.skip }

// fits reports whether the remaining columns fit when skip columns are scrolled out of
// view.
func (t *Table) fits(skip int) bool {
	need := gutter - 1
	for i, c := range t.Columns {
		if i < t.pinned() || i >= t.pinned()+skip {
			need += max(1, c.Min) + 1
		}
	}
	return need <= t.w
}
