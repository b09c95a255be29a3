package swift

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
)

// zoneMap has a sign for each node, by zone.
type zoneMap struct {
	zones    [][]*node
	isMarked func(*node) bool
	problems screen.States // by the key of a node's target
	o        *swift.Overview
}

func newZoneMap(snap *screen.Snapshot, o *swift.Overview, nodes []*node, isMarked func(*node) bool) zoneMap {
	m := zoneMap{isMarked: isMarked, problems: snap.States(), o: o}
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b *node) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.place, b.place))
	})

	for i, n := range nodes {
		if i == 0 || n.Region != nodes[i-1].Region || n.Zone != nodes[i-1].Zone {
			m.zones = append(m.zones, nil)
		}
		m.zones[len(m.zones)-1] = append(m.zones[len(m.zones)-1], n)
	}
	return m
}

func (m zoneMap) lookOf(t *kit.Theme, n *node) (string, kit.Style) {
	look := nodeSign(n)
	if m.problems.SignOf(m.o.Target(n.NodeView)) == bad {
		look = bad
	}

	switch {
	case m.isMarked(n):
		return t.Glyph.Barred, t.Marked
	case n.State == swift.Down:
		return t.Glyph.Unlit, t.Bad
	case look == good:
		return t.Glyph.Lit, t.Good
	}
	return look.Look(t)
}

// draw counts each zone's nodes instead, if their signs need more than so many rows.
func (m zoneMap) draw(t *kit.Theme, w, rows int) []string {
	var signs, counts []string
	for _, nodes := range m.zones {
		name := shortZone(m.o, nodes[0])
		up := 0
		for part := range slices.Chunk(nodes, max(1, w-len(name)-1)) {
			var line kit.Inked
			for _, n := range part {
				glyph, style := m.lookOf(t, n)
				line.Add(style, glyph)
				if n.State == swift.Up && !m.isMarked(n) {
					up++
				}
			}
			signs = append(signs, t.Dim.Paint(name)+" "+line.String())
		}
		counts = append(counts, fmt.Sprintf("%s %d/%d", t.Dim.Paint(name), up, len(nodes)))
	}

	lines := layInColumns(signs, w)
	if len(lines) > rows {
		lines = layInColumns(counts, w)
	}
	if len(lines) > rows {
		return []string{human.Count(len(m.zones), "zone") + ": " + upOf(m.o.NodeCount(), " nodes")}
	}
	return lines
}

// shortZone leaves out the region of a cluster that has only one.
func shortZone(o *swift.Overview, n *node) string {
	if slices.ContainsFunc(o.Nodes, func(other *swift.NodeView) bool { return other.Region != n.Region }) {
		return zone(n.NodeView)
	}
	return fmt.Sprint("z", n.Zone)
}

func layInColumns(cells []string, w int) (lines []string) {
	const gap = "  "
	widest := 0
	for _, cell := range cells {
		widest = max(widest, kit.Width(cell))
	}

	mostAcross := max(1, (w+len(gap))/(widest+len(gap)))
	rows := max(1, (len(cells)+mostAcross-1)/mostAcross)
	for row := range slices.Chunk(cells, max(1, (len(cells)+rows-1)/rows)) {
		for i := range row {
			row[i] = kit.Fit(row[i], widest, false, "")
		}
		lines = append(lines, strings.Join(row, gap))
	}
	return lines
}

// fillLines draws how many disks are how full, above its scale.
func (p *page) fillLines(o *swift.Overview) {
	const buckets, label = 20, " Disks by fill  "
	t, k := p.Theme, o.Capacity
	if k.Size == 0 {
		return
	}

	disks := make([]float64, buckets)
	for _, d := range o.Devices {
		if part, isKnown := d.Fullness(); isKnown {
			disks[min(max(0, int(part*buckets)), buckets-1)]++
		}
	}
	var bars kit.Inked
	for i, n := range disks {
		style := t.Busy
		if float64(i)/buckets >= ringpush.FullLimit {
			style = t.Bad
		}
		if n == 0 {
			n = math.NaN()
		}
		bars.Add(style, t.Sparkline([]float64{n}, 1, slices.Max(disks)))
	}

	var rooms []string
	for _, r := range k.Policies {
		if r.First != nil {
			rooms = append(rooms, r.Policy.Name+" "+size(r.Capacity.Free))
		}
	}
	scale := strings.Repeat(" ", len(label)) + t.Dim.Paint("0%       50%    100%")
	if rooms != nil {
		scale += "  room: " + human.Few(rooms, 2)
	}
	p.Line(t.Dim.Paint(label) + bars.String() + "  " + size(k.Used) + " of " + size(k.Size) + " used")
	p.Line(scale)
}

// homeChart is the sentence and the zones of a cluster, for a pane that has room for them.
type homeChart struct{ zoneMap }

// Rows of that pane.
const (
	mostZoneRows  = 3
	leastListRows = 2
)

// Need implements summary.Chart, as does Draw.
func (c homeChart) Need(w int) (least, want int) {
	const roomyWidth = 60
	want = len(c.Draw(&kit.Theme{Glyph: kit.Unicode}, w, math.MaxInt))
	if w >= roomyWidth {
		least = want + leastListRows
	}
	return least, want
}

func (c homeChart) Draw(t *kit.Theme, w, most int) []string {
	var a screen.Answer
	a.Say(DescribeCluster(c.o))
	lines := append(a.Lines(screen.Look{Theme: t}, c.o.Now, w-1, 0), c.draw(t, w-1, mostZoneRows)...)
	if len(lines)+leastListRows > most {
		return nil
	}
	return kit.Lines(" "+strings.Join(lines, "\n "), w, len(lines))
}
