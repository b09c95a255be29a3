package installs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	plans "ringside/actions/installs"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

var titles = [install.Done]string{"POWER", "DHCP", "KERNEL", "ANSWERS", "INSTALL", "SSH", "CHANGE", "TESTS"}

const hostsWidth = 14

func kind() *lists.Kind[*Screen, *plans.Group] {
	type column = lists.Column[*Screen, *plans.Group]
	columns := []column{
		{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, g *plans.Group) kit.Cell {
			glyph, style := signs[g.State].Look(s.theme)
			return kit.Cell{Text: glyph, Style: style}
		}},
		{Column: kit.Column{Key: "count", Min: 3, Want: 3, Right: true}, Cell: func(_ *Screen, g *plans.Group) kit.Cell { return kit.Cell{Text: fmt.Sprint(len(g.Hosts))} }},
		{Column: kit.Column{Key: "hosts", Title: "HOSTS", Min: 10, Want: hostsWidth, Flex: true}, Cell: func(_ *Screen, g *plans.Group) kit.Cell { return kit.Cell{Text: g.Names} }},
	}
	for stage, title := range titles {
		indent := strings.Repeat(" ", (len(title)-1)/2)
		columns = append(columns, column{Column: kit.Column{Key: title, Title: title, Min: len(title), Want: len(title)}, Cell: func(s *Screen, g *plans.Group) kit.Cell {
			glyph, style := s.mark(g, install.Stage(stage))
			return kit.Cell{Text: indent + glyph, Style: style}
		}})
	}
	columns = append(columns, column{Column: kit.Column{Key: "since", Title: "SINCE", Min: 5, Want: 5, Right: true, Priority: 1}, Cell: func(s *Screen, g *plans.Group) kit.Cell {
		return kit.Cell{Text: screen.Minutes(g.Since, s.snap.Now), Style: s.theme.Dim}
	}})
	return &lists.Kind[*Screen, *plans.Group]{Columns: columns, Counts: func(*Screen, []*plans.Group) string { return "" },
		Orders: []lists.Order[*plans.Group]{{ID: "state", Number: func(*plans.Group) float64 { return 0 }}}}
}

// mark returns the sign of one stage.
func (s *Screen) mark(g *plans.Group, stage install.Stage) (string, kit.Style) {
	t := s.theme
	switch p, err := s.store.Profile(g.Profile); {
	case err == nil && !p.Has(stage):
		return " ", t.Dim
	case slices.Contains(g.Skipped, stage):
		return t.Glyph.Barred, t.Warn
	case stage < g.Stage:
		return t.Glyph.Done, t.Good
	case stage > g.Stage || g.State == install.New:
		return t.Glyph.Bullet, t.Dim
	case g.State == install.Paused || g.State == install.Aside:
		return t.Glyph.Paused, t.Dim
	}
	return signs[g.State].Look(t)
}

// beside is the minimum width for showing the evidence next to the table.
const beside = 132

// table returns the size of the table, including its heading.
func (s *Screen) table() (w, h int) {
	if s.w >= beside {
		return max(80, s.w-72), s.h
	}
	return s.w, 1 + max(1, min(len(s.list.All()), s.h*2/5))
}

func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	g, ok := s.list.Current()
	if !ok {
		return lists.EmptyPage(s.theme, s.empty(), s.w, s.h)
	}
	if s.previews.IsZoomed() {
		return strings.Join(kit.Lines(strings.Join(s.detail(g, s.w, s.h), "\n"), s.w, s.h), "\n")
	}
	w, h := s.table()
	lines := kit.Lines(s.list.ViewBelow(), w, h)
	if s.w < beside {
		return strings.Join(kit.Lines(strings.Join(append(lines, s.detail(g, s.w, s.h-h)...), "\n"), s.w, s.h), "\n")
	}
	for i, line := range kit.Lines(strings.Join(s.detail(g, s.w-w-2, h), "\n"), s.w-w-2, h) {
		lines[i] += " " + s.theme.Border.Paint(s.theme.Glyph.V) + line
	}
	return strings.Join(lines, "\n")
}

func (s *Screen) empty() string {
	switch _, e := install.Latest(s.snap.State); {
	case len(s.store.Profiles) == 0:
		return "This page follows servers while they are installed from the network. No profile is configured.\n\nAdd one under installs: in ringside.yaml, and then run:\nringside check"
	case e.Err != nil:
		return "Cannot read the installs: " + fleet.Short(e.Err)
	case s.facts == nil:
		return "Not read yet."
	}
	return "No installs yet. This page follows servers while they are installed from the network.\n\nTag a host \"new\" in ringside.yaml, select it here, and press E"
}

// detail returns the evidence for a row and, in the remaining lines, the end of its console
// output.
func (s *Screen) detail(g *plans.Group, w, h int) []string {
	where := ""
	if g.Stuck() && g.Spec.Rack != "" {
		where = "rack " + g.Spec.Rack
	}
	who, list := g.Names, lists.Page{Theme: s.theme, Width: w}
	if len(g.Hosts) > 1 && kit.Width(who) > hostsWidth { // the table may have truncated it
		who = human.Count(len(g.Hosts), "host")
		list.Hang(s.label("hosts"), g.Names, s.theme.Text)
	}
	forEvents := h - len(s.evidence(g, w, 0)) - len(list.Lines) - 3 // two rules, and a line of the console
	if len(g.Console) > 1 {
		forEvents /= 2
	}
	if g.Stage > install.SSH {
		forEvents = 0
	}

	lines := slices.Concat([]string{lists.Rule(s.theme, who+": "+g.Says(), where, w)}, s.evidence(g, w, max(0, forEvents)), list.Lines)
	if g.State == install.New {
		return append(lines, s.describeProfiles(w)...)
	}

	room := h - len(lines) - 1
	if g.Began.IsZero() || room < 1 {
		return lines
	}
	note := "recorded"
	if g.State == install.Running && g.Stage <= install.SSH && g.Deaf == "" {
		note = "live"
	}
	lines = append(lines, lists.Rule(s.theme, "console of "+g.Spec.Name, note, w))
	var console []string
	for _, line := range g.Console {
		console = append(console, kit.Wrap(line, w-2)...)
	}
	if g.Deaf != "" {
		for _, line := range kit.Wrap("not recorded: "+g.Deaf, w-2) {
			console = append(console, s.theme.Unknown.Paint(line))
		}
	} else if console == nil {
		console = []string{s.theme.Dim.Paint("no console output")}
	}
	for _, line := range console[max(0, len(console)-room):] {
		lines = append(lines, " "+line)
	}
	return lines
}

// describeProfiles lists the stages that a new host will go through, with their time limits.
func (s *Screen) describeProfiles(w int) []string {
	page := lists.Page{Theme: s.theme, Width: w, Names: len("answer file")}
	for _, profile := range s.store.Profiles {
		page.Line("")
		page.Line(" " + s.theme.Strong.Paint("Stages of the profile "+profile.Name))
		for stage := range install.Done {
			switch {
			case !profile.Has(stage):
			case stage == install.Change:
				page.Plain(stage.String(), "applies "+profile.Change)
			default:
				page.Plain(stage.String(), "up to "+human.Span(profile.Limits[stage]))
			}
		}
	}
	return page.Lines
}

var advice = map[install.State]string{
	install.New:       "Not installed yet. Installing erases the disks, and asks first.",
	install.Untouched: "Not erased: the run stopped at another host. Retry both hosts together.",
	install.Waiting:   "Waiting for its turn.",
	install.Paused:    "The run has stopped, so this host is not tracked. Resume the run, or retry.",
}

func (s *Screen) label(name string) string { return s.theme.Dim.Paint(fmt.Sprintf(" %-11s", name)) }

func (s *Screen) evidence(g *plans.Group, w, mostEvents int) []string {
	t := s.theme
	p := lists.Page{Theme: t, Width: w}
	say := func(name, text string, style kit.Style) {
		if text != "" {
			p.Hang(s.label(name), text, style)
		}
	}
	if text := advice[g.State]; text != "" {
		p.Hang(" ", text, t.Text)
	}
	if profile, err := s.store.Profile(g.Profile); err == nil && g.State == install.Running && profile.Limits[g.Stage] > 0 {
		say("limit", human.Span(profile.Limits[g.Stage])+" for this stage", t.Text)
	}

	who := ""
	if len(g.Hosts) > 1 {
		who = g.Spec.Name + ": "
	}
	for _, fact := range g.ListFacts(mostEvents, func(at time.Time) string { return screen.Minutes(at, s.snap.Now) }) {
		switch fact.Name {
		case "cause":
			say(fact.Name, fact.Lines[0], t.Bad)
		case "missing", "skipped":
			say(fact.Name, fact.Lines[0], t.Text)
		default: // from here on, the first host stands for the others
			say(fact.Name, who+fact.Lines[0], t.Text)
			who = ""
		}
		for _, line := range fact.Lines[1:] {
			say("", line, t.Text)
		}
	}
	return p.Lines
}
