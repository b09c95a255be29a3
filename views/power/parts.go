package power

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/views/kit"
	"ringside/views/screen"
)

// partList is the tab with a host's parts. Serial numbers are never cut short, since people copy them.
func (d *detail) partList(w int) []string {
	t := d.s.look.Theme
	if text, style := d.waiting(inventoryPart, "an inventory"); text != "" {
		return []string{style.Paint(text)}
	}

	heading := bmc.Part{Kind: "KIND", Name: "PART", Serial: "SERIAL", Firmware: "FIRMWARE", Model: "MODEL"}
	var kind, name, serial, firmware int
	for _, p := range append([]bmc.Part{heading}, d.inventory...) {
		kind, name = max(kind, kit.Width(p.Kind)), max(name, kit.Width(p.Name))
		serial, firmware = max(serial, kit.Width(p.Serial)), max(firmware, kit.Width(p.Firmware))
	}

	const longestName = 24
	cell := func(text string, w int) string {
		return " " + kit.Fit(kit.Middle(text, w, t.Glyph.Ellipsis), w, false, "")
	}
	row := func(p bmc.Part) string {
		text := cell(p.Kind, kind) + cell(p.Name, min(name, longestName)) + cell(p.Serial, serial) + cell(p.Firmware, firmware)
		if room := w - kit.Width(text) - 2; room >= len(heading.Model) {
			text += " " + kit.Fit(p.Model, room, false, t.Glyph.Ellipsis)
		}
		return text
	}

	signs := map[bmcstate.Health]string{bmcstate.OK: t.Glyph.Good, bmcstate.Warning: t.Glyph.Warn, bmcstate.Critical: t.Glyph.Bad}
	lines := []string{t.Dim.Paint(" " + row(heading))}
	if skipped, ok := errors.AsType[*bmc.SkippedError](d.reads[inventoryPart].err); ok {
		words := powerrules.DescribeGap(skipped.Gap)
		lines = slices.Insert(lines, 0, t.Warn.Paint("not fully read: "+words.Why), t.Dim.Paint(words.Do))
	}
	for _, p := range d.sortParts() {
		line := cmp.Or(signs[p.Health], " ") + row(p)
		if style := healthStyle(t, p.Health); p.Health.Faulty() || p.State != "" {
			lines = append(lines, style.Paint(line), style.Paint("  "+p.Name+": "+DescribePart(p, d.s.snap.Now)))
		} else {
			lines = append(lines, line)
		}
	}
	return lines
}

func (d *detail) sortParts() []bmc.Part {
	if !d.faultsFirst {
		return d.inventory
	}

	var faulty, others []bmc.Part
	for _, p := range d.inventory {
		if p.Health.Faulty() || p.State != "" {
			faulty = append(faulty, p)
		} else {
			others = append(others, p)
		}
	}
	return append(faulty, others...)
}

func (it *item) hasFailedPart() bool { return it.Facts != nil && len(it.Facts.Faults) > 0 }

// openFailedPart opens a host on the tab that has its worst fault. Sensors say more of cooling than the parts do.
func (s *Screen) openFailedPart(it *item) tea.Cmd {
	s.leave()
	s.detail = newDetail(s, it)
	if it.hasFailedPart() {
		tab, fault := partsTab, strings.ToLower(it.Facts.Faults[0])
		isMeasured := slices.ContainsFunc([]string{"fan", "cooling", "temp", "volt", "power fault"}, func(word string) bool { return strings.Contains(fault, word) })
		if isMeasured {
			tab = sensorsTab
		}
		s.detail.tab = max(0, slices.Index(s.detail.titles, tab))
		s.detail.faultsFirst = true
	}
	s.detail.resize(s.w, s.h)
	return tea.Batch(s.detail.start(), s.refreshOutage())
}

// describeReading says what a host's health rests on.
func describeReading(s *kit.Sheet, c *bmcstate.Condition, now time.Time) {
	if c.Sources != nil {
		s.Paint("parts read", screen.Since(c.At, now)+" ago, over "+strings.Join(c.Sources, " and "), s.Theme.Dim)
	}
	for _, f := range c.Failed {
		if f.State != "" {
			s.Paint("last read", f.Label+", "+screen.Since(f.ReadAt, now)+" ago", s.Theme.Dim)
		}
	}
	if c.Unread != "" {
		words := powerrules.DescribeGap(c.Gap)
		s.Paint("not read", words.Why, s.Theme.Warn)
		s.Paint("", words.Do, s.Theme.Dim)
	}
}

// DescribePart returns what is wrong with a part, with its age if that is from an earlier reading.
func DescribePart(p bmc.Part, now time.Time) string {
	if p.State == "" {
		return p.DescribeHealth()
	}
	return cmp.Or(p.DescribeHealth(), string(p.State)) + ", last read " + human.Relative(p.ReadAt, now)
}
