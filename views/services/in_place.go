package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/deployed"
	stored "ringside/actions/reading/record"
	"ringside/backends/base/imagename"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// memberParts lists the containers of a service in place, besides the web part.
func memberParts(s *deployed.Service) (out []Part) {
	live := s.Colour(s.Live).Record()
	for _, c := range s.Members {
		m := live.Layout.Member(c.Service)
		p := Part{
			Type:    "role",
			Service: s.Name,
			Colour:  string(s.Live),
			Live:    m.Name != "",
			Engine:  c.Engine,
			Name:    c.Name,
			ID:      c.ID,
			State:   string(c.State),
			Health:  string(c.Health),
			Image:   m.Named,
			Digest:  c.Digest,
			Created: &c.Created,
			Role:    c.Service,
			Kind:    string(fleet.Singleton),
		}
		p.Version = imagename.Parse(m.Named).Tag

		if m.Job {
			p.Kind = string(fleet.Job)
		} else if m.Database {
			p.Kind = string(fleet.LongLived)
		}
		if c.Known && c.State == docker.Exited {
			p.ExitCode = &c.ExitCode
		}
		if run := sharing.ReleaseOfJob(c); run != "" && run != live.Run {
			p.assignTo(s.History.Release(run), c)
			p.Run = run
		}
		out = append(out, p)
	}
	slices.SortStableFunc(out, func(a, b Part) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// assignTo marks a job as that of another release than the live one. release is nil if it is not recorded.
func (p *Part) assignTo(release *stored.Release, job *docker.Container) {
	p.Live = false
	p.Replaced = true
	p.Kind = string(fleet.Job)
	p.Image, p.Version = job.Image, job.Tag
	if release != nil {
		p.Colour = string(release.Colour)
		p.Release = deployed.Recorded(*release).Name()
		p.Image = release.Layout.Member(job.Service).Named
		p.Version = imagename.Parse(p.Image).Tag
	}
}

// DescribeStrategy says what the table of a service's containers does not show, or returns "".
func DescribeStrategy(s *deployed.Service) string {
	layout := s.Colour(s.Live).Record().Layout
	switch {
	case s.InPlace && s.History.Change.Fault != "":
		return "It went back to a release that does not work: " + s.History.Change.Fault + "."
	case s.InPlace && s.History.Change.IsUnfinished():
		return "Between two releases: a run has not finished."
	case s.InPlace && layout != nil:
		text := "Deployed in place, from " + layout.Directory + "."
		if previous := s.History.Release(layout.Previous); previous != nil && previous.Layout != nil {
			text += " A rollback goes to " + deployed.Recorded(*previous).Name() + "."
		}
		return text
	case len(s.Blue.Serving()) > 0 && len(s.Green.Serving()) > 0 && !s.Headless():
		return "Two releases run, so their timers run twice, until the idle one is retired."
	}
	return ""
}

// inPlace renders the one release, and its parts.
func (d *detail) inPlace(sheet *kit.Sheet, w int) {
	t, it := sheet.Theme, d.it
	put := func(name, value string) {
		sheet.Lines = append(sheet.Lines, t.Dim.Paint(kit.Fit(name, sideNameMax, false, t.Glyph.Ellipsis))+" "+kit.Cut(value, max(1, w-sideNameMax-1), t.Glyph.Ellipsis))
	}

	put("version", orNone(it.Release.Name()))
	if it.Deployed != nil {
		put("deployed", screen.Since(*it.Deployed, d.s.snap.Now)+" ago "+it.By)
	}
	if isPreview := d != d.s.detail; !isPreview {
		put("run", orNone(it.Run))
	}

	put("  "+it.svc.Compose.Service, healthText(t, cmp.Or(it.Health, "unknown")))
	for _, p := range memberParts(it.svc) {
		state := healthText(t, cmp.Or(p.Health, "running"))
		switch {
		case p.Replaced && p.State != string(docker.Running): // a job of another release
			continue
		case it.Health == "unknown":
			state = healthText(t, it.Health)
		case p.Kind == string(fleet.Job) && p.ExitCode != nil && *p.ExitCode == 0:
			state = t.Glyph.Done + " done"
		case p.State != string(docker.Running):
			state = healthText(t, "stopped")
		}
		put("  "+p.Role, state+" "+t.Dim.Paint(p.Image))
	}

	for _, r := range it.svc.Service.Routes {
		put("route", fmt.Sprintf("%s %s %s:%d", r, t.Glyph.Arrow, r.Part, r.Port))
	}

	if text := DescribeStrategy(it.svc); text != "" {
		told(sheet, w, "", t.Dim, text)
	}
}
