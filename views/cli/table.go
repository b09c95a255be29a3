package cli

import (
	"slices"
	"strings"

	"ringside/views/kit"
)

// Head is what the layout needs to know of a Column.
type Head struct {
	Title             string
	right, Flex, wrap bool
	Drop              int
}

// gap is the number of spaces between columns.
const gap = 2

// table lays out rows by display width. It truncates, wraps and colours only when writing to a
// terminal.
func (w *Output) table(heads []Head, rows [][]Cell) string {
	if (w.IsBrief() || isTooWide(heads, rows, w.Width())) && len(rows) > 0 {
		heads, rows = dropEmptyColumns(heads, rows)
	}
	heads, rows, constants := dropConstantColumns(heads, rows, w.Width())
	widths := Fit(heads, rows, w.Width())
	below := findSqueezedColumn(heads, widths, rows)
	if below >= 0 {
		widths[below] = -1
	}

	rows = cutApart(heads, widths, rows, w.Glyphs().Ellipsis)
	titles := make([]Cell, len(heads))
	for i, h := range heads {
		titles[i] = Cell{h.Title, DimStyle}
	}

	var b strings.Builder
	paint := w.Colours()
	for i, row := range append([][]Cell{titles}, rows...) {
		for _, cells := range wrapRow(heads, widths, row) {
			b.WriteString(w.formatLine(heads, widths, cells, paint) + "\n")
		}
		if i > 0 && below >= 0 && row[below].Text != "" {
			b.WriteString(w.keepWordsWhole(w.Out, "  "+row[below].Text) + "\n")
		}
	}
	if constants != nil {
		b.WriteString(w.keepWordsWhole(w.Out, "In every row: "+strings.Join(constants, ", ")) + "\n")
	}
	return b.String()
}

func isTooWide(heads []Head, rows [][]Cell, room int) bool {
	return room > 0 && !slices.Equal(Fit(heads, rows, room), Fit(heads, rows, 0))
}

// namesAndStates are the titles of the columns that stay, even if all rows agree. So does the first.
var namesAndStates = []string{"NAME", "HOST", "NODE", "CONTAINER", "MACHINE", "SERVICE", "SUBJECT", "STATE", "STATUS", "HEALTH", "POWER", ""}

// dropConstantColumns makes room in a table that is too wide, and returns what the dropped columns said.
func dropConstantColumns(heads []Head, rows [][]Cell, room int) (_ []Head, _ [][]Cell, constants []string) {
	for column := len(heads) - 1; column > 0 && len(rows) > 1; column-- {
		head, text := heads[column], rows[0][column].Text
		stays := head.wrap || slices.Contains(namesAndStates, head.Title)
		varies := slices.ContainsFunc(rows, func(row []Cell) bool { return row[column].Text != text })
		if stays || varies || !isTooWide(heads, rows, room) {
			continue
		}

		if text != "-" {
			constants = slices.Insert(constants, 0, head.Title+" "+text)
		}
		heads = slices.Concat(heads[:column], heads[column+1:])
		for i, row := range rows {
			rows[i] = slices.Concat(row[:column], row[column+1:])
		}
	}
	return heads, rows, constants
}

// cutApart shortens the cells that are too wide, so that different ones still differ.
func cutApart(heads []Head, widths []int, rows [][]Cell, tail string) [][]Cell {
	for column, head := range heads {
		if !head.Flex || head.wrap || widths[column] <= 0 {
			continue
		}

		texts := make([]string, len(rows))
		for i, row := range rows {
			texts[i] = row[column].Text
		}
		for i, text := range kit.CutApart(texts, widths[column], tail, kit.Middle) {
			rows[i][column].Text = text
		}
	}
	return rows
}

// findSqueezedColumn returns a column whose sentences would make narrow towers, or -1. They go below their rows.
func findSqueezedColumn(heads []Head, widths []int, rows [][]Cell) int {
	const tower = 3 // lines
	for column, h := range heads {
		isNarrow := h.wrap && widths[column] > 0 && widths[column] < 2*least
		if isNarrow && slices.ContainsFunc(rows, func(row []Cell) bool { return kit.Width(row[column].Text) > tower*widths[column] }) {
			return column
		}
	}
	return -1
}

func dropEmptyColumns(heads []Head, rows [][]Cell) (keptHeads []Head, keptRows [][]Cell) {
	keptRows = make([][]Cell, len(rows))
	for column, head := range heads {
		if !slices.ContainsFunc(rows, func(row []Cell) bool { return row[column].Text != "" }) {
			continue
		}

		keptHeads = append(keptHeads, head)
		for i, row := range rows {
			keptRows[i] = append(keptRows[i], row[column])
		}
	}
	return keptHeads, keptRows
}

// wrapRow splits a row into lines. There is only one, unless a column that wraps is too narrow.
func wrapRow(heads []Head, widths []int, row []Cell) [][]Cell {
	lines := [][]Cell{make([]Cell, len(row))}

	for column, cell := range row {
		parts := []string{cell.Text}
		if heads[column].wrap && widths[column] > 0 && kit.Width(cell.Text) > widths[column] {
			parts = WrapWords(cell.Text, widths[column])
		}

		for line, part := range parts {
			if line == len(lines) {
				lines = append(lines, make([]Cell, len(row)))
			}
			lines[line][column] = Cell{part, cell.Style}
		}
	}
	return lines
}

// WrapWords breaks lines at spaces, so that flags and names keep their hyphens. It splits only a word
// that is longer than a line.
func WrapWords(text string, width int) (lines []string) {
	for word := range strings.SplitSeq(text, " ") {
		if last := len(lines) - 1; last >= 0 && kit.Width(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, kit.Wrap(word, width)...)
		}
	}
	return lines
}

func (w *Output) formatLine(heads []Head, widths []int, cells []Cell, paint bool) string {
	var line strings.Builder
	for i, c := range cells {
		if widths[i] < 0 {
			continue
		}
		if line.Len() > 0 {
			line.WriteString(strings.Repeat(" ", gap))
		}

		text := kit.Fit(kit.Middle(c.Text, widths[i], w.Glyphs().Ellipsis), widths[i], heads[i].right, "")
		if paint {
			text = c.Style.Paint(text)
		}
		line.WriteString(text)
	}
	return strings.TrimRight(line.String(), " ")
}

// roomForTargets is the width from which a terminal fits a column of targets beside sentences.
const roomForTargets = 120

// FoldTargets merges the targets into the next column, the one that wraps, if the terminal is narrow.
func FoldTargets[T any](w *Output, columns []Column[T]) []Column[T] {
	if width := w.Width(); width == 0 || width >= roomForTargets {
		return columns
	}

	at := slices.IndexFunc(columns, func(c Column[T]) bool { return c.Wrap }) - 1
	folded := slices.Concat(columns[:at], columns[at+1:])
	folded[at].Cell = func(row T) Cell {
		target, sentence := columns[at].Cell(row).Text, columns[at+1].Cell(row)
		statement, _, _ := strings.Cut(sentence.Text, " (") // a name in an aside is not its subject
		words := strings.FieldsFunc(statement, func(r rune) bool { return strings.ContainsRune(" ,:;", r) })
		if target != "" && !slices.Contains(words, target) {
			sentence.Text = target + ": " + sentence.Text
		}
		return sentence
	}
	return folded
}

// least is the minimum width of a flexible column.
const least = 16

// slack is what a column of this width gives up before other columns are hidden.
func (h Head) slack(width int) int {
	switch {
	case h.wrap:
		return max(0, width-2*least) // narrower sentences are hard to read
	case h.Flex:
		return max(0, width-least)
	}
	return 0
}

// Fit returns each column's width, or -1 for a hidden column. If room is 0, the width is
// unlimited.
func Fit(heads []Head, rows [][]Cell, room int) []int {
	widths := make([]int, len(heads))
	over := -room - gap
	for i, h := range heads {
		widths[i] = kit.Width(h.Title)
		for _, r := range rows {
			widths[i] = max(widths[i], kit.Width(r[i].Text))
		}
		over += widths[i] + gap
	}
	if room == 0 {
		return widths
	}
	spare := 0
	for i, h := range heads {
		spare += h.slack(widths[i])
	}
	for drop := 9; drop > 0 && over > spare; drop-- {
		for i, h := range heads {
			if h.Drop != drop {
				continue
			}
			spare -= h.slack(widths[i])
			over -= widths[i] + gap
			widths[i] = -1
		}
	}
	for i := len(heads) - 1; i >= 0 && over > 0; i-- {
		if cut := min(over, widths[i]-least); heads[i].Flex && cut > 0 {
			widths[i] -= cut
			over -= cut
		}
	}
	return widths
}
