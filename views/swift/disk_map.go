package swift

import (
	"slices"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/swift"
	"ringside/views/kit"
)

// drawDisks draws each zone as a block: its nodes side by side, and below each node its disks. It
// returns nil if those and their scale need more than so many rows.
func (m zoneMap) drawDisks(t *kit.Theme, w, rows int) []string {
	mostDisks := 0
	for _, n := range m.o.Nodes {
		mostDisks = max(mostDisks, len(n.Devices))
	}
	if len(m.o.Devices) > w*rows {
		return nil
	}

	scale := drawDiskScale(t, w)
	for height := min(mostDisks, rows); height > 0; height-- {
		across := (mostDisks + height - 1) / height // columns for each node
		if across > w {
			break
		}

		var blocks [][]string
		for _, nodes := range m.zones {
			for part := range slices.Chunk(nodes, w/across) {
				blocks = append(blocks, m.drawBlock(t, nodes, part, across, (mostDisks+across-1)/across))
			}
		}
		if lines := append(layBlocks(blocks, w), scale...); len(lines) <= rows {
			return lines
		}
	}
	return nil
}

// drawBlock draws some nodes of a zone, under its name and how full its known disks are on average.
func (m zoneMap) drawBlock(t *kit.Theme, zone, nodes []*node, across, height int) []string {
	title := t.Strong.Paint(shortZone(m.o, zone[0]))
	if part, isKnown := averageFill(zone); isKnown {
		title += t.Dim.Paint(" " + percent(part) + " full")
	}

	rows := make([]kit.Inked, 1+height)
	for _, n := range nodes {
		glyph, style := m.lookOf(t, n)
		rows[0].Add(style, glyph+strings.Repeat(" ", across-1))
		for i := range across * height {
			glyph, style := " ", t.Text
			if i < len(n.Devices) {
				glyph, style = lookOfDisk(t, n, n.Devices[i])
			}
			rows[1+i/across].Add(style, glyph)
		}
	}

	lines := []string{title}
	for i := range rows {
		lines = append(lines, rows[i].String())
	}
	return lines
}

func averageFill(nodes []*node) (part float64, isKnown bool) {
	var sum, disks float64
	for _, n := range nodes {
		for _, d := range n.Devices {
			if part, isKnown := d.Fullness(); isKnown {
				sum += part
				disks++
			}
		}
	}
	return sum / max(1, disks), disks > 0
}

func lookOfDisk(t *kit.Theme, n *node, d *swift.DeviceView) (string, kit.Style) {
	part, isKnown := d.Fullness()
	switch {
	case n.State != swift.Up, d.State == swift.NotKnown:
		return t.Glyph.Unknown, t.Unknown
	case d.State != swift.DeviceOK:
		return t.Glyph.Bad, t.Bad
	case isKnown && part >= ringpush.FullLimit:
		return t.Glyph.Warn, t.Bad
	case !isKnown:
		return t.Glyph.Unknown, t.Unknown
	}

	levels := t.Glyph.Spark
	return levels[min(max(0, int(part*float64(len(levels)))), len(levels)-1)], t.Busy
}

func drawDiskScale(t *kit.Theme, w int) []string {
	g := t.Glyph
	return layInRows([]string{
		t.Good.Paint(g.Lit) + t.Dim.Paint(" a node, above its disks"),
		t.Dim.Paint("empty ") + t.Busy.Paint(strings.Join(g.Spark, "")) + t.Dim.Paint(" full"),
		t.Bad.Paint(g.Warn) + t.Dim.Paint(" from "+percent(ringpush.FullLimit)),
		t.Bad.Paint(g.Bad) + t.Dim.Paint(" faulty"),
		t.Unknown.Paint(g.Unknown) + t.Dim.Paint(" unknown"),
	}, w)
}

// layInRows joins texts, and begins a new line where one is full.
func layInRows(texts []string, w int) (lines []string) {
	const gap = "   "
	for _, text := range texts {
		if last := len(lines) - 1; last >= 0 && kit.Width(lines[last]+gap+text) <= w {
			lines[last] += gap + text
		} else {
			lines = append(lines, text)
		}
	}
	return lines
}

// layBlocks puts as many blocks of one height side by side as fit.
func layBlocks(blocks [][]string, w int) (lines []string) {
	const gap = "   "
	widest := 0
	for _, line := range slices.Concat(blocks...) {
		widest = max(widest, kit.Width(line))
	}

	for shelf := range slices.Chunk(blocks, max(1, (w+len(gap))/(widest+len(gap)))) {
		for y := range shelf[0] {
			var parts []string
			for _, block := range shelf {
				parts = append(parts, kit.Fit(block[y], widest, false, ""))
			}
			lines = append(lines, strings.Join(parts, gap))
		}
	}
	return lines
}
