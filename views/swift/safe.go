package swift

import (
	"fmt"
	"math"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/views/kit"
	"ringside/views/screen"
)

// safe reports whether the node can go down without any more partitions falling below
// quorum or becoming unreadable.
func (l loss) safe() bool { return l.belowQuorum == 0 && l.unreadable == 0 }

// ifOffCell shows the effect of losing one more node: none, partitions below primary quorum,
// or unreadable partitions.
func ifOffCell(s *Screen, n *node) kit.Cell {
	t := s.look.Theme
	l, c := n.loss, kit.Cell{}
	switch {
	case !n.judged, n.State == swift.Unknown:
		return s.unknown()
	case s.nodes.IsMarked(n):
		return kit.Cell{Text: "marked", Style: t.Marked}
	case l.replicas == 0 && n.State == swift.Up:
		return kit.Cell{Text: "no data", Style: t.Dim}
	case l.replicas == 0:
		return kit.Cell{Text: "is down", Style: t.Dim}
	case l.unreadable > 0:
		c = kit.Cell{Text: fmt.Sprintf("%s %d unreadable", t.Glyph.Bad, l.unreadable), Style: t.Bad}
	case l.belowQuorum > 0:
		c = kit.Cell{Text: fmt.Sprintf("%s %d lose quorum", t.Glyph.Warn, l.belowQuorum), Style: t.Warn}
	default:
		c = kit.Cell{Text: "safe"}
	}
	if !s.ask.current() {
		c.Style = t.Dim
	}
	return c
}

// lossRank orders nodes from safest to least safe. It returns NaN if the loss is unknown.
func lossRank(n *node) float64 {
	l := n.loss
	if !n.judged || l.replicas == 0 {
		return math.NaN()
	}
	return float64(l.unreadable)*1e12 + float64(l.belowQuorum)*1e6 + float64(l.degraded)
}

// nextSafe moves the cursor to the next node that is safe to take down, on top of those
// already down or marked.
func (s *Screen) nextSafe() tea.Cmd {
	l := s.nodes
	at, ok := l.Current()
	if s.tab != nodesPage || !ok {
		return nil
	}
	if s.ask.hop = !s.ask.current(); s.ask.hop {
		return nil
	}
	shown := l.Shown()
	below := slices.Index(shown, at) + 1
	for i := range shown {
		n := shown[(below+i)%len(shown)]
		if n.judged && n.loss.replicas > 0 && n.loss.safe() && !l.IsMarked(n) {
			l.Show(n.Name)
			return nil
		}
	}
	return screen.Error("none of these is safe to take down now; sort by impact (f) to see the safest first")
}

// safest is the message that delivers the result of safeSet.
type safest struct {
	to   *swift.Overview
	safe ring.Safe
}

// safeSet finds and marks the largest set of nodes that can go down together. The search can
// take a fraction of a second.
func (s *Screen) safeSet() tea.Cmd {
	o := s.o
	if s.tab != nodesPage || o == nil || len(o.Policies) == 0 || s.ask.seeks {
		return nil
	}
	s.ask.seeks = true
	return func() tea.Msg {
		layers := make([]ring.Layer, len(o.Policies))
		for i, p := range o.Policies {
			off := slices.Clone(p.Off)
			off.Merge(p.Maybe)
			layers[i] = ring.Layer{Ring: p.Held().Ring, Quorum: p.Ring.Quorum(), Off: off}
		}
		return safest{o, ring.SafeHosts(layers, hostKey(o))}
	}
}

// takeSafest marks the nodes that safeSet found.
func (s *Screen) takeSafest(m safest) tea.Cmd {
	s.ask.seeks = false
	if s.o == nil || m.to.Cluster.Name != s.o.Cluster.Name {
		return nil
	}
	if len(m.safe.Hosts) == 0 {
		return screen.Error("no node is safe to take down: each would put partitions below primary quorum")
	}
	s.unmark()
	s.nodes.SetMarks(m.safe.Hosts)
	text := human.Count(len(m.safe.Hosts), "node") + " can go down together (the largest set)"
	if !m.safe.Largest() {
		text = fmt.Sprintf("%s can go down together (largest set found; upper bound %d)", human.Count(len(m.safe.Hosts), "node"), m.safe.AtMost)
	}
	return tea.Batch(screen.Notice(text), s.rethink())
}
