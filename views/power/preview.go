package power

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
)

// BMCs are slow and fragile, so a preview reads one at a time, once the cursor has stayed on its host.
const (
	sensorsDelay    = time.Second
	sensorsInterval = 5 * time.Minute
)

// previewSensors is the reading of the previewed host's sensors.
type previewSensors struct {
	host    string
	power   bmcstate.Power // a change outdates the reading
	due     time.Time
	at      time.Time // zero until it has been read
	sensors []bmc.Sensor
	err     error
}

// hasRoomyPreview reports whether the preview has room for more than the answer.
func (s *Screen) hasRoomyPreview() bool {
	return s.detail == nil && s.list.HasPreview() && (s.w >= twoPanes || s.list.IsZoomed())
}

func (s *Screen) refreshSensors() tea.Cmd {
	it := s.subject()
	if it == nil || !s.hasRoomyPreview() || !s.look.Previews.MayFollow() || len(s.list.Marked()) > 0 {
		return nil
	}
	c, hasBMC := s.bmc(it.Spec.Name)
	if !hasBMC || it.Facts == nil || it.Entry.Err != nil {
		return nil
	}

	if s.sensors.host != it.Spec.Name || s.sensors.power != it.Facts.Power {
		s.sensors = previewSensors{host: it.Spec.Name, power: it.Facts.Power, due: s.snap.Now.Add(sensorsDelay)}
	}
	if s.readsSensors || s.snap.Now.Before(s.sensors.due) || untouched[trouble(s.sensors.err)] {
		return nil
	}

	s.readsSensors = true
	read := previewSensors{host: it.Spec.Name, power: it.Facts.Power, at: s.snap.Now, due: s.snap.Now.Add(sensorsInterval)}
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), plan[sensorsPart].limit)
		defer cancel()
		read.sensors, read.err = c.Sensors(ctx)
		return read
	}
}

func (s *Screen) takeSensors(read previewSensors) {
	s.readsSensors = false
	if read.host == s.sensors.host && read.power == s.sensors.power {
		s.sensors = read
		s.list.RedrawPreview()
	}
}

func preview(s *Screen, it *item, w, h int) lists.Preview {
	if len(s.list.Marked()) > 0 {
		return s.previewDamage(w, h)
	}

	p := lists.Preview{Title: it.Spec.Name, Note: strings.TrimSpace(it.Spec.Site + " " + it.Spec.Rack)}
	switch {
	case !s.hasRoomyPreview():
		p.Lines = s.answerFor(it).Lines(s.look, s.snap.Now, w, h)
	case it.Spec.BMC == nil:
		p.Lines = s.drawHost(it, w, h)
	case s.w < twoPanes:
		p.Lines = s.drawHost(it, w, h*2/3)
		p.Lines = report.Paragraphs(p.Lines, s.drawSensors(it, w, h-len(p.Lines)-1))
	default:
		const sensorsWidth, gap = sensorName + sensorValue + sensorState + 3, "   "
		left := w - sensorsWidth - len(gap)
		p.Lines = kit.Lines(strings.Join(s.drawHost(it, left, h), "\n"), left, h)
		for i, line := range s.drawSensors(it, sensorsWidth, h) {
			p.Lines[i] += gap + line
		}
	}
	return p
}

// drawHost draws the answer and, in the rows that it leaves, what runs on the host, its disks and its links.
func (s *Screen) drawHost(it *item, w, h int) []string {
	a := s.answerFor(it)
	isJudged := s.outage.isKnown && slices.Equal(s.outage.hosts, []string{it.Spec.Name})
	if isJudged && len(s.outage.findings) == 0 && it.Status.Kind != hosts.Off {
		a.AddFact("If it fails", "Ringside knows of nothing that depends on it")
	}
	if it.Facts != nil {
		a.AddFact("BMC", it.bmcAddress()+", over "+it.Facts.Driver)
	}
	a.AddFact("Tags", strings.Join(it.Spec.Tags, " "))

	sheet := kit.Sheet{Theme: s.look.Theme, Lines: a.Lines(s.look, s.snap.Now, w, h)}
	if len(sheet.Lines)+3 > h { // a blank line, a heading and one entry
		return sheet.Lines
	}
	listWorkloads(&sheet, &s.snap, it.Spec.Name)
	addDaemonsAndDisks(&sheet, it, w, h, max(3, (h-len(sheet.Lines))/2))
	if it.answersSSH() {
		withBonds := sheet
		if hosts.AddBonds(&withBonds, it.report.Facts); len(withBonds.Lines) <= h {
			return withBonds.Lines
		}
	}
	return cutToRows(sheet.Theme, sheet.Lines, h)
}

// drawSensors draws a heading and the sensors, the faulty ones first.
func (s *Screen) drawSensors(it *item, w, rows int) []string {
	t, read := s.look.Theme, s.sensors
	lines := []string{t.Strong.Paint("Sensors")}
	switch {
	case rows < 2:
		return nil
	case it.Entry.Err != nil:
		return append(lines, t.Dim.Paint("unknown: its BMC cannot be read"))
	case read.host != it.Spec.Name || read.at.IsZero():
		return append(lines, t.Dim.Paint("not read yet"))
	case read.err != nil:
		return append(lines, t.Warn.Paint(kit.Cut("unknown: "+why(read.err), w, t.Glyph.Ellipsis)))
	case len(read.sensors) == 0:
		return append(lines, t.Dim.Paint("the BMC lists no sensors"))
	}

	lines[0] += t.Dim.Paint("  read " + screen.Minutes(read.at, s.snap.Now) + " ago")
	sorted := slices.Clone(read.sensors)
	slices.SortStableFunc(sorted, func(a, b bmc.Sensor) int { return rankSensor(a) - rankSensor(b) })
	for _, x := range sorted {
		lines = append(lines, kit.Cut(drawSensor(t, x, nil, w), w, t.Glyph.Ellipsis))
	}
	return cutToRows(t, lines, rows)
}

// rankSensor puts faults first, and sensors without a reading last.
func rankSensor(x bmc.Sensor) int {
	switch {
	case x.Health.Faulty():
		return -1
	case x.Absent:
		return len(kinds)
	}

	for i, k := range kinds {
		if k.kind == x.Kind {
			return i
		}
	}
	return len(kinds) - 1
}

func cutToRows(t *kit.Theme, lines []string, rows int) []string {
	if len(lines) <= rows {
		return lines
	}
	return append(lines[:rows-1], t.Dim.Paint(fmt.Sprintf("%s %d more", t.Glyph.Ellipsis, len(lines)-rows+1)))
}
