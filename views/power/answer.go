package power

import (
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// outage is what would be lost without one host. Large rings make that slow, so a command works it out.
type outage struct {
	host   string
	at     time.Time
	losses []impact.Loss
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
	it, snap := s.subject(), s.snap
	isShown := s.detail != nil || (s.list.HasPreview() && s.look.Previews.MayFollow())
	if it == nil || !isShown {
		return nil
	}

	host := it.Spec.Name
	if s.outage.host != host {
		s.outage = outage{host: host}
	}
	if snap.Now.Sub(s.outage.at) < outageLife {
		return nil
	}

	s.outage.at = snap.Now
	return func() tea.Msg {
		return outage{host, snap.Now, impact.HostLoss(snap.Fleet, snap.State, []string{host}, snap.Now)}
	}
}

func (s *Screen) takeOutage(o outage) {
	if o.host != s.outage.host {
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
	if it.changed {
		a.AddFact("Power event", it.last.to+" "+screen.Minutes(it.last.at, s.snap.Now)+" ago, "+describeOrigin(it.last))
	}
	if s.outage.host != it.Spec.Name || it.Status.Kind == hosts.Off {
		return a
	}

	losses := slices.DeleteFunc(slices.Clone(s.outage.losses), func(l impact.Loss) bool { return l.Level == actions.Note.String() })
	if len(losses) == 0 {
		losses = s.outage.losses
	}
	label := "If it fails"
	for _, loss := range losses {
		if len(s.snap.Clusters) > 1 && strings.HasPrefix(loss.ID, "partitions/") {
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

func preview(s *Screen, it *item, w, h int) lists.Preview {
	return lists.Preview{
		Title: it.Spec.Name,
		Note:  strings.TrimSpace(it.Spec.Site + " " + it.Spec.Rack),
		Lines: s.answerFor(it).Lines(s.look, s.snap.Now, w, h),
	}
}

// overview is the answer and, in the rows that it leaves free, the daemons and disks.
func (d *detail) overview(w int) []string {
	const most = 4
	s := kit.Sheet{Theme: d.s.look.Theme, Lines: d.s.answerFor(d.item).Lines(d.s.look, d.s.snap.Now, w, 0)}
	if !d.item.isReadOverSSH() || d.item.report.Entry.Err != nil {
		return s.Lines
	}

	addSection := func(title string, lines []string) {
		if free := d.h - 3 - len(s.Lines) - 2; free > 0 && lines != nil {
			shown := min(len(lines), free, most)
			if shown < len(lines) {
				title += fmt.Sprintf(", %d of %d", shown, len(lines))
			}
			s.Head(title)
			s.Lines = append(s.Lines, lines[:shown]...)
		}
	}

	var daemons, disks []string
	rows, _ := d.daemonRows()
	for _, row := range rows {
		daemons = append(daemons, row.text)
	}
	for _, disk := range d.item.report.Facts.Disks {
		disks = append(disks, drawMeter(s.Theme, disk.Full()).Text+"  "+disk.Mount)
	}
	addSection("Daemons", daemons)
	addSection("Disks", disks)
	return s.Lines
}
