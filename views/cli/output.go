package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/charmbracelet/x/term"
	"github.com/goccy/go-yaml"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/views/kit"
	"ringside/views/runs"
	"ringside/views/screen"
)

// Formats lists the valid values of --output.
var Formats = []string{"table", "json", "yaml"}

// Column is one column of a table over items of type T.
type Column[T any] struct {
	Title string
	Right bool
	Flex  bool // truncated in the middle if the terminal is too narrow
	Wrap  bool // with Flex: continued on further lines instead
	Drop  int  // order for hiding columns that still don't fit, highest first; 0 means never
	Cell  func(T) Cell
}

// Cell is one field: a single line of sanitised text and its terminal style.
type Cell struct {
	Text  string
	Style kit.Style
}

func TextCell[T any](f func(T) string) func(T) Cell {
	return func(x T) Cell { return Cell{Text: f(x)} }
}

// These styles use the terminal's own palette, so they suit dark and light themes.
const (
	GoodStyle kit.Style = "32"
	WarnStyle kit.Style = "33"
	BadStyle  kit.Style = "31"
	DimStyle  kit.Style = "2"
	BoldStyle kit.Style = "1"
)

// Emit prints a list in the requested format. It is compiled once per row type, so it
// leaves the real work to non-generic functions.
func Emit[T any](a *App, list []T, columns []Column[T]) error {
	if a.Flags.Output == "json" || a.Flags.Output == "yaml" {
		return a.encode(len(list), func(i int) any { return list[i] })
	}
	heads := make([]Head, len(columns))
	for i, c := range columns {
		heads[i] = Head{c.Title, c.Right, c.Flex, c.Wrap, c.Drop}
	}
	return a.tabulate(heads, len(list), func(row, column int) Cell { return columns[column].Cell(list[row]) })
}

// tabulate prints a table of n rows.
func (a *App) tabulate(heads []Head, n int, at func(row, column int) Cell) error {
	cells := make([][]Cell, n)
	for row := range cells {
		for column := range heads {
			cells[row] = append(cells[row], at(row, column))
		}
	}
	_, err := a.Out.Write([]byte(a.table(heads, cells)))
	return err
}

// encode prints n objects as YAML, or as JSON with one object per line.
func (a *App) encode(n int, at func(i int) any) (err error) {
	a.encoded = true
	lines := make([][]byte, n)
	for i := range lines {
		if lines[i], err = wholeRow(at(i)); err != nil {
			return err
		}
	}
	b := fmt.Appendf(nil, "[%s]\n", bytes.Join(lines, []byte(",\n ")))
	if a.Flags.Output == "yaml" {
		if b, err = yaml.JSONToYAML(b); err != nil {
			return err
		}
	}
	_, err = a.Out.Write(b)
	return err
}

// PlainJSON encodes x without HTML escaping.
func PlainJSON(x any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(x)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// Width returns the terminal's width, or 0 if stdout is not a terminal.
func (a *App) Width() int {
	if a.pane != nil {
		return a.pane.Width
	}
	f, ok := FileOf(a.Out)
	if !ok || !a.IsTerminal(a.Out) {
		return 0
	}
	w, _, err := term.GetSize(f.Fd())
	if err != nil {
		return 0
	}
	return w
}

func (a *App) Colours() bool {
	return a.IsTerminal(a.Out) && !a.Flags.NoColor && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"
}

// Glyphs returns the status symbols, which are plain ASCII with --ascii.
func (a *App) Glyphs() kit.Glyphs {
	if a.Flags.Ascii {
		return kit.ASCII
	}
	return kit.Unicode
}

// Theme returns the theme for output that is shared with the console.
func (a *App) Theme() *kit.Theme {
	if !a.Colours() {
		return &kit.Theme{Glyph: a.Glyphs()}
	}
	return &kit.Theme{Glyph: a.Glyphs(), Dim: DimStyle, Strong: BoldStyle, Warn: WarnStyle, Unknown: WarnStyle, Bad: BadStyle}
}

var StateStyles = map[string]kit.Style{
	"running": GoodStyle, "restarting": WarnStyle, "paused": WarnStyle, "exited": DimStyle, "created": DimStyle, "dead": BadStyle, "removing": DimStyle,
}

// SomeNames lists at most six names and counts the rest.
func SomeNames(names []string) string { return human.Few(names, 6) }

// ByteSize formats a byte count in megabytes.
func ByteSize(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

func (a *App) RunColumns() []Column[runs.Row] {
	now := time.Now()
	return []Column[runs.Row]{
		{Title: "RUN", Cell: TextCell(func(r runs.Row) string { return r.ID })},
		{Title: "STATUS", Cell: func(r runs.Row) Cell {
			if r.Paused != "" {
				return Cell{a.Glyphs().Paused + " paused", WarnStyle}
			}
			s := r.Status
			if r.Unfinished {
				s = "unfinished"
			}
			return Cell{a.StatusGlyph(s) + " " + s, StatusStyle(s)}
		}},
		{Title: "WHAT", Flex: true, Cell: TextCell(func(r runs.Row) string { return r.Title })},
		{Title: "STEPS", Right: true, Cell: TextCell(func(r runs.Row) string { return fmt.Sprintf("%d/%d", r.Ended, r.Steps) })},
		{Title: "WHO", Cell: TextCell(func(r runs.Row) string { return r.User })},
		{Title: "AGE", Right: true, Cell: TextCell(func(r runs.Row) string { return screen.Since(r.Created, now) })},
	}
}

func (a *App) StatusGlyph(s string) string {
	g := a.Glyphs()
	switch s {
	case string(actions.Succeeded):
		return g.Good
	case string(actions.Failed):
		return g.Bad
	case string(actions.Running):
		return g.Busy
	case string(actions.Interrupted), string(actions.Sent), "unfinished":
		return g.Warn
	}
	return g.Off
}

func StatusStyle(s string) kit.Style {
	if s == "unfinished" {
		return WarnStyle
	}
	return resultStyle(s)
}

func Stamp(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}

func NumberCell[T any](f func(T) int) func(T) Cell {
	return func(x T) Cell { return Cell{Text: fmt.Sprint(f(x))} }
}
