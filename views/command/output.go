package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/charmbracelet/x/term"
	"github.com/goccy/go-yaml"

	"ringside/views/kit"
)

// formats lists the valid values of --output.
var formats = []string{"table", "json", "yaml"}

// column is one column of a table over items of type T.
type column[T any] struct {
	title string
	right bool
	flex  bool // truncated in the middle if the terminal is too narrow
	drop  int  // order for hiding columns that still don't fit, highest first; 0 means never
	cell  func(T) cell
}

// cell is one field: a single line of sanitised text and its terminal style.
type cell struct {
	text  string
	style kit.Style
}

func text[T any](f func(T) string) func(T) cell {
	return func(x T) cell { return cell{text: f(x)} }
}

// These styles use the terminal's own palette, so they suit dark and light themes.
const (
	good kit.Style = "32"
	warn kit.Style = "33"
	bad  kit.Style = "31"
	dim  kit.Style = "2"
	bold kit.Style = "1"
)

// emit prints a list in the requested format. It is compiled once per row type, so it
// leaves the real work to non-generic functions.
func emit[T any](a *app, list []T, columns []column[T]) error {
	if a.flags.output == "json" || a.flags.output == "yaml" {
		return a.encode(len(list), func(i int) any { return list[i] })
	}
	heads := make([]head, len(columns))
	for i, c := range columns {
		heads[i] = head{c.title, c.right, c.flex, c.drop}
	}
	return a.tabulate(heads, len(list), func(row, column int) cell { return columns[column].cell(list[row]) })
}

// tabulate prints a table of n rows.
func (a *app) tabulate(heads []head, n int, at func(row, column int) cell) error {
	cells := make([][]cell, n)
	for row := range cells {
		for column := range heads {
			cells[row] = append(cells[row], at(row, column))
		}
	}
	_, err := a.Out.Write([]byte(a.table(heads, cells)))
	return err
}

// encode prints n flat objects as YAML, or as JSON with one object per line.
func (a *app) encode(n int, at func(i int) any) (err error) {
	a.encoded = true
	lines := make([][]byte, n)
	for i := range lines {
		if lines[i], err = plainJSON(at(i)); err != nil {
			return err
		}
	}
	b := fmt.Appendf(nil, "[%s]\n", bytes.Join(lines, []byte(",\n ")))
	if a.flags.output == "yaml" {
		if b, err = yaml.JSONToYAML(b); err != nil {
			return err
		}
	}
	_, err = a.Out.Write(b)
	return err
}

// plainJSON encodes x without HTML escaping.
func plainJSON(x any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(x)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

type head struct {
	title       string
	right, flex bool
	drop        int
}

// gap is the number of spaces between columns.
const gap = 2

// table lays out rows by display width. It truncates and colours only when writing to a
// terminal.
func (a *app) table(heads []head, rows [][]cell) string {
	widths := fit(heads, rows, a.width())
	paint := a.colours()
	var b strings.Builder
	line := func(cells []cell) {
		var l strings.Builder
		for i, c := range cells {
			if widths[i] < 0 {
				continue
			}
			if l.Len() > 0 {
				l.WriteString(strings.Repeat(" ", gap))
			}
			text := kit.Fit(kit.Middle(c.text, widths[i], a.glyphs().Ellipsis), widths[i], heads[i].right, "")
			if paint {
				text = c.style.Paint(text)
			}
			l.WriteString(text)
		}
		b.WriteString(strings.TrimRight(l.String(), " ") + "\n")
	}
	titles := make([]cell, len(heads))
	for i, h := range heads {
		titles[i] = cell{h.title, dim}
	}
	line(titles)
	for _, r := range rows {
		line(r)
	}
	return b.String()
}

// least is the minimum width of a flexible column.
const least = 16

// fit returns each column's width, or -1 for a hidden column. If room is 0, the width is
// unlimited.
func fit(heads []head, rows [][]cell, room int) []int {
	widths := make([]int, len(heads))
	over := -room - gap
	for i, h := range heads {
		widths[i] = kit.Width(h.title)
		for _, r := range rows {
			widths[i] = max(widths[i], kit.Width(r[i].text))
		}
		over += widths[i] + gap
	}
	if room == 0 {
		return widths
	}
	spare := 0
	for i, h := range heads {
		if h.flex {
			spare += max(0, widths[i]-least)
		}
	}
	for drop := 9; drop > 0 && over > spare; drop-- {
		for i, h := range heads {
			if h.drop != drop {
				continue
			}
			if h.flex {
				spare -= max(0, widths[i]-least)
			}
			over -= widths[i] + gap
			widths[i] = -1
		}
	}
	for i := len(heads) - 1; i >= 0 && over > 0; i-- {
		if cut := min(over, widths[i]-least); heads[i].flex && cut > 0 {
			widths[i] -= cut
			over -= cut
		}
	}
	return widths
}

// width returns the terminal's width, or 0 if stdout is not a terminal.
func (a *app) width() int {
	f, ok := fileOf(a.Out)
	if !ok || !a.terminal(a.Out) {
		return 0
	}
	w, _, err := term.GetSize(f.Fd())
	if err != nil {
		return 0
	}
	return w
}

func (a *app) colours() bool {
	return a.terminal(a.Out) && !a.flags.noColor && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"
}

// glyphs returns the status symbols, which are plain ASCII with --ascii.
func (a *app) glyphs() kit.Glyphs {
	if a.flags.ascii {
		return kit.ASCII
	}
	return kit.Unicode
}
