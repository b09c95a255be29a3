package swift

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/backends/swift"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
)

// fillOverview draws the picture of the cluster, and then only what is wrong. The disks are
// drawn only in rows that nothing else needs.
func (s *Screen) fillOverview() {
	p := newPage(s.look.Theme, s.w)
	if p.explainMissingRings(s.o) {
		s.panes[overviewPage].SetLines(p.Lines)
		return
	}

	problems, _ := s.listProblems()
	zones := newZoneMap(&s.snap, s.o, s.nodes.All(), s.nodes.IsMarked)
	nodes := s.drawZones(s.w - 2)
	switch isZoomed := s.look.Previews.IsZoomed(); {
	case isZoomed && problems != nil:
		s.problemLines(p, s.h)
	case isZoomed:
		p.Lines = screen.Indent(zones.drawDisks(p.Theme, s.w-2, s.h))
	}
	if len(p.Lines) == 0 {
		p.Lines = s.drawOverview(nodes)
		if disks := zones.drawDisks(p.Theme, s.w-2, s.h-len(p.Lines)+len(nodes)); disks != nil {
			p.Lines = s.drawOverview(disks)
		}
		p.addIfItFits(s.h, func(more *page) { more.replicationLines(s.o) })
	}
	s.panes[overviewPage].SetLines(p.Lines)
}

func (s *Screen) drawOverview(zones []string) []string {
	p := newPage(s.look.Theme, s.w)
	p.alarm(s.o)
	s.pictureLines(p, slices.Clone(zones))

	rest := newPage(p.Theme, s.w)
	s.checkLines(rest)
	s.problemLines(p, s.h-len(p.Lines)-len(rest.Lines))
	p.Lines = append(p.Lines, rest.Lines...)

	p.addIfItFits(s.h, func(more *page) { more.capacityLines(s.o) })
	return p.Lines
}

// addIfItFits keeps what draw adds to the page, unless the page then has more than so many rows.
func (p *page) addIfItFits(rows int, draw func(*page)) {
	more := newPage(p.Theme, p.Width)
	more.Lines = slices.Clone(p.Lines)
	draw(more)
	if len(more.Lines) <= rows {
		p.Lines = more.Lines
	}
}

// replicationLines gives the oldest passes that are in time. A late one is a problem.
func (p *page) replicationLines(o *swift.Overview) {
	all := newPage(p.Theme, p.Width)
	all.factLines(o)

	var passes []string
	for _, c := range all.checks {
		if c.look == good && slices.Contains([]string{"repl account", "repl container", "repl object", "reconstruct"}, c.name) {
			passes = append(passes, c.name+": "+c.text)
		}
	}
	if passes != nil {
		p.Head("Replication")
		p.Hang("   ", p.Dot(passes...), "")
	}
}

func (s *Screen) pictureLines(p *page, zones []string) {
	var rings []swift.WhatIf
	for _, v := range s.o.Policies {
		rings = append(rings, swift.WhatIf{Policy: v, Now: v.Figures, Then: v.Figures})
	}

	look, sentence := DescribeCluster(s.o)
	if s.ask.asked.asks() && s.ask.current() {
		p.Line(" " + p.Theme.Marked.Paint("If "+s.ask.asked.subject(s.o)+":") + p.Theme.Dim.Paint("  esc shows the current state"))
		look, sentence = s.ask.known.describe()
		rings = s.ask.known.figures
	}
	var a screen.Answer
	a.Say(look, sentence, s.describeMargin())

	fill := newPage(p.Theme, s.w)
	fill.fillLines(s.o)
	p.Lines = append(p.Lines, report.Paragraphs(
		screen.Indent(a.Lines(s.look, s.snap.Now, s.w-2, 0)),
		screen.Indent(zones),
		ringBars(p.Theme, rings, s.w),
		fill.Lines,
	)...)
	p.Line("")
}

func (s *Screen) drawZones(w int) []string {
	return newZoneMap(&s.snap, s.o, s.nodes.All(), s.nodes.IsMarked).draw(s.look.Theme, w, max(1, s.h/6))
}

// listProblems returns those of the cluster, and the index of the selected one.
func (s *Screen) listProblems() (problems []problem.Problem, at int) {
	for _, p := range s.snap.Problems {
		id := p.ID.Parse()
		if s.o != nil && id.System == problem.Swift && id.Subject == s.o.Cluster.Name {
			problems = append(problems, p)
		}
	}
	return problems, max(0, slices.IndexFunc(problems, func(p problem.Problem) bool { return p.ID == s.problem }))
}

// problemLines draws the problems around the selected one, in about so many rows.
func (s *Screen) problemLines(p *page, rows int) {
	t := p.Theme
	problems, at := s.listProblems()
	if rows = max(3, rows); len(problems) > rows {
		rows--
	}

	nameWidth := 0
	for _, x := range problems {
		nameWidth = max(nameWidth, min(kit.Width(x.Subject.Name), s.w/4))
	}

	top := max(0, at-rows+1)
	for i := top; i < min(len(problems), top+rows); i++ {
		x := problems[i]
		cursor, right := " ", kit.Fit(screen.Minutes(x.Since, s.snap.Now), 5, true, "")+" "
		if i == at {
			cursor = t.Focus.Paint(t.Glyph.Cursor)
			right = s.snap.PointOf(x).Next.Hint(s.look, s.w) + right
		}

		glyph, style := screen.SignOf(x).Look(t)
		name := kit.Fit(x.Subject.Name, nameWidth, false, t.Glyph.Ellipsis)
		line := kit.Join(cursor+style.Paint(glyph)+" "+name+"  "+x.Line(), right, s.w, t.Glyph.Ellipsis)
		if cursor != " " && !s.look.GlyphCursor {
			line = t.Select(line)
		}
		p.Line(line)
	}
	if len(problems) > rows {
		p.Dim(fmt.Sprintf("problem %d of %d", at+1, len(problems)))
	}
}

// checkLines gives all that is fine one line, and all that is unknown another.
func (s *Screen) checkLines(p *page) {
	all := newPage(p.Theme, p.Width)
	all.factLines(s.o)
	problems, _ := s.listProblems()

	var fine, unknown []string
	for _, c := range all.checks {
		switch {
		case c.look == unsure:
			unknown = append(unknown, c.name)
		case c.look != good && (problems == nil || c.name == "strays"): // no problem says it
			p.Fact(c.look, c.name, c.text)
		case c.look == good && slices.Contains([]string{"rings", confName, "quarantine", "async", "clocks"}, c.name):
			fine = append(fine, c.name)
		}
	}

	var a screen.Answer
	if unknown != nil {
		a.Say(unsure, "Not fully known: "+strings.Join(unknown, ", ")+".")
	}
	if fine != nil {
		a.Say(good, "Fine on the nodes that report: "+strings.Join(fine, ", ")+".")
	}
	p.Lines = append(p.Lines, screen.Indent(a.Lines(s.look, s.snap.Now, s.w-2, 0))...)

	if text, look := s.lastProbe(); text != "" {
		p.Fact(look, "test object", text)
	}
	p.rebalanceLines(s.o)
}

// doOverview moves among the problems, and scrolls the page beyond them.
func (s *Screen) doOverview(id keymap.ID) tea.Cmd {
	problems, at := s.listProblems()
	switch {
	case id == keymap.WhatIf:
		return tea.Batch(s.Turn(nodesPage), screen.Notice("mark nodes to see what losing them would do"))
	case problems == nil:
	case id == keymap.FollowAdvice:
		return screen.Answer{Points: []screen.Point{s.snap.PointOf(problems[at])}}.TakeNextStep()
	case id == keymap.Open:
		return s.openProblem(problems[at])
	case id == keymap.Down && at+1 < len(problems):
		s.problem = problems[at+1].ID
	case id == keymap.Up && at > 0:
		s.problem = problems[at-1].ID
	}

	s.fill()
	return lists.DoText(s.panes[overviewPage], id)
}

func (s *Screen) openProblem(p problem.Problem) tea.Cmd {
	if n, isNode := s.o.Node(p.Subject.Name); isNode {
		s.detail = newDetail(s, n)
		return nil
	}
	return s.Turn(ringsPage)
}

// IdleKeys returns the keys that the footer leaves out, since they would do nothing now.
func (s *Screen) IdleKeys() []keymap.ID {
	if problems, _ := s.listProblems(); s.tab == overviewPage && problems == nil {
		return []keymap.ID{keymap.Open}
	}
	return nil
}
