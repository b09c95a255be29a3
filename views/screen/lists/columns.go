package lists

import (
	"cmp"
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
		l.contents, l.isMeasured = nil, false
	}
}

// measuredRows is how many items decide the width of a column other than the name's.
const measuredRows = 100

// measureColumns tells the table what its columns hold. A column that has varied or been wide once
// stays so, or the layout would jump with each reading.
func (l *List[S, T]) measureColumns() {
	if l.isMeasured || len(l.all) == 0 {
		return
	}
	if l.isMeasured = true; l.contents == nil {
		l.contents = make([]kit.Content, len(l.columns))
		l.measuredCount = 0
	}

	items := l.all
	if len(items) == l.measuredCount && len(items) > measuredRows { // a reading must not cost a pass over all
		items = slices.Collect(l.Lines(true))
	}
	l.measuredCount = len(l.all)

	for i, c := range l.columns {
		l.contents[i].IsName = c.Key == cmp.Or(l.kind.NameColumn, "name")
		l.measureColumn(c, items, &l.contents[i])
	}
	l.table.SetContents(l.contents)
}

func (l *List[S, T]) measureColumn(c Column[S, T], items []T, content *kit.Content) {
	first := c.Cell(l.s, l.all[0])
	needsAttention := first.Text != "" && (first.Style == l.theme.Bad || first.Style == l.theme.Warn)
	content.Varies = content.Varies || needsAttention || c.Priority == 0

	for n, it := range items {
		if n >= measuredRows && content.Varies && !content.IsName {
			return
		}
		if l.isFoldedAway(it) {
			continue
		}

		text := c.Cell(l.s, it).Text
		content.Varies = content.Varies || text != first.Text
		if n < measuredRows && content.IsName && l.describeHold(it) != "" {
			text = l.theme.Glyph.Paused + " " + text
		}
		if len(text) > content.Width && text != "-" {
			content.Width = max(content.Width, kit.Width(text))
		}
	}
}
