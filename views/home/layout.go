package home

import (
	"slices"

	"ringside/views/screen/summary"
)

// shelf is a row of panes.
type shelf struct {
	panes  []*pane
	widths []int
	height int

	least, good, want int // heights: minimum, preferred, and enough to show everything
}

// leastHeight is the minimum height of a pane: its top border and two lines.
const leastHeight = 3

// Minimum widths for two and three panes per shelf.
const (
	twoAbreast   = 78
	threeAbreast = 180
)

// shelve groups panes into shelves w columns wide. A full-width pane gets its own shelf,
// half-width panes share a shelf if they fit, and a filler pane takes the gap next to the
// last half-width pane.
func shelve(panes []*pane, w int) []shelf {
	most := 1
	switch {
	case w >= threeAbreast:
		most = 3
	case w >= twoAbreast:
		most = 2
	}
	var out []shelf
	room := func(i int) bool { return i >= 0 && out[i].panes[0].Half && len(out[i].panes) < most }
	for _, p := range panes {
		at := len(out) - 1
		for p.Fills && at > 0 && !room(at) { // the gap may be above a full-width pane
			at--
		}
		if room(at) && (p.Half || p.Fills && at > 0 && out[at-1].panes[0].Half) {
			out[at].panes = append(out[at].panes, p)
		} else {
			out = append(out, shelf{panes: []*pane{p}})
		}
	}
	for i := range out {
		out[i].measure(w)
	}
	return out
}

// measure divides the width among the panes and collects their heights.
func (s *shelf) measure(w int) {
	n := len(s.panes)
	for i := range n {
		s.widths = append(s.widths, share(w-1, i, n))
	}
	s.widenChart()

	for i, p := range s.panes {
		good, want := p.height(s.widths[i])
		s.least, s.good, s.want = leastHeight, max(s.good, good-1), max(s.want, want-1)
	}
}

// widenChart gives the first pane the width that its chart asks for, if its neighbour can spare that.
func (s *shelf) widenChart() {
	const margins, leastNeighbour = 2, 24
	chart, isWide := s.panes[0].Chart.(summary.WideChart)
	if !isWide || len(s.panes) < 2 {
		return
	}

	if more := chart.WantWidth() + margins - s.widths[0]; more > 0 && s.widths[1]-more >= leastNeighbour {
		s.widths[0] += more
		s.widths[1] -= more
	}
}

// arrange divides h lines among the shelves and drops those that do not fit. The first
// shelf, which holds the problems, gets the height it needs, up to two fifths of h. Spare
// shelves are dropped so that the others can reach their preferred height. The other
// shelves shrink to their minimum height before any of them is dropped, and the last is
// dropped first. Remaining lines are assigned in order. The problems take what they need of
// any surplus, and then up to forGraphs lines are left free.
func arrange(shelves []shelf, h, forGraphs int) []shelf {
	if len(shelves) == 0 {
		return nil
	}
	first := &shelves[0]
	whole := first.want
	first.want = min(first.want, max(leastHeight, h*2/5))
	first.good = first.want
	first.least = min(first.want, leastHeight)
	for n := len(shelves); n > 2 && shelves[n-1].panes[0].Spare && total(shelves, toGood) > h; n-- {
		shelves = shelves[:n-1]
	}
	for n := len(shelves); n > 1 && total(shelves, toBe) > h; n-- {
		shelves = shelves[:n-1]
	}
	left := h
	for i := range shelves {
		shelves[i].height = min(shelves[i].least, left)
		left -= shelves[i].height
	}
	for _, size := range []func(shelf) int{toGood, toAll} {
		for i := range shelves {
			more := max(0, min(left, size(shelves[i])-shelves[i].height))
			if isPastGood := shelves[i].height >= shelves[i].good; isPastGood && shelves[i].panes[0].Spare && min(left, forGraphs) >= graphLeast {
				more = min(more, left-graphLeast) // old runs do not push the graphs out
			}
			shelves[i].height += more
			left -= more
		}
	}
	unseen := max(0, min(left, whole-first.height))
	first.height += unseen
	left -= unseen

	if free := min(left, forGraphs); free >= graphLeast {
		left -= free
	}
	shelves[len(shelves)-1].height += left
	return shelves
}

// zoom gives each pane all h lines. Only the focused one is drawn.
func (s *Screen) zoom(panes []*pane, h int) {
	focus := max(0, slices.Index(panes, s.focused()))
	s.panes = panes
	s.shelves = []shelf{{widths: []int{s.w - 1}, height: h}}
	for _, p := range panes {
		p.resize(s.w-1, h+1)
	}
	s.setFocus(focus)
}

// share returns the size of part i when length is split into n parts.
func share(length, i, n int) int { return length*(i+1)/n - length*i/n }

func toBe(s shelf) int   { return s.least }
func toGood(s shelf) int { return s.good }
func toAll(s shelf) int  { return s.want }

func total(shelves []shelf, size func(shelf) int) (sum int) {
	for _, s := range shelves {
		sum += size(s)
	}
	return sum
}
