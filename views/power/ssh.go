package power

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/planning/impact"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
)

// byFinding is the grouping that puts hosts with the same worst finding together.
const byFinding = "finding"

// Looking asks for the hosts that are not watched only when the user wants what they report,
// so that a look at their power does not log in to all of them.
func (s *Screen) Looking() map[string][]string {
	wanted := s.list.Grouping() == byFinding || !s.list.powered
	if d := s.detail; d != nil {
		wanted = d.item.Spec.BMC == nil || d.showsDaemons() || slices.ContainsFunc(d.shown(), func(i int) bool { return d.pages[i].title == systemTab })
	}
	if !wanted || len(s.snap.Reports) == 0 {
		return nil
	}
	return map[string][]string{survey.Name: {"all"}}
}

// showReport shows the subject of a problem that was found over SSH: one host, a range, or
// all hosts if the pattern is empty.
func (s *Screen) showReport(pattern string) tea.Cmd {
	l := s.list
	if it, ok := l.Find(pattern); ok {
		l.Show(pattern)
		s.detail = newDetail(s, it)
		if s.w >= twoPanes { // the overview stands beside it
			s.detail.tab = max(0, slices.Index(s.detail.titles, systemTab))
		}
		s.detail.resize(s.w, s.h)
		return tea.Batch(s.detail.start(), s.refreshOutage())
	}
	if pattern != "" && !strings.Contains(pattern, "[") { // "db1,web" is a range too
		pattern = "host:" + pattern
	}
	l.SetQuery(pattern)
	l.GroupBy(byFinding)
	l.Do(keymap.First)
	return nil
}

// worstFindings returns the group of each host's worst finding.
func worstFindings(reports []*hostrules.Report) map[string]*hostrules.Group {
	out := map[string]*hostrules.Group{}
	for _, g := range hostrules.Groups(reports) {
		for _, r := range g.Hosts {
			if r.Findings[0].Text == g.Text {
				out[r.Name] = g
			}
		}
	}
	return out
}

// level returns the level of the host's worst finding.
func (it *item) level() survey.Level {
	if it.finding == nil {
		return 0
	}
	return it.finding.Level
}

func (it *item) isReadOverSSH() bool { return it.report != nil && it.report.Facts != nil }

func (it *item) brief() hosts.Brief {
	if it.report == nil {
		return hosts.Brief{}
	}
	return hosts.BriefOf(it.report.Facts)
}

// findingName is the heading of the host's group.
func (it *item) findingName() string {
	switch g := it.finding; {
	case it.hasWorseProblem():
		return it.worst.Text
	case it.Status.Health.Faulty() && it.level() < survey.Critical:
		return "faulty hardware"
	case g != nil && g.Rack != "":
		return g.Do + " (" + g.Text + ")"
	case g != nil:
		return g.Text
	case it.Status.Kind == hosts.Off:
		return "power is off"
	case it.report != nil && it.report.Facts == nil:
		return "not read yet"
	case it.report == nil:
		return "no SSH address"
	}
	return ""
}

// findingRank puts the worst groups first.
func (it *item) findingRank() int { return int(it.severity()) }

// advice describes the host's worst finding and what to do about it, for a footer of width w.
// Half a command is of no use, so advice that does not fit is left to the host's page.
func (it *item) advice(w int) string {
	parts := []string{it.finding.Text, it.finding.Do, it.report.Findings[0].Detail}
	if it.finding.Advice != nil { // a command is long, and must not push the evidence off the line
		parts[1], parts[2] = parts[2], it.finding.Fix()
	}

	join := func(parts ...string) string {
		return it.Spec.Name + ": " + strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "; ")
	}
	if whole := join(parts...); len(kit.Wrap(whole, max(1, w-2))) <= footLines {
		return whole
	}
	return join(it.finding.Text, "enter shows what to do", it.report.Findings[0].Detail)
}

const footLines = 2

// hasWorseProblem reports whether a host has a problem that is worse than what it and its BMC report.
func (it *item) hasWorseProblem() bool { return it.severity() > it.ownSeverity() }

func (it *item) answersSSH() bool {
	return it.report != nil && it.report.Facts != nil && it.report.Entry.Err == nil
}

// findingCell shows the worst that is known of a host. It replaces the HEALTH column.
func findingCell(s *Screen, it *item) kit.Cell {
	t, health := s.look.Theme, it.Status.Health
	switch hold := s.snap.HoldOn(it.target()); {
	case hold != "" && it.severity() < survey.Warning:
		return kit.Cell{Text: hold}
	case it.hasWorseProblem():
		glyph, style := it.state().Look(t)
		return kit.Cell{Text: glyph + " " + it.worst.Text, Style: style}
	case health == bmcstate.Critical, health != "" && it.level() < survey.Critical:
		sign, text := it.Status.Look(t), "health "+string(health)
		if len(it.Facts.Faults) > 0 {
			text = strings.Join(it.Facts.Faults, ", ")
		}
		return kit.Cell{Text: sign.Glyph + " " + text, Style: sign.Style}
	case it.DescribeStart(s.snap.Now) != "" && !it.answersSSH():
		return kit.Cell{Text: it.DescribeStart(s.snap.Now)}
	case it.report == nil:
		return healthCell(s, it)
	case it.finding != nil:
		glyph, style := hosts.Sign(t, it.finding.Finding)
		return kit.Cell{Text: glyph + " " + hosts.Says(it.report), Style: style}
	case it.report.Facts == nil && it.Status.Kind == hosts.Off:
		return kit.Cell{Text: none, Style: t.Dim}
	case it.report.Facts == nil && it.Status.Readable() && healthWord(it) == string(bmcstate.OK):
		return kit.Cell{Text: "hardware ok"}
	case it.report.Facts == nil:
		return kit.Cell{Text: "not read over SSH", Style: t.Dim}
	}
	return kit.Cell{Text: "ok"}
}

// columns returns the columns for a fleet that has BMCs, SSH addresses or both.
func (l *list) columns() []lists.Column[*Screen, *item] {
	if len(l.s.snap.Reports) == 0 {
		return columns
	}
	name := hostWidth
	for _, h := range l.s.snap.Fleet.Hosts {
		name = max(name, kit.Width(h.Name)+2) // with the sign of a hold
	}
	brief := func(c kit.Column, text func(hosts.Brief) string) lists.Column[*Screen, *item] {
		return lists.Column[*Screen, *item]{Column: c, Fills: (*item).isReadOverSSH, Cell: func(s *Screen, it *item) kit.Cell {
			if it.report != nil && it.report.Entry.Err != nil { // last known
				return kit.Cell{Text: text(it.brief()), Style: s.look.Theme.Dim}
			}
			return kit.Cell{Text: text(it.brief())}
		}}
	}
	var out []lists.Column[*Screen, *item]
	for _, c := range columns {
		switch {
		case c.Key == "health":
			out = append(out, lists.Column[*Screen, *item]{Column: kit.Column{Key: "health", Title: "FINDING", Min: max(26, l.s.w/3), Want: 60, Flex: true}, Cell: findingCell})
		case c.Key == "power" && l.powered && l.s.w < twoPanes:
			c.Min, c.Want = l.powerWidth, l.powerWidth
			out = append(out, c)
		case c.Key == "host":
			c.Flex, c.Min, c.Want = false, min(name, l.s.w/4), name
			out = append(out, c)
		case c.Key == "change" && l.powered:
			c.Min = 18
			if isMostlyMonitored(l.s.snap.Fleet) { // the disk's meter comes first
				c.Priority = 2
			}
			c.Fills = func(it *item) bool { return it.changed || it.Facts != nil && !it.Status.Readable() }
			out = append(out, c)
		case c.Key == "site", c.Key == "rack", c.Key == "read" && isMostlyMonitored(l.s.snap.Fleet):
			c.Priority = 3
			out = append(out, c)
		case c.Key == "read", c.Key == "tags", l.powered && c.Key != "faults":
			out = append(out, c)
		}
	}
	priority := 1
	if l.powered && !isMostlyMonitored(l.s.snap.Fleet) { // most meters would be empty
		priority = 3
	}

	links := brief(kit.Column{Title: "LINKS", Min: 10, Want: 12, Priority: 6}, func(b hosts.Brief) string { return b.Links })
	links.Fills = func(it *item) bool { return it.isReadOverSSH() && len(it.report.Facts.Bonds) > 0 }
	return append(append(out, meterColumns(priority)...),
		brief(kit.Column{Key: "kernel", Title: "KERNEL", Min: 14, Want: 20, Priority: 4}, func(b hosts.Brief) string { return b.Kernel }),
		brief(kit.Column{Title: "UP", Min: 4, Want: 4, Right: true, Priority: 4}, func(b hosts.Brief) string { return b.Up }),
		links)
}

// fitPowerColumn gives the column only the width that it needs now, which leaves room for the meters.
func (l *list) fitPowerColumn() {
	const narrow, wide = 9, 16
	width := narrow
	if slices.ContainsFunc(l.items, func(it *item) bool { return it.asking || len(it.Status.Word)+2 > narrow }) {
		width = wide
	}

	if width != l.powerWidth {
		l.powerWidth = width
		l.SetColumns(l.columns())
	}
}

// isMostlyMonitored reports whether most hosts are polled over SSH.
func isMostlyMonitored(f *fleet.Fleet) bool {
	units, monitored := f.UnitsByHost(), 0
	for _, h := range f.Hosts {
		if h.SSH != nil && (h.SSH.Watch || units[h.Name] != nil) {
			monitored++
		}
	}
	return 2*monitored > len(f.Hosts)
}

// system is the tab with what the host reports over SSH.
func (d *detail) system(int) []string {
	r, snap := d.item.report, d.s.snap
	if r == nil {
		return nil
	}
	return hosts.Sheet(d.s.look.Theme, r, impact.RunsOn(snap.Fleet, snap.Clusters, r.Name), snap.Now)
}
