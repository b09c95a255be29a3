package endpoints

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// level returns the level of the row's worst finding.
func (r *row) level() endpoint.Level {
	if list := r.findings(); len(list) > 0 {
		return list[0].Level
	}
	return endpoint.Note
}

func (r *row) sign(t *kit.Theme) (string, kit.Style) {
	switch {
	case r.Err != nil, r.address != nil && r.address.Main().State == endpoint.Unmeasured:
		return summary.Unknown.Look(t)
	case r.Report == nil:
		return t.Glyph.Bullet, t.Dim
	}
	return signs[r.level()].Look(t)
}

type column = lists.Column[*Screen, *row]

// columns returns the grid's columns, just wide enough for rows.
func columns(rows []*row) []column {
	names, addresses := 12, 14
	for _, r := range rows {
		if names = max(names, kit.Width(r.Name)+1); r.address != nil {
			addresses = max(addresses, len(r.address.String())+1)
		}
	}
	ofAddress := func(c kit.Column, cell func(*Screen, *row) kit.Cell) column {
		return column{Column: c, Cell: func(s *Screen, r *row) kit.Cell {
			if r.address == nil {
				return kit.Cell{}
			}
			return cell(s, r)
		}}
	}
	columns := []column{
		{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, r *row) kit.Cell {
			glyph, style := r.sign(s.theme)
			return kit.Cell{Text: glyph, Style: style}
		}},
		{Column: kit.Column{Key: "name", Title: "ENDPOINT", Min: 12, Want: names}, Cell: func(s *Screen, r *row) kit.Cell {
			if r.n > 0 {
				return kit.Cell{Text: r.Name, Style: s.theme.Dim}
			}
			return kit.Cell{Text: r.Name}
		}},
		ofAddress(kit.Column{Key: "address", Title: "ADDRESS", Min: 14, Want: addresses}, func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: r.address.String()} }),
	}
	for i, p := range endpoint.Protocols {
		columns = append(columns, ofAddress(kit.Column{Key: string(p), Title: string(p), Min: len(p), Want: len(p)}, func(s *Screen, r *row) kit.Cell {
			glyph, style := legSigns[r.address.Legs[i].State].Look(s.theme)
			if r.Err != nil {
				glyph, style = summary.Unknown.Look(s.theme)
			}
			return kit.Cell{Text: strings.Repeat(" ", (len(p)-1)/2) + glyph, Style: style}
		}))
	}
	return append(columns,
		ofAddress(kit.Column{Key: "tls", Title: "TLS", Min: 3, Want: 3, Priority: 1}, func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: r.address.Main().TLS} }),
		ofAddress(kit.Column{Key: "certificate", Title: "EXPIRES", Min: 8, Want: 9, Priority: 2, Flex: true}, func(s *Screen, r *row) kit.Cell { return kit.Cell{Text: left(r.address, s.snap.Now)} }))
}

func kind() *lists.Kind[*Screen, *row] {
	text := func(r *row) string {
		if r.address == nil {
			return strings.ToLower(r.Name)
		}
		return strings.ToLower(r.Name + "\x00" + r.address.String())
	}
	return &lists.Kind[*Screen, *row]{Columns: columns(nil), Counts: func(*Screen, []*row) string { return "" },
		Language: selector.Language[*row]{Text: text, Name: func(r *row) string { return strings.ToLower(r.Name) }},
		Old:      func(_ *Screen, r *row) bool { return r.Err != nil },
		Orders: []lists.Order[*row]{{ID: "trouble", Down: true, Number: func(r *row) float64 {
			if r.Err != nil {
				return float64(endpoint.Warning)
			} else if r.Report == nil {
				return 0
			}
			return float64(r.Report.Level())
		}}}}
}

// note returns the count and the probe interval, shown at the end of the tab strip.
func (s *Screen) note() string {
	read, unknown := 0, 0
	for _, e := range s.all {
		if e.Err != nil {
			unknown++
		} else if e.Report != nil {
			read++
		}
	}
	if read+unknown < len(s.all) {
		return s.theme.Dim.Paint(fmt.Sprintf("%d of %d read", read, len(s.all)))
	}
	text, bullet := tally(s.all).String(), " "+s.theme.Glyph.Bullet+" "
	if unknown > 0 {
		return s.theme.Dim.Paint(text+bullet) + s.theme.Unknown.Paint(fmt.Sprint(unknown, " unknown"))
	}
	if len(s.targets) > 0 && !slices.ContainsFunc(s.targets, func(t endpoint.Target) bool { return t.Interval() != s.targets[0].Interval() }) {
		text += bullet + "every " + human.Span(s.targets[0].Interval())
	}
	return s.theme.Dim.Paint(text)
}

// table returns the height of the table, including its heading. The table always uses the
// full width, because IPv6 addresses are long.
func (s *Screen) table() int { return 1 + max(1, min(len(s.list.All()), max(s.h*2/5, s.h-18))) }

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.open:
		return s.text.View()
	case s.previews.IsZoomed():
		return strings.Join(kit.Lines(strings.Join(s.summary(s.w, s.h), "\n"), s.w, s.h), "\n")
	}
	w, h := s.w, s.table()
	var lines []string
	if s.prompt.Typing() {
		lines = append(lines, s.prompt.Line(s.theme, w, ""))
	} else if s.list.Typing() || len(s.list.Shown()) < len(s.list.All()) {
		lines = append(lines, s.list.Status())
	}
	g := s.theme.Glyph
	lines = append(lines, kit.Lines(s.list.ViewBelow(), w, h)...)
	lines = append(lines, s.theme.Dim.Paint(fmt.Sprintf("   %s works  %s fails  %s not offered  %s not measurable from here", g.Good, g.Bad, g.Off, g.Unknown)))
	return strings.Join(kit.Lines(strings.Join(append(lines, s.summary(w, s.h-len(lines))...), "\n"), w, s.h), "\n")
}

// age formats an age in minutes, so that an idle page is not redrawn every second.
func (s *Screen) age(r *row) string {
	switch {
	case r.Report == nil:
		return ""
	case s.snap.Now.Sub(r.Report.At) < time.Minute:
		return "probed <1m ago"
	}
	return "probed " + screen.Since(r.Report.At, s.snap.Now) + " ago"
}

// begin returns a new sheet. If the row's state is unknown, the sheet starts with the
// reason.
func (s *Screen) begin(r *row, w int) *Sheet {
	p := NewSheet(s.theme, w, s.snap.Now)
	if r.Err != nil {
		p.Hang(" "+s.theme.Unknown.Paint(s.theme.Glyph.Unknown)+" ", fleet.Reason(r.Err), s.theme.Unknown)
	} else if r.Report == nil {
		p.Dim("Not probed yet.")
	}
	return p
}

// summary returns up to h lines about the selected row.
func (s *Screen) summary(w, h int) []string {
	r, ok := s.list.Current()
	if !ok || h < 2 {
		return nil
	}
	p, title := s.begin(r, w), r.Name
	for _, f := range r.findings() {
		if f.Level == endpoint.Note { // the fix is shown in the details
			p.Headline(f.Level, f.Text)
		} else {
			p.Finding(f)
		}
	}
	if r.address != nil {
		title += ", " + r.address.String()
		p.Gap()
		p.Legs(r.address)
	}
	if r.Service != "" && len(p.Lines)+3 <= h {
		p.Gap()
		p.Hang(" ", "Each swap of "+r.Service+" compares all legs.", s.theme.Dim)
	}
	if len(p.Lines) >= h {
		p.Lines = append(p.Lines[:h-2], s.theme.Dim.Paint(" "+s.theme.Glyph.Ellipsis+" open it to see the rest"))
	}
	return append([]string{lists.Rule(s.theme, title, s.age(r), w)}, p.Lines...)
}

// details returns the full details of the row's endpoint.
func (s *Screen) details(r *row, w int) []string {
	p := s.begin(r, w)
	if r.Report != nil {
		p.Grid(r.Report)
		for _, f := range r.Report.Findings {
			p.Gap()
			p.Finding(f)
		}
		p.Details(r.Report)
	}
	return append([]string{lists.Rule(s.theme, r.ShownURL(), s.age(r), w)}, p.Lines...)
}
