package swift

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/views/kit"
	"ringside/views/screen"
)

// policyColumns are the ring table's columns after the name. If space is short, columns with
// a nonzero rank are dropped, highest rank first.
var policyColumns = []struct {
	title string
	w     int
	rank  int
	left  bool
	text  func(*kit.Theme, *swift.PolicyView) string
}{
	{"SCHEME", 12, 1, true, func(_ *kit.Theme, v *swift.PolicyView) string { return scheme(v.Ring) }},
	{"PARTS", 8, 2, false, func(_ *kit.Theme, v *swift.PolicyView) string { return fmt.Sprint(v.Ring.Partitions()) }},
	{"DISKS", 7, 3, false, func(_ *kit.Theme, v *swift.PolicyView) string { return fmt.Sprint(v.Devices.Total) }},
	{"DEGRADED", 12, 0, false, func(t *kit.Theme, v *swift.PolicyView) string { return figure(t, v.Figures, degraded, "") }},
	{"BELOW QUORUM", 14, 0, false, func(t *kit.Theme, v *swift.PolicyView) string { return figure(t, v.Figures, below, t.Bad) }},
	{"UNREADABLE", 12, 0, false, func(t *kit.Theme, v *swift.PolicyView) string { return figure(t, v.Figures, unreadable, t.Bad) }},
}

// figure formats one of the three partition counts, using style if the count is nonzero. A
// count that might be zero is styled as unknown.
func figure(t *kit.Theme, f swift.Figures, of func(ring.Counts) int, style kit.Style) string {
	n := both(f, of)
	switch {
	case n[1] == 0:
		style = ""
	case n[0] == 0:
		style = t.Unknown
	}
	return style.Paint(span(n[0], n[1]))
}

// policyLines adds the ring table, with each ring's affected partitions.
func (p *page) policyLines(o *swift.Overview) {
	t, need, most := p.Theme, 4, 99 // sign and name
	name := 8
	for _, v := range o.Policies {
		name = max(name, min(24, kit.Width(v.Ring.Title())))
	}
	for _, c := range policyColumns {
		need += c.w
	}
	for rank := 3; rank > 0 && need+name > p.Width; rank-- {
		for _, c := range policyColumns {
			if c.rank == rank {
				need, most = need-c.w, rank-1
			}
		}
	}
	name = max(6, min(name, p.Width-need))
	line := func(sign, title string, cell func(i int) string) string {
		out := " " + sign + " " + kit.Fit(title, name, false, t.Glyph.Ellipsis) + " "
		for i, c := range policyColumns {
			if c.rank <= most {
				out += kit.Fit(cell(i), c.w, !c.left, "")
			}
		}
		return kit.Cut(out, p.Width, "")
	}
	p.Lines = append(p.Lines, t.Dim.Paint(line(" ", "RING", func(i int) string { return policyColumns[i].title })))
	for _, v := range o.Policies {
		var now figures
		now.add(v.Figures)
		glyph, style := now.sign(o).Look(t)
		p.Lines = append(p.Lines, line(style.Paint(glyph), v.Ring.Title(), func(i int) string { return policyColumns[i].text(t, v) }))
	}
	for _, text := range meanings(o) {
		p.Dim(text)
	}
	p.rebalanceLines(o)
}

// rebalanceLines adds the progress of each ring whose data is on its way, and the drained nodes.
func (p *page) rebalanceLines(o *swift.Overview) {
	moving := slices.DeleteFunc(ringpush.Pushes(o), func(x ringpush.Push) bool { return x.Waiting == 0 })
	drains := ringpush.Drains(o)
	if len(moving)+len(drains) == 0 {
		return
	}

	p.Head("Rebalance")
	for _, x := range moving {
		look := busy
		if x.StuckDisks() != nil {
			look = warn
		}
		p.Fact(look, x.Policy.Ring.Title(), x.Progress())
	}
	for _, d := range drains {
		p.Fact(map[ringpush.Answer]sign{ringpush.Yes: good, ringpush.No: busy, ringpush.Uncertain: unsure}[d.Empty], "drained", d.String())
	}
}

// scheme describes a ring's redundancy: "3 replicas", "ec 4+2".
func scheme(n ring.Named) string {
	text := number(n.Replicas()) + " replicas"
	if n.Quorum().Erasure() {
		text = n.Quorum().String()
	}
	if n.Assumed {
		text += " ?" // not confirmed by swift.conf
	}
	return text
}

// meanings returns a legend for the nonzero figures. Replicated writes continue through
// handoffs even when no primary is up.
func meanings(o *swift.Overview) (out []string) {
	var below, erasure, lost, unsure bool
	for _, v := range o.Policies {
		f := v.Figures.AtMost
		ec := v.Ring.Quorum().Erasure()
		below = below || f.BelowQuorum > 0 && !ec
		erasure = erasure || f.BelowQuorum > 0 && ec
		lost = lost || f.Unreadable > 0
		unsure = unsure || !v.Figures.Exact()
	}
	if below {
		out = append(out, "below primary quorum: writes rely on handoffs")
	}
	if erasure {
		out = append(out, "below primary quorum (erasure code): writes may be refused")
	}
	if lost {
		out = append(out, "unreadable: too few copies are up until the disks are back")
	}
	if slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return d.Awaited > 0 }) {
		out = append(out, "ranges: unknown or moving replicas counted as up, then as down")
	} else if unsure {
		out = append(out, "ranges: unknown disks counted as up, then as down")
	}
	return out
}

// capacityLines adds the capacity, recovery progress and API sections.
func (p *page) capacityLines(o *swift.Overview) {
	p.Head("Capacity")
	k := o.Capacity
	if k.Size == 0 {
		p.Dim("no disk sizes reported yet")
	} else {
		text := fmt.Sprintf("%s of %s used (%s)", size(k.Used), size(k.Size), percent(float64(k.Used)/float64(k.Size)))
		if k.Unknown > 0 {
			text += fmt.Sprintf(", %s unknown", human.Count(k.Unknown, "disk"))
		}
		p.Plain("raw", text)
		if d := k.Fullest; d != nil {
			part, _ := d.Fullness()
			text, look := fmt.Sprintf("%s, %s", d.Label(), percent(part)), good
			if in, ok := d.Full(); ok && in < ringpush.FullWithin && part > ringpush.FillingFrom {
				text, look = text+", full in "+kit.Age(in)+" at this rate", warn
			}
			if part >= ringpush.FullLimit {
				look = bad
			}
			p.Fact(look, "fullest disk", text)
		}
		for _, r := range k.Policies {
			if r.First == nil {
				p.Plain(r.Policy.Name, "unknown")
				continue
			}
			text := fmt.Sprintf("%s usable in total, %s left until %s is full", size(r.Usable), size(r.Capacity.Free), r.First.Label())
			if r.PerHost > 0 {
				text += fmt.Sprintf("; each extra node adds %s", size(r.PerHost))
			}
			p.Plain(r.Policy.Name, text)
		}
	}
	if text, look := recovery(o.Recovery); text != "" {
		p.Fact(look, "recovery", text)
	}
	p.Head("API")
	p.api(o)
}

// recovery describes the data that still has to move, with an estimate of the time left if
// there is enough history for one.
func recovery(r swift.Recovery) (string, sign) {
	if len(r.Filling)+len(r.Draining) == 0 {
		return "", good
	}
	var parts []string
	if n := len(r.Filling); n > 0 {
		parts = append(parts, human.Count(n, "disk")+" filling: "+few(labels(r.Filling), 3))
	}
	if n := len(r.Draining); n > 0 {
		parts = append(parts, human.Count(n, "disk")+" draining: "+few(labels(r.Draining), 3))
	}
	text := strings.Join(parts, ", ") + fmt.Sprintf("; about %s (%s) to move", human.Count(r.Parts, "partition"), size(r.Bytes))
	left, known := r.Left()
	switch {
	case r.Over == 0:
		return text + "; too early for an estimate", busy
	case known:
		return text + ", shrinking, about " + kit.Age(left) + " left at this rate", busy
	case r.Rate < 0:
		return text + ", growing", warn
	}
	return text + ", stalled", warn
}

func labels(list []*swift.DeviceView) []string {
	out := make([]string, len(list))
	for i, d := range list {
		out[i] = d.Label()
	}
	return out
}

func (p *page) api(o *swift.Overview) {
	a := o.API
	switch {
	case a == nil && o.APIErr != nil:
		p.Fact(warn, "api", "does not answer: "+words(o.APIErr))
		return
	case a == nil && len(o.Cluster.Proxies) == 0:
		p.Dim("no proxy configured: add \"proxies\" to ringside.yaml")
		return
	case a == nil:
		p.Dim("not read yet")
		return
	case o.APIErr != nil:
		p.Fact(warn, "api", "no answer for "+screen.Since(o.APISince, o.Now)+": "+words(o.APIErr))
	}
	login := a.Account
	if login == "" {
		login = "no login"
	}
	p.Plain("account", login)
	if t := a.Totals; swift.IsKnown(t) {
		p.Plain("contains", p.Dot(human.Count(t.Value.Containers, "container"), human.Count(t.Value.Objects, "object"), size(t.Value.Bytes), "read "+screen.Minutes(t.At, o.Now)+" ago"))
	}
	if quotas := DescribeAccountQuotas(a); quotas != "" {
		p.Plain("quota", quotas)
	}
	if a.Insecure != "" {
		p.Fact(warn, "not secure", a.Insecure)
	}
}

// words formats an error as a single sanitized line.
func words(err error) string { return strings.Join(strings.Fields(kit.Cut(err.Error(), 300, "")), " ") }
