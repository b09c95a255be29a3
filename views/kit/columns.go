package kit

import (
	"cmp"
	"slices"
)

const (
	gutter      = 2 // cursor and mark
	leastColumn = 4 // minimum width of a priority 0 column
)

// arrange computes column widths. The room goes, in this order, to the priority 0 columns, whole names,
// the columns that vary, their whole texts, the constant columns, each Want, and the Flex column.
// When the table is scrolled sideways, priorities are ignored.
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

	var essential, varying, constant []int
	for _, i := range order {
		switch {
		case t.skipped(i), t.isEmpty(i):
		case t.Columns[i].Priority == 0, t.skip > 0:
			essential = append(essential, i)
		case t.contents == nil, t.contents[i].Varies, t.isSortedBy(i):
			varying = append(varying, i)
		default:
			constant = append(constant, i)
		}
	}

	w := widths{columns: t.Columns, of: make([]int, len(t.Columns)), room: t.w - gutter + 1} // the first has no space before it
	w.place(essential)
	for i, content := range t.contents {
		if content.IsName {
			w.grow(i, min(content.Width, t.w*2/5))
		}
	}
	w.place(varying)
	for i, content := range t.contents {
		if c := t.Columns[i]; c.Flex || content.IsName {
			w.grow(i, content.Width)
		} else {
			w.grow(i, min(content.Width, c.Want))
		}
	}
	w.place(constant)

	for i, c := range t.Columns {
		w.grow(i, c.Want)
	}
	t.layout = t.layout[:0]
	for i, c := range t.Columns {
		if c.Flex {
			w.grow(i, t.w)
		}
		if w.of[i] > 0 {
			t.layout = append(t.layout, placed{i, w.of[i]})
		}
	}
}

// widths shares out the room of a table.
type widths struct {
	columns []Column
	of      []int // 0 for a column that is not placed
	room    int
}

// place gives the columns that fit their least width.
func (w *widths) place(columns []int) {
	for _, i := range columns {
		c := w.columns[i]
		least := max(1, c.Min)
		if c.Priority == 0 {
			least = min(least, leastColumn)
		}

		if least < w.room {
			w.of[i] = min(max(1, c.Min), w.room-1)
			w.room -= w.of[i] + 1
		}
	}
}

func (w *widths) grow(column, to int) {
	if more := min(to-w.of[column], w.room); w.of[column] > 0 && more > 0 {
		w.of[column] += more
		w.room -= more
	}
}

func (t *Table) isSortedBy(column int) bool { return t.Sort != "" && t.Columns[column].Key == t.Sort }

// isEmpty reports whether a column is left out, since no row fills it.
func (t *Table) isEmpty(column int) bool {
	mayGo := t.Columns[column].Priority > 0 && !t.isSortedBy(column)
	return mayGo && t.contents != nil && t.contents[column].Width == 0
}

// hidesColumns reports whether scrolling to the right would show more.
func (t *Table) hidesColumns() bool {
	wanted := 0
	for i := range t.Columns {
		if !t.skipped(i) && !t.isEmpty(i) {
			wanted++
		}
	}
	return len(t.layout) < wanted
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
