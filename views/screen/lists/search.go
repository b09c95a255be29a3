package lists

import (
	"cmp"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"ringside/views/screen"
)

// searchText returns what the filter and Go to search a word in: the kind's own text, and every cell of the
// row, also in the columns for which there is no room. It is kept until the item is loaded again.
func (l *List[S, T]) searchText(e *entry[T]) string {
	if e.words != "" {
		return e.words
	}

	text := l.buffer[:0]
	if own := l.kind.Language.Text; own != nil { // a page without a filter has none
		text = append(text, own(e.it)...)
	}
	for i := range l.columns {
		text = append(text, 0) // no word spans two cells
		text = append(text, strings.ToLower(l.plainCell(i, e.it))...)
	}
	l.buffer = text
	e.words = string(text)
	return e.words
}

// beginSearch lets a new search see the cells that change without a load, such as an age. It reads half of
// the rows, so that in a long list the key that opens the filter shares that work with the first letter.
func (l *List[S, T]) beginSearch() {
	if l.query != "" {
		return
	}
	for i, e := range l.ranked {
		e.words = ""
		if i < len(l.ranked)/2 {
			l.searchText(e)
		}
	}
}

func (l *List[S, T]) plainCell(column int, it T) string {
	text := l.columns[column].Cell(l.s, it).Text
	if strings.IndexByte(text, ansi.ESC) >= 0 {
		return ansi.Strip(text)
	}
	return text
}

// Count implements screen.Rows, as do the methods below.
func (l *List[S, T]) Count() int { return len(l.ranked) }

func (l *List[S, T]) TextOf(row int) string { return l.searchText(l.ranked[row]) }

func (l *List[S, T]) Describe(row int) screen.Row {
	it := l.all[row]
	r := screen.Row{Key: it.Key()}
	name := slices.IndexFunc(l.columns, func(c Column[S, T]) bool { return c.Key == cmp.Or(l.kind.NameColumn, "name") })
	if name < 0 {
		name = slices.IndexFunc(l.columns, func(c Column[S, T]) bool { return c.Flex })
	}

	for i, c := range l.columns {
		switch text := strings.TrimSpace(l.plainCell(i, it)); {
		case i == name:
			r.Name = text
		case !c.Right && text != "":
			r.Cells = append(r.Cells, text)
		}
	}
	return r
}

func (l *List[S, T]) GoTo(key string) bool {
	l.Unmark() // so that the next action applies to the row
	return l.Show(key)
}
