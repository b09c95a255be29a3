package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/charmbracelet/x/term"
	"github.com/goccy/go-yaml"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/runs"
	"ringside/views/screen"
)

// Output is where a command prints: its streams, its log, and how text looks there.
type Output struct {
	Out, Err io.Writer
	Log      *slog.Logger

	// IsTerminal reports whether a stream is an interactive terminal.
	IsTerminal func(stream any) bool

	flags   *Flags
	fleet   *fleet.Fleet // nil until it is loaded
	getenv  func(string) string
	pane    *Pane // set if the command prints into a console
	encoded bool  // JSON or YAML has been printed
}

// Printf writes to stdout. If the reader has gone away, as with `| head`, SIGPIPE ends the
// command; other errors surface on the next write.
func (w *Output) Printf(format string, args ...any) { fmt.Fprintf(w.Out, format, args...) }

// Complain writes a message to stderr, prefixed with the program name.
func (w *Output) Complain(format string, args ...any) {
	text := sanitize.Lines(fmt.Sprintf(format, args...))
	w.Log.Warn(text)
	w.tell("ringside: " + text)
}

// Silence discards stderr so that completion does not write over the user's prompt.
func (w *Output) Silence() { w.Err = io.Discard }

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
func Emit[T any](w *Output, list []T, columns []Column[T]) error {
	if w.flags.Output == "json" || w.flags.Output == "yaml" {
		return w.encode(len(list), func(i int) any { return list[i] })
	}
	heads := make([]Head, len(columns))
	for i, c := range columns {
		heads[i] = Head{c.Title, c.Right, c.Flex, c.Wrap, c.Drop}
	}
	return w.tabulate(heads, len(list), func(row, column int) Cell { return columns[column].Cell(list[row]) })
}

// tabulate prints a table of n rows.
func (w *Output) tabulate(heads []Head, n int, at func(row, column int) Cell) error {
	cells := make([][]Cell, n)
	for row := range cells {
		for column := range heads {
			cells[row] = append(cells[row], at(row, column))
		}
	}
	_, err := w.Out.Write([]byte(w.table(heads, cells)))
	return err
}

// encode prints n objects as YAML, or as JSON with one object per line.
func (w *Output) encode(n int, at func(i int) any) (err error) {
	w.encoded = true
	lines := make([][]byte, n)
	for i := range lines {
		if lines[i], err = wholeRow(at(i)); err != nil {
			return err
		}
	}
	b := fmt.Appendf(nil, "[%s]\n", bytes.Join(lines, []byte(",\n ")))
	if w.flags.Output == "yaml" {
		if b, err = yaml.JSONToYAML(b); err != nil {
			return err
		}
	}
	_, err = w.Out.Write(b)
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
func (w *Output) Width() int {
	if w.pane != nil {
		return w.pane.Width
	}
	return w.widthOf(w.Out)
}

// Height returns the terminal's rows, or 0 if they are unknown.
func (w *Output) Height() (rows int) {
	if f, isFile := FileOf(w.Err); isFile {
		_, rows, _ = term.GetSize(f.Fd())
	}
	return rows
}

func (w *Output) widthOf(stream any) int {
	f, ok := FileOf(stream)
	if !ok || !w.IsTerminal(stream) {
		return 0
	}
	width, _, err := term.GetSize(f.Fd())
	if err != nil {
		return 0
	}
	return width
}

func (w *Output) Colours() bool {
	return w.IsTerminal(w.Out) && !w.flags.NoColor && w.getenv("NO_COLOR") == "" && w.getenv("TERM") != "dumb"
}

// Glyphs returns the status symbols, which are plain ASCII with --ascii.
func (w *Output) Glyphs() kit.Glyphs {
	if w.flags.Ascii {
		return kit.ASCII
	}
	return kit.Unicode
}

// Theme returns the theme for output that is shared with the console.
func (w *Output) Theme() *kit.Theme {
	if !w.Colours() {
		return &kit.Theme{Glyph: w.Glyphs()}
	}
	return &kit.Theme{Glyph: w.Glyphs(), Dim: DimStyle, Strong: BoldStyle, Warn: WarnStyle, Unknown: WarnStyle, Bad: BadStyle}
}

var StateStyles = map[string]kit.Style{
	"running": GoodStyle, "restarting": WarnStyle, "paused": WarnStyle, "exited": DimStyle, "created": DimStyle, "dead": BadStyle, "removing": DimStyle,
}

// SomeNames lists at most six names and counts the rest.
func SomeNames(names []string) string { return human.Few(names, 6) }

func (w *Output) RunColumns() []Column[runs.Row] {
	now := time.Now()
	return []Column[runs.Row]{
		{Title: "RUN", Cell: TextCell(func(r runs.Row) string { return r.ID })},
		{Title: "STATUS", Cell: func(r runs.Row) Cell {
			if r.Paused != "" {
				return Cell{w.Glyphs().Paused + " paused", WarnStyle}
			}
			s := r.Status
			if r.Unfinished {
				s = "unfinished"
			}
			return Cell{w.StatusGlyph(s) + " " + s, StatusStyle(s)}
		}},
		{Title: "WHAT", Flex: true, Cell: TextCell(func(r runs.Row) string { return w.Names().NameParts(r.Title) })},
		{Title: "STEPS", Right: true, Cell: TextCell(func(r runs.Row) string { return fmt.Sprintf("%d/%d", r.Ended, r.Steps) })},
		{Title: "WHO", Cell: TextCell(func(r runs.Row) string { return r.User })},
		{Title: "AGE", Right: true, Cell: TextCell(func(r runs.Row) string { return screen.Since(r.Created, now) })},
	}
}

func (w *Output) StatusGlyph(s string) string {
	g := w.Glyphs()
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
