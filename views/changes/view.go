package changes

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// row is one change.
type row struct {
	Summary
	store *change.Store
}

func (r *row) Key() string { return r.store.Target().Key() }

// group is a set of hosts with the same result for the selected change.
type group struct {
	change.Group
	index int
	names string
}

// Key is derived from the hosts, so a mark never carries over to different hosts.
func (g *group) Key() string { return g.names }

func changeColumn(c kit.Column, text func(*row) string) lists.Column[*Screen, *row] {
	return lists.Column[*Screen, *row]{Column: c, Cell: func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: text(r)} }}
}

var changeKind = lists.Kind[*Screen, *row]{
	Columns: []lists.Column[*Screen, *row]{
		{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, r *row) kit.Cell {
			glyph, style := sign(s.theme, r.worst(), false)
			return kit.Cell{Text: glyph, Style: style}
		}},
		changeColumn(kit.Column{Key: "name", Title: "CHANGE", Min: 13, Want: 20}, func(r *row) string { return r.Name }),
		changeColumn(kit.Column{Key: "for", Title: "FOR", Min: 12, Want: 12}, func(r *row) string { return r.Environment }),
		changeColumn(kit.Column{Key: "hosts", Title: "HOSTS", Min: 5, Want: 5, Right: true}, func(r *row) string { return fmt.Sprint(r.Hosts) }),
		changeColumn(kit.Column{Key: "revision", Title: "REVISION", Min: 8, Want: 8}, func(r *row) string { return change.Short(r.Revision) }),
		changeColumn(kit.Column{Key: "vcs", Title: "CHECKOUT", Min: 17, Want: 17, Priority: 1}, func(r *row) string { return r.VCS }),
		changeColumn(kit.Column{Key: "state", Title: "STATE", Min: 28, Want: 40, Flex: true}, (*row).Says),
	},
	Orders: []lists.Order[*row]{{ID: "configured", Number: func(*row) float64 { return 0 }}},
	Counts: func(*Screen, []*row) string { return "" },
}

var groupKind = lists.Kind[*Screen, *group]{
	Columns: []lists.Column[*Screen, *group]{
		{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, g *group) kit.Cell {
			glyph, style := sign(s.theme, g.State, len(g.Warnings) > 0)
			return kit.Cell{Text: glyph, Style: style}
		}},
		{Column: kit.Column{Key: "hosts", Title: "HOSTS", Min: 10, Want: 10}, Cell: func(_ *Screen, g *group) kit.Cell {
			if len(g.Hosts) == 1 {
				return kit.Cell{Text: g.names}
			}
			return kit.Cell{Text: human.Count(len(g.Hosts), "host")}
		}},
		{Column: kit.Column{Key: "says", Title: "RESULT", Min: 20, Want: 60, Flex: true}, Cell: func(_ *Screen, g *group) kit.Cell { return kit.Cell{Text: g.Text()} }},
	},
	Orders: []lists.Order[*group]{{ID: "state", Number: func(g *group) float64 { return float64(g.index) }}},
	Counts: func(*Screen, []*group) string { return "" },
}

// heights returns the heights of the two tables, including their headings.
func (s *Screen) heights() (changes, groups int) {
	return 1 + max(1, min(len(s.changes.All()), s.h/5)), 1 + max(1, min(len(s.groups.All()), s.h/4))
}

func (s *Screen) showsOnlyDiff() bool { return s.focus == onDiff || s.previews.IsZoomed() }

// layOut sizes the parts of the page and fills the diff.
func (s *Screen) layOut() {
	changes, groups := s.heights()
	s.changes.Resize(s.w, changes+1) // both are drawn without their status line
	s.groups.Resize(s.w, groups+1)
	if s.diff.Resize(max(0, s.w-1), max(0, s.h-changes-groups-2)); s.showsOnlyDiff() {
		s.diff.Resize(max(0, s.w-1), max(0, s.h-1))
	}
	var lines []string
	if g, ok := s.groups.Current(); ok {
		if s.showsOnlyDiff() && kit.Width(g.names) > s.w-20 { // the names may be truncated in the title
			lines = append(lines, g.names)
		}
		if s.showsOnlyDiff() || len(g.Effects) == 0 || kit.Width(g.Says) > s.w-18 { // the text may be truncated in the row
			lines = append(lines, g.Says)
		}
		for _, w := range g.Warnings {
			lines = append(lines, s.theme.Warn.Paint("warning: "+w))
		}
		lines = append(lines, diff(s.theme, g.Effects)...)
		if r, ok := s.changes.Current(); ok && g.State == change.Due {
			lines = append(lines, s.describeSetUp(r.store)...)
		}
	} else if r, ok := s.changes.Current(); ok {
		lines = []string{r.Says()}
	}
	s.diff.SetLines(lines)
}

// describeSetUp says what a change runs, until a preview can show what it would do.
func (s *Screen) describeSetUp(store *change.Store) []string {
	spec := store.Change
	page := lists.Page{Theme: s.theme, Width: s.w - 1, Names: len("directory")}
	page.Line("A preview will show what the change does on each host.")
	page.Line("")

	runs := spec.Entry()
	if spec.Sudo {
		runs += ", as root"
	}
	page.Plain("runs", runs)
	page.Plain("directory", spec.Directory)
	page.Plain("units", cmp.Or(strings.Join(spec.Units, ", "), "all of each host"))
	page.Plain("settle", "the units must stay up for "+human.Span(spec.Settling()))
	return page.Lines
}

func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	var parts []string
	if r, ok := s.changes.Current(); ok && !s.showsOnlyDiff() {
		groups := s.groups.ViewBelow()
		if s.focus == onChanges { // show only one cursor at a time
			groups = s.idleGroups()
		}
		parts = append(parts, s.changes.ViewBelow(), s.rule(r.Name+" on "+human.Count(r.Hosts, "host"), s.note(r)), groups)
	}
	title, more := "", ""
	if g, ok := s.groups.Current(); ok {
		title = g.names
	}
	if at := s.diff.Position(); at != "all" {
		more = at
	}
	parts = append(parts, s.rule(title, more), " "+strings.ReplaceAll(s.diff.View(), "\n", "\n "))
	return strings.Join(kit.Lines(strings.Join(parts, "\n"), s.w, s.h), "\n")
}

// idleGroups draws the groups without a cursor.
func (s *Screen) idleGroups() string {
	t := *s.theme
	t.Glyph.Cursor, t.Selected = " ", t.Text
	s.groups.Restyle(&t, s.marker)
	defer s.groups.Restyle(s.theme, s.marker)
	return s.groups.ViewBelow()
}

// note reports when the change was last applied or previewed, and whether it must still be
// verified before it goes to production.
func (s *Screen) note(r *row) string {
	ago := func(t time.Time) string {
		if s.snap.Now.Sub(t) < time.Minute {
			return "just now"
		}
		return screen.Since(t, s.snap.Now) + " ago"
	}
	var parts []string
	if r.Applied.After(r.Previewed) {
		parts = append(parts, "applied "+ago(r.Applied))
	} else if !r.Previewed.IsZero() {
		parts = append(parts, "previewed "+ago(r.Previewed))
	}
	if fleet.IsProduction(r.Environment) && r.Revision != "" && !r.Verified {
		parts = append(parts, "not verified yet")
	}
	return strings.Join(parts, " "+s.theme.Glyph.Bullet+" ")
}

// rule draws a line across the page with a title on the left and a note on the right.
func (s *Screen) rule(title, note string) string {
	t := s.theme
	if note != "" {
		note = " " + note + " "
	}
	title = " " + kit.Cut(title, max(0, s.w-7-kit.Width(note)), t.Glyph.Ellipsis) + " "
	line := func(n int) string { return t.Border.Paint(strings.Repeat(t.Glyph.H, max(0, n))) }
	return line(2) + t.Strong.Paint(title) + line(s.w-4-kit.Width(title)-kit.Width(note)) + t.Dim.Paint(note) + line(2)
}
