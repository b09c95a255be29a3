package lists

import (
	"slices"

	"ringside/views/kit"
)

// SetColumns replaces the columns, for lists whose columns depend on the data.
func (l *List[S, T]) SetColumns(columns []Column[S, T]) {
	l.offered = columns
	l.table.SetColumns(nil)
	l.showFilledColumns()
}

// showFilledColumns hides the columns that no item fills, whatever the filter.
func (l *List[S, T]) showFilledColumns() {
	var plain []kit.Column
	l.columns = l.columns[:0]
	for _, c := range l.offered {
		if c.Fills == nil || slices.ContainsFunc(l.all, c.Fills) {
			l.columns = append(l.columns, c)
			plain = append(plain, c.Column)
		}
	}

	if !slices.Equal(plain, l.table.Columns) { // setting them scrolls back to the left
		l.table.SetColumns(plain)
	}
}
