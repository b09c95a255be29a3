package swift

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// twoPanes is the minimum width for a Rings page with two panes. The left pane is at least leastLeft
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
		if i == overviewPage {
			p.Resize(s.w, h)
		} else if i == ringsPage && s.w >= twoPanes {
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

	previews := s.look.Previews
	if panel > 0 { // the what-if takes their place
		previews = &screen.Previews{Hidden: true}
	}
	s.nodes.SharePreviews(previews)
	s.nodes.Resize(s.w, h-panel)
	s.disks.Resize(s.w, h-panel)
}

// left returns the width of that page's left pane.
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
	switch s.tab {
	case overviewPage:
		s.fillOverview()
	case ringsPage:
		s.fillRings()
	}
}

// explainMissingRings reports whether there is nothing else to show.
func (p *page) explainMissingRings(o *swift.Overview) bool {
	switch {
	case o == nil:
		p.Dim("no Swift cluster found: add \"clusters\" to ringside.yaml, or run ringside on a host with /etc/swift")
	case o.Rings != nil:
		return false
	case o.RingsErr != nil:
		p.Fact(bad, "rings", words(o.RingsErr))
		p.Dim("the nodes are unknown until the ring files are read")
		p.Head("API")
		p.api(o)
	default:
		p.Dim("reading the ring files for " + o.Cluster.Name)
	}
	return true
}

// fillRings draws every check, the capacity and the ring files.
func (s *Screen) fillRings() {
	t := s.look.Theme
	p := newPage(t, s.w)
	switch {
	case p.explainMissingRings(s.o):
	case s.w >= twoPanes:
		right := newPage(t, s.w-s.left()-1)
		right.alarm(s.o)
		right.factLines(s.o)
		s.side.SetLines(right.Lines)
		p.Width = s.left()
		p.policyLines(s.o)
		p.capacityLines(s.o)
	default:
		p.alarm(s.o)
		p.policyLines(s.o)
		p.Lines = append(p.Lines, "")
		p.factLines(s.o)
		p.capacityLines(s.o)
	}
	if s.o == nil || s.o.Rings == nil {
		s.side.SetLines(nil)
	} else {
		p.Head("Ring files")
		p.ringLines(s.o, &s.figures)
	}
	s.panes[ringsPage].SetLines(p.Lines)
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
	case s.tab == overviewPage:
		lines := strings.Split(s.panes[overviewPage].View(), "\n")
		lines[len(lines)-1] = s.prompt.Line(t, s.w, lines[len(lines)-1])
		return lists.Exact(strings.Join(lines, "\n"), s.w, s.h)
	case s.tab == ringsPage && s.w >= twoPanes:
		right := strings.Split(s.side.View(), "\n")
		rule := t.Border.Paint(t.Glyph.V)
		for i, l := range strings.Split(s.panes[ringsPage].View(), "\n") {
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
