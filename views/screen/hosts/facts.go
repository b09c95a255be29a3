package hosts

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/backends/base/human"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Brief holds short summaries of a host's facts; all are "" until the host has answered.
type Brief struct{ Links, Kernel, Up, Units, Disk string }

// BriefOf summarises f, which may be nil.
func BriefOf(f *survey.Facts) (b Brief) {
	if f == nil {
		return b
	}
	var legs, units []string
	for _, bond := range f.Bonds {
		for _, l := range bond.Legs {
			if !l.Up {
				l.Name = "-"
			}
			legs = append(legs, l.Name)
		}
	}
	for _, u := range f.Units {
		if u.State != survey.Running {
			units = append(units, u.Name+" "+u.Status())
		}
	}
	b = Brief{Links: strings.Join(legs, " "), Kernel: f.Kernel, Units: strings.Join(units, ", ")}
	if f.Uptime > 0 {
		b.Up = kit.Age(f.Uptime)
	}
	if b.Units == "" && len(f.Units) > 0 {
		b.Units = fmt.Sprint(len(f.Units), " running")
	}
	if len(f.Disks) > 0 {
		b.Disk = fmt.Sprintf("%d%% %s", f.Disks[0].Full(), f.Disks[0].Mount)
	}
	return b
}

// Says returns a host's worst finding and the number of other findings.
func Says(r *hostrules.Report) string {
	switch n := len(r.Findings); {
	case n > 1:
		return fmt.Sprintf("%s (+%d)", r.Findings[0].Text, n-1)
	case n == 1:
		return r.Findings[0].Text
	case r.Facts == nil:
		return "not read yet"
	}
	return "ok"
}

// Sign returns a finding's glyph and style. The zero Finding means a healthy host.
func Sign(t *kit.Theme, f survey.Finding) (string, kit.Style) {
	switch g := t.Glyph; {
	case f.Level == survey.Note:
		return g.Bullet, t.Dim
	case f.Kind == survey.KindSSH:
		return g.Unknown, t.Unknown
	case f.Level == survey.Warning:
		return g.Warn, t.Warn
	case f.Level == survey.Critical:
		return g.Bad, t.Bad
	}
	return t.Glyph.Good, t.Text
}

// Sheet returns the lines that describe one host, verdict first.
func Sheet(t *kit.Theme, r *hostrules.Report, runs []string, now time.Time) []string {
	s := kit.Sheet{Theme: t}
	s.Head(strings.Join(strings.Fields(r.Name+" "+r.Site+" "+r.Rack+" "+r.Environment), "  "))
	if r.Hold != "" {
		s.Text(t.Glyph.Paused + " " + r.Hold)
	}
	for _, f := range r.Findings {
		glyph, style := Sign(t, f)
		s.Text(style.Paint(glyph + " " + f.Text))
		for _, more := range []string{f.Detail, f.Fix()} {
			if more != "" {
				s.Dim("  " + more)
			}
		}
	}
	if len(r.Findings) == 0 {
		s.Text(Says(r))
	}
	return addDetails(s, r, runs, now)
}

// Details is a Sheet without its verdict, for after an answer.
func Details(t *kit.Theme, r *hostrules.Report, runs []string, now time.Time) []string {
	return addDetails(kit.Sheet{Theme: t}, r, runs, now)
}

func addDetails(s kit.Sheet, r *hostrules.Report, runs []string, now time.Time) []string {
	t, f := s.Theme, r.Facts
	if f == nil {
		return s.Lines
	}
	if r.Entry.Err != nil {
		s.Head("Last known")
	} else {
		s.Head("System")
	}
	s.Add("kernel", f.Kernel)
	s.Add("installed", f.Installed)
	s.Add("up", human.Span(cmp.Or(f.Uptime.Truncate(time.Minute), f.Uptime.Truncate(time.Second))))
	addLoad(&s, f)
	s.Add("marker", string(f.Marker))
	s.Add("carries", cmp.Or(strings.Join(runs, ", "), strings.Join(f.Systems(), ", ")))
	s.Add("read", fmt.Sprintf("%s from %s via the %s", ago(r.Entry.At, now), r.SSH.Address, f.Via))
	if len(f.Units) > 0 {
		s.Head("Units")
	}
	for _, u := range f.Units {
		text := u.Status()
		if u.PID > 0 {
			text += fmt.Sprintf(", pid %d", u.PID)
		}
		if !u.Loaded.IsZero() {
			text += ", loaded " + ago(u.Loaded, now)
		}
		if u.Restarts > 0 {
			text += ", " + human.Count(u.Restarts, "restart")
		}
		if u.File != "" {
			text += "; " + u.File + " changed " + ago(u.Changed, now)
		}
		s.Add(u.Name, text)
	}
	AddBonds(&s, f)
	if len(f.Disks) > 0 {
		s.Head("Disks")
	}
	for _, d := range f.Disks {
		style := t.Text
		if d.Full() >= survey.NearlyFull {
			style = t.Warn
		}
		s.Text(style.Paint(fmt.Sprintf("%3d%% of %-6s %3d%% of inodes  %s", d.Used, human.Size(d.Size), d.Inodes, d.Mount)))
	}

	addBusiest(&s, f)
	addServices(&s, f)
	addContainers(&s, f)
	addNetwork(&s, f)
	addOtherMounts(&s, f)
	return s.Lines
}

// ago formats an age. It changes at most once a minute, to avoid redraws.
func ago(t, now time.Time) string {
	if now.Sub(t) < time.Minute {
		return "just now"
	}
	return cmp.Or(screen.Since(t, now), "?") + " ago"
}

// AddBonds adds a section for each bond, with the state of its links.
func AddBonds(s *kit.Sheet, f *survey.Facts) {
	for _, b := range f.Bonds {
		s.Head(b.Name + "  " + b.Mode)
		for _, l := range b.Legs {
			state, style := "up", s.Theme.Text
			if !l.Up {
				state, style = "down", s.Theme.Warn
			} else if l.Name == b.Active {
				state = "up, active"
			}
			s.Paint(l.Name, state+", "+human.Count(l.Failures, "link failure")+" since boot", style)
		}
	}
}
