package power

import (
	"fmt"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/peers"
	plans "ringside/actions/planning/summary"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
	"ringside/views/screen/summary"
)

// outage is what would be lost without the marked hosts, or else without the selected one. Large rings
// make that slow, so a command works it out.
type outage struct {
	hosts    []string
	at       time.Time
	isKnown  bool
	findings []actions.Finding

	isOfMarked bool
	unshared   []actions.Finding // only for marked hosts, since it takes the whole fleet to find peers
}

const outageLife = 10 * time.Second

// subject returns the host whose answer is shown, or nil.
func (s *Screen) subject() *item {
	if s.detail != nil {
		return s.detail.item
	}
	it, _ := s.list.Current()
	return it
}

// refreshOutage uses only what has been read already.
func (s *Screen) refreshOutage() tea.Cmd {
	names, snap := s.listOutageHosts(), s.snap
	isShown := s.detail != nil || (s.list.HasPreview() && s.look.Previews.MayFollow())
	if names == nil || !isShown {
		return nil
	}

	isOfMarked := len(s.list.Marked()) > 0
	if !slices.Equal(s.outage.hosts, names) || s.outage.isOfMarked != isOfMarked {
		s.outage = outage{hosts: names, isOfMarked: isOfMarked}
	}
	if snap.Now.Sub(s.outage.at) < outageLife {
		return nil
	}

	s.outage.at = snap.Now
	return func() tea.Msg {
		found := impact.GuardAnswer(impact.HostLoss(snap.Fleet, snap.State, names, snap.Now), nil)
		o := outage{hosts: names, at: snap.Now, isKnown: true, isOfMarked: isOfMarked, findings: found.Findings}
		if isOfMarked {
			o.unshared = findUnshared(snap, names)
		}
		return o
	}
}

// findUnshared returns what the hosts serve without a working peer.
func findUnshared(snap screen.Snapshot, names []string) []actions.Finding {
	var targets []fleet.Target
	for _, name := range names {
		targets = append(targets, fleet.Target{Kind: fleet.KindHost, Name: name})
	}

	view, effects := peers.NewView(snap.Fleet, snap.State), actions.TakesDown.On(targets...)
	return append(view.FindUnshared(effects), view.Groups().Warn([][]actions.Effect{effects})...)
}

func (s *Screen) listOutageHosts() (names []string) {
	items := s.list.Marked()
	if s.detail != nil || len(items) == 0 {
		items = []*item{s.subject()}
	}

	for _, it := range items {
		if it != nil {
			names = append(names, it.Spec.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (s *Screen) takeOutage(o outage) {
	if !slices.Equal(o.hosts, s.outage.hosts) || o.isOfMarked != s.outage.isOfMarked {
		return
	}

	s.outage = o
	s.list.RedrawPreview()
	if s.detail != nil {
		s.detail.fill()
	}
}

func (s *Screen) answerFor(it *item) screen.Answer {
	a := hosts.AnswerFor(s.look.Theme, &s.snap, it.Host, it.report)
	if it.asking {
		a.Say(summary.Busy, "power "+verbs[it.asked.Verb]+", requested by "+it.asked.By)
	}
	hasNextStep := slices.ContainsFunc(a.Points, func(p screen.Point) bool { return p.Next.Msg != nil })
	if it.hasFailedPart() && !hasNextStep && a.Points != nil {
		a.Points[0].Next = screen.NextStep{Does: "show the part", Msg: screen.Go{Screen: s.Name(), Subject: it.target().Key(), Open: "part"}}
	}
	if it.changed {
		a.AddFact("Power event", it.last.to+" "+screen.Minutes(it.last.at, s.snap.Now)+" ago, "+describeOrigin(it.last))
	}
	if !slices.Equal(s.outage.hosts, []string{it.Spec.Name}) || it.Status.Kind == hosts.Off {
		return a
	}

	losses := slices.DeleteFunc(slices.Clone(s.outage.findings), func(f actions.Finding) bool { return f.Level == actions.Note })
	if len(losses) == 0 {
		losses = s.outage.findings
	}
	label := "If it fails"
	for _, loss := range losses {
		isOfOnlyCluster := loss.Guard == "partitions" && len(s.snap.Clusters) == 1
		switch {
		case loss.Predicate:
			loss.Text = loss.Subject + " " + loss.Text
		case loss.Subject != it.Spec.Name && !isOfOnlyCluster:
			loss.Text = loss.Subject + ": " + loss.Text
		}
		a.AddFact(label, loss.Text)
		label = ""
	}
	return a
}

func describeOrigin(c change) string {
	switch {
	case c.failed:
		return "requested by " + c.by + ", and failed"
	case c.by == "":
		return "unexpected"
	}
	return "requested by " + c.by
}

// previewDamage draws what a plan to shut the marked hosts down would show.
func (s *Screen) previewDamage(w, h int) lists.Preview {
	t, names := s.look.Theme, s.listOutageHosts()
	p := lists.Preview{Title: "Without " + human.Count(len(names), "marked host"), Note: "nothing has been changed"}
	if !s.outage.isKnown || !slices.Equal(names, s.outage.hosts) {
		p.Lines = []string{t.Dim.Paint("checking what depends on them")}
		return p
	}

	for _, line := range kit.Wrap(sanitize.Line(plans.OfOutage(slices.Concat(s.outage.findings, s.outage.unshared))), w) {
		p.Lines = append(p.Lines, t.Strong.Paint(line))
	}
	damage := hosts.Damage{Hosts: names, Findings: s.outage.findings}
	p.Lines = append(p.Lines, damage.Draw(t, &s.snap, w, h-len(p.Lines))...)

	var reasons []string
	for _, f := range s.outage.findings {
		lines := report.Page{Theme: t, Width: w, Fleet: s.snap.Fleet}.Finding(f)
		if f.Level > actions.Note && len(p.Lines)+1+len(reasons)+len(lines) <= h {
			reasons = append(reasons, lines...)
		}
	}
	p.Lines = report.Paragraphs(p.Lines, reasons)
	return p
}

// overview is the answer and, in the rows that it leaves free, the daemons and disks.
func (d *detail) overview(w int) []string {
	const most = 4
	s := kit.Sheet{Theme: d.s.look.Theme, Lines: d.s.answerFor(d.item).Lines(d.s.look, d.s.snap.Now, w, 0)}
	addDaemonsAndDisks(&s, d.item, d.pageWidth(), d.h-3, most)
	return s.Lines
}

// addDaemonsAndDisks fills a sheet up to h rows, with no more than most entries of each kind.
func addDaemonsAndDisks(s *kit.Sheet, it *item, w, h, most int) {
	if !it.answersSSH() {
		return
	}

	addSection := func(title string, lines []string) {
		if free := h - len(s.Lines) - 2; free > 0 && lines != nil {
			shown := min(len(lines), free, most)
			if shown < len(lines) {
				title += fmt.Sprintf(", %d of %d", shown, len(lines))
			}
			s.Head(title)
			s.Lines = append(s.Lines, lines[:shown]...)
		}
	}

	var daemons, disks []string
	for _, row := range listDaemons(it, w) {
		daemons = append(daemons, row.text)
	}
	for _, disk := range it.report.Facts.Disks {
		disks = append(disks, drawMeter(s.Theme, disk.Full()).String()+"  "+disk.Mount)
	}
	addSection("Daemons", daemons)
	addSection("Disks", disks)
}
