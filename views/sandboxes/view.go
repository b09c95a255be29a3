package sandboxes

import (
	"fmt"
	"math"
	"slices"
	"strings"

	plans "ringside/actions/sandboxes"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

func kind() *lists.Kind[*Screen, *plans.Row] {
	type column = lists.Column[*Screen, *plans.Row]
	text := func(c kit.Column, of func(*plans.Row) string) column {
		return column{Column: c, Cell: func(_ *Screen, r *plans.Row) kit.Cell { return kit.Cell{Text: of(r)} }}
	}
	bytes := func(of func(*plans.Row) *int64) func(*plans.Row) float64 {
		return func(r *plans.Row) float64 {
			if of(r) == nil {
				return math.NaN()
			}
			return float64(*of(r))
		}
	}
	name, owner, where := func(r *plans.Row) string { return r.Name }, func(r *plans.Row) string { return r.Owner }, func(r *plans.Row) string { return r.RunsOn.Name }
	return &lists.Kind[*Screen, *plans.Row]{
		Hold: func(s *Screen, it *plans.Row) string { return s.snap.HoldOn(it.Target()) },
		Columns: []column{
			{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, r *plans.Row) kit.Cell {
				glyph, style := sign(r).Look(s.theme)
				return kit.Cell{Text: glyph, Style: style}
			}},
			text(kit.Column{Key: "name", Title: "SANDBOX", Min: 12, Want: 22}, name),
			text(kit.Column{Key: "owner", Title: "OWNER", Min: 7, Want: 10}, owner),
			text(kit.Column{Key: "ends", Title: "ENDS", Min: 13, Want: 13}, (*plans.Row).When),
			text(kit.Column{Key: "used", Title: "LAST USED", Min: 9, Want: 9, Right: true, Priority: 2}, LastUsed),
			text(kit.Column{Key: "memory", Title: "MEMORY", Min: 8, Want: 8, Right: true, Priority: 1}, func(r *plans.Row) string { return Amount(r.Use.Memory) }),
			text(kit.Column{Key: "disk", Title: "DISK", Min: 8, Want: 8, Right: true}, func(r *plans.Row) string { return Amount(r.Use.Disk) }),
			text(kit.Column{Key: "where", Title: "WHERE", Min: 12, Want: 14, Priority: 1}, where),
			text(kit.Column{Key: "purpose", Title: "PURPOSE", Min: 16, Want: 30, Flex: true, Priority: 3}, func(r *plans.Row) string { return r.Purpose }),
		},
		Orders: []lists.Order[*plans.Row]{
			{ID: "ends", Letter: "e", Title: "end", Number: func(r *plans.Row) float64 { return float64(r.Ends.Unix()) }},
			{ID: "name", Letter: "n", Title: "name", Text: name},
			{ID: "owner", Letter: "o", Title: "owner", Text: owner},
			{ID: "used", Letter: "u", Title: "last use", Number: func(r *plans.Row) float64 { return float64(r.Use.Last.Unix()) }},
			{ID: "memory", Letter: "m", Title: "memory", Down: true, Number: bytes(memoryOf)},
			{ID: "disk", Letter: "d", Title: "disk", Down: true, Number: bytes(diskOf)},
		},
		Language: selector.Language[*plans.Row]{Name: name,
			Text: func(r *plans.Row) string {
				return strings.ToLower(r.Name + " " + r.Owner + " " + r.Purpose + " " + r.RunsOn.Name)
			},
			Fields: []selector.Field[*plans.Row]{
				{Name: "owner", Values: func(r *plans.Row) []string { return selector.Person(owner(r)) }},
				selector.NewField("where", selector.Whole, where),
				selector.NewField("template", selector.Whole, func(r *plans.Row) string { return r.Template }),
				selector.NewField("state", selector.ID, func(r *plans.Row) string { return string(r.State(r.Now)) }),
			}},
		Hint: "owner:wang", PlainText: true,
		Old:      func(_ *Screen, r *plans.Row) bool { return r.Stale },
		Warnings: (*Screen).silent,
		Counts:   func(_ *Screen, rows []*plans.Row) string { return human.Count(len(rows), "sandbox") },
	}
}

// silent returns a line for each engine or cloud that does not answer.
func (s *Screen) silent() (out []string) {
	for e := range s.snap.State.All() {
		if place, ours := strings.CutPrefix(e.Source, sandbox.Source); ours && e.Err != nil {
			text := "its sandboxes are unknown"
			if e.Facts != nil {
				text = "last read " + human.Relative(e.At, s.snap.Now)
			}
			out = append(out, fmt.Sprintf("%s: %s; %s", place, fleet.Short(e.Err), text))
		}
	}
	return out
}

const noTemplates = "No templates. Add one under sandboxes: in ringside.yaml."

func (s *Screen) empty() string {
	if len(fleet.Templates.Of(s.snap.Fleet)) == 0 {
		return noTemplates
	}
	for e := range s.snap.State.All() {
		if strings.HasPrefix(e.Source, sandbox.Source) && e.Facts != nil {
			return "No sandboxes. Press ctrl+n to create one."
		}
	}
	return "Not read yet."
}

// tableHeight returns the table's height, including the status line, the warnings and the
// heading.
func (s *Screen) tableHeight() int {
	rows := len(s.list.All())
	if rows == 0 {
		return s.h
	}
	return min(s.h, max(4, min(rows+2+len(s.silent()), s.h*2/5)))
}

func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	var lines []string
	r, ok := s.list.Current()
	if !ok || !s.opened {
		lines = kit.Lines(s.list.View(), s.w, s.tableHeight())
	}
	if ok {
		lines = append(lines, s.detail(r)...)
	}
	if over := len(lines) - s.h; over > 0 && s.h > 0 {
		lines[s.h-1] = s.theme.Dim.Paint(" " + s.theme.Glyph.Ellipsis + " " + human.Count(over+1, "more line"))
	} else if room := -over - 2; room > 0 && ok && !s.opened {
		owners := s.owners(r.Owner, room)
		lines = slices.Concat(lines, make([]string, -over-len(owners)), owners)
	}
	return strings.Join(kit.Lines(strings.Join(lines, "\n"), s.w, s.h), "\n")
}

func (s *Screen) detail(r *plans.Row) []string {
	p := lists.Page{Theme: s.theme, Width: s.w}
	p.Line(lists.Rule(s.theme, strings.TrimSuffix(r.Name+": "+r.Purpose, ": "), string(r.State(r.Now)), s.w))
	for _, fact := range Facts(r) {
		p.Hang(s.theme.Dim.Paint(fmt.Sprintf(" %-14s", fact[0])), fact[1], s.theme.Text)
	}
	return p.Lines
}

// owners returns the table of owners. If not all of them fit, the selected owner is always
// included.
func (s *Screen) owners(selected string, room int) []string {
	p := lists.Page{Theme: s.theme, Width: s.w}
	p.Line(lists.Rule(s.theme, "By owner", s.snap.Now.UTC().Month().String(), s.w))
	const layout = " %s %10s %9s %9s %7s"
	p.Line(s.theme.Dim.Paint(fmt.Sprintf(layout, "OWNER       ", "SANDBOXES", "MEMORY", "DISK", "COST")))
	first := max(0, slices.IndexFunc(s.accounts, func(a sandbox.Account) bool { return a.Owner == selected })-room+1)
	for _, a := range s.accounts[first:min(len(s.accounts), first+room)] {
		own := slices.DeleteFunc(slices.Clone(s.list.All()), func(r *plans.Row) bool { return r.Owner != a.Owner })
		p.Line(fmt.Sprintf(layout, kit.Fit(a.Owner, 12, false, s.theme.Glyph.Ellipsis), Quota(a), Amount(total(own, memoryOf)), Amount(total(own, diskOf)), fmt.Sprintf("%.0f", a.Units)))
	}
	return p.Lines
}

// Quota describes how many sandboxes an owner has: "2 of 4".
func Quota(a sandbox.Account) string {
	return strings.TrimSuffix(fmt.Sprintf("%d of %d", a.Sandboxes, a.Most), " of 0")
}
