package lists

import (
	"cmp"
	"maps"
)

// Inherit takes the order, groups, filter, marks and cursor of the list that this one replaces.
func (l *List[S, T]) Inherit(earlier *List[S, T]) {
	l.SortBy(earlier.order.ID)
	l.reverse = earlier.reverse
	l.showsMinor = earlier.showsMinor
	l.GroupBy(earlier.Grouping())
	maps.Copy(l.folded, earlier.folded)
	l.SetMarks(earlier.table.Marks())

	l.SetQuery(earlier.query)
	l.awaited = cmp.Or(earlier.awaited, earlier.table.Key())
	l.arrange()
}

// selectAwaited returns the cursor to its row, once that has been read again.
func (l *List[S, T]) selectAwaited() {
	if l.awaited != "" && l.table.Select(l.awaited) {
		l.awaited = ""
	}
}
