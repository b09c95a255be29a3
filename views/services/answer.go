package services

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/releases"
	"ringside/views/screen/report"
	"ringside/views/screen/summary"
)

// AnswerFor says how a service is.
func AnswerFor(t *kit.Theme, snap screen.Snapshot, svc deployed.Service) screen.Answer {
	snap.Services = []deployed.Service{svc}
	return itemsOf(snap)[0].answer(t, &snap)
}

func (it *item) answer(t *kit.Theme, snap *screen.Snapshot) screen.Answer {
	a := snap.AnswerFor(it.target())
	a.Say(summary.Warn, it.Error)
	a.Say(summary.Warn, it.Unsaved)
	if it.Live != "" && !it.Settled && a.Points == nil {
		a.Say(summary.Warn, "a proxy restart would switch colours; K saves the live colour")
	}
	if it.going != nil {
		a.Say(summary.Busy, releases.InShort(it.going, snap.Now)+", by "+it.going.Actor.User)
	}
	if a.Points == nil {
		a.Say(it.describeState())
	}

	vitals := []string{"on " + strings.Join(it.svc.Locations(), " ")}
	if len(it.Proxies) > 0 {
		vitals = append(vitals, "behind "+strings.Join(it.Proxies, " "))
	}
	if it.Deployed != nil {
		vitals = append(vitals, "deployed "+screen.Minutes(*it.Deployed, snap.Now)+" ago")
	}
	if age := DescribeLastBackup(*it.svc, snap.Now); age != "" {
		vitals = append(vitals, "backup: "+age)
	}
	a.AddVitals(t, vitals...)

	var sites []string
	for _, site := range endpointrules.SitesOf(snap.Fleet, it.Service) {
		sites = append(sites, site.Name)
	}
	a.AddFact("Commit", it.Release.Subject)
	a.AddFact("Serves", human.Few(sites, 4))
	return a
}

// describeState is for a service without a problem.
func (it *item) describeState() (summary.Sign, string) {
	release := it.Release.Name()
	switch {
	case it.Live == "":
		return summary.Unknown, "The live release is unknown."
	case release == "" && it.Health == "missing":
		return summary.Off, "No release is running."
	}

	text := cmp.Or(release, it.Live) + " is live"
	switch it.Health {
	case "healthy", "running":
		return summary.Good, text + ", and " + it.Health + "."
	case "", "unknown":
		return summary.Unknown, text + ". Its health is unknown."
	}
	return summary.Warn, text + ", but " + it.Health + "."
}

// preview shows the answer, and then a failure, or else the two colours and their graph. The
// releases get the rows that are left.
func preview(s *Screen, it *item, w, h int) lists.Preview {
	const boxRows, leastGraphRows = 4, 8
	if s.previewed == nil || s.previewed.it.Key() != it.Key() {
		s.previewed = newDetail(s, it)
	}
	d, t := s.previewed, s.look.Theme
	d.refresh()

	lines := it.answer(t, &s.snap).Lines(s.look, s.snap.Now, w, max(2, h/3))
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	sheet := kit.Sheet{Theme: t}
	var past []string
	switch _, failure := d.failure(); {
	case failure != nil:
		sheet.Lines = report.Page{Theme: t, Width: w, Fleet: s.snap.Fleet}.Failure(failure, h-len(lines))
	case it.svc.InPlace:
		d.inPlace(&sheet, w)
	case it.svc.Headless():
		d.colours(&sheet, w)
	case h-len(lines) >= boxRows:
		sheet.Lines = d.boxes(w)
		rows := h - len(lines) - boxRows - graphFrame
		past = d.drawReleases(w, rows-leastGraphRows)
		if rows -= len(past); rows > 0 {
			sheet.Lines = append(sheet.Lines, d.drawGraph(w, rows)...)
		}
	}

	lines = slices.Concat(lines, sheet.Lines, past)
	if past == nil {
		lines = report.Paragraphs(lines, d.drawReleases(w, h-len(lines)-1))
	}
	return lists.Preview{Title: it.Service, Note: it.Environment, Lines: lines}
}

// answerAboveStage has no lines while the stage tells of a failure, or has no room.
func (d *detail) answerAboveStage(h int) []string {
	const most = 4
	rows := min(most, h-stageLeast)
	if _, failure := d.failure(); failure != nil || rows < 2 {
		return nil
	}
	if t := d.s.look.Theme; d.it.underWay() { // one line, so that the stage stays in place
		return []string{" " + t.Busy.Paint(t.Glyph.Busy) + " " + d.it.going.Title + ", by " + d.it.going.Actor.User}
	}

	points := screen.Answer{Points: d.it.answer(d.s.look.Theme, &d.s.snap).Points, Fleet: d.s.snap.Fleet}
	return screen.Indent(points.Lines(d.s.look, d.s.snap.Now, d.w-2, rows))
}
