package swift

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// twoPanes is the minimum width for a two-pane overview. The left pane is at least leastLeft
// wide, so that the ring table fits.
const (
	twoPanes  = 130
	leastLeft = 80
)

// fit lays out the panes. The panel gets the lines it needs below the list.
func (s *Screen) fit() {
	if s.w <= 0 || s.h <= 0 {
		return
	}
	h := s.h
	for i, p := range s.panes {
		if i == overviewPage && s.w >= twoPanes {
			p.Resize(s.left(), max(1, h-1))
		} else {
			p.Resize(s.w, max(1, h-1))
		}
	}
	s.side.Resize(s.w-s.left()-1, max(1, h-1))
	s.fitLists()
}

// fitLists gives the lists the lines that the panel does not use. It hides the panel if the
// list would be too short to use.
func (s *Screen) fitLists() {
	h, panel := s.h, len(s.panel(s.w))
	if h-panel < 5 {
		panel = 0
	}
	s.nodes.Resize(s.w, h-panel)
	s.disks.Resize(s.w, h-panel)
}

// left returns the width of the overview's left pane.
func (s *Screen) left() int { return max(leastLeft, s.w/2) }

// fill renders the current text page into its pane. Lists render themselves.
func (s *Screen) fill() {
	if s.w <= 0 || s.h <= 0 {
		return
	}
	if s.detail != nil {
		s.detail.refresh()
		return
	}
	t := s.look.Theme
	p := newPage(t, s.w)
	switch s.tab {
	case overviewPage:
		s.fillOverview()
		return
	case locatePage:
		if s.o != nil {
			p.locateLines(s.o, s.found)
		}
	default:
		return
	}
	s.panes[s.tab].SetLines(p.Lines)
}

func (s *Screen) fillOverview() {
	t := s.look.Theme
	p := newPage(t, s.w)
	switch {
	case s.o == nil:
		p.Dim("no Swift cluster found: add \"clusters\" to ringside.yaml, or run ringside on a host with /etc/swift")
	case s.o.Rings == nil && s.o.RingsErr != nil:
		p.Fact(bad, "rings", words(s.o.RingsErr))
		p.Dim("the nodes are unknown until the ring files are read")
		p.Head("API")
		p.api(s.o)
	case s.o.Rings == nil:
		p.Dim("reading the ring files for " + s.o.Cluster.Name)
	case s.w >= twoPanes:
		right := newPage(t, s.w-s.left()-1)
		right.alarm(s.o)
		right.factLines(s.o)
		s.side.SetLines(right.Lines)
		p.Width = s.left()
		p.policyLines(s.o)
		p.capacityLines(s.o, s.lastProbe)
	default:
		p.alarm(s.o)
		p.policyLines(s.o)
		p.Lines = append(p.Lines, "")
		p.factLines(s.o)
		p.capacityLines(s.o, s.lastProbe)
	}
	if s.o == nil || s.o.Rings == nil {
		s.side.SetLines(nil)
	} else {
		p.Head("Ring files")
		p.ringLines(s.o, &s.figures)
	}
	s.panes[overviewPage].SetLines(p.Lines)
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.detail != nil:
		return lists.Exact(s.detail.view(), s.w, s.h)
	}
	t, body := s.look.Theme, ""
	if l := s.list(); l != nil {
		body = l.View()
		if p := s.panel(s.w); len(p) > 0 && s.h-len(p) >= 5 {
			body += "\n" + strings.Join(p, "\n")
		}
		return lists.Exact(body, s.w, s.h)
	}
	foot := " " + s.panes[s.tab].Position()
	switch {
	case s.tab == overviewPage && s.w >= twoPanes:
		right := strings.Split(s.side.View(), "\n")
		rule := t.Border.Paint(t.Glyph.V)
		for i, l := range strings.Split(s.panes[overviewPage].View(), "\n") {
			body += l + rule + right[i] + "\n"
		}
	default:
		body += s.panes[s.tab].View() + "\n"
	}
	return lists.Exact(body+s.prompt.Line(t, s.w, t.Dim.Paint(kit.Fit(foot, s.w, false, t.Glyph.Ellipsis))), s.w, s.h)
}

func (s *Screen) Cursor() *tea.Cursor {
	switch {
	case s.prompt.Typing():
		return s.prompt.Cursor(s.h - 1)
	case s.list() != nil:
		return s.list().Cursor()
	}
	return nil
}
