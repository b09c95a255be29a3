package registries

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/store/series"
	"ringside/backends/base/human"
	"ringside/backends/registry"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/syncs"
)

// panelLines renders the details of the selected sync: lag, throughput, and as many
// transfers or differing tags as fit.
func (s *Screen) panelLines(p *pair, w, h int) []string {
	g := newPage(s.look.Theme, w)
	s.lagFacts(g, p)
	s.moveFacts(g, p)
	if len(p.Progress.Runs) > 0 || p.Flowing {
		if s.transferLines(g, p); len(g.Lines) > h {
			more := len(g.Lines) - h + 1
			g.Lines = g.Lines[:h-1]
			g.Dim("and " + human.Count(more, "more line"))
		}
		return g.Lines
	}
	for _, past := range s.snap.PastOf(p.Target, series.TagsBehind) {
		const labelWidth = 18
		g.Plain("tags behind", screen.DrawPast(s.look.Theme, past, w-labelWidth))
	}
	if why := p.Insecure(); why != "" {
		g.Fact(warn, "not verified", why)
	}
	g.Plain("scope", g.Dot(patterns(p)...))
	s.behindLines(g, p, h)
	return g.Lines
}

func (s *Screen) lagFacts(g *page, p *pair) {
	now := s.snap.Now
	if err := p.Entry.Err; err != nil {
		g.Fact(bad, "error", "for "+screen.Since(p.Entry.Since, now)+": "+oneLine(err))
	}
	f := p.Facts
	if f == nil {
		g.Fact(unsure, "lag", "not compared yet")
		return
	}
	n := f.Counts
	look := good
	switch {
	case n.Behind() > 0 || f.Unmatched != nil:
		look = warn
	case n.Unknown > 0 || f.Swept.IsZero():
		look = unsure
	}
	var parts []string
	for _, x := range []struct {
		n    int
		word string
	}{{n.Missing, "missing"}, {n.Moved, "moved"}, {n.Unknown, "unknown"}, {n.Extra, "extra"}, {n.Equal, "equal"}} {
		if x.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", x.n, x.word))
		}
	}
	if parts == nil {
		parts = []string{"no tags match"}
	}
	g.Fact(look, "lag", strings.Join(parts, ", "))
	if f.Swept.IsZero() {
		g.Plain("compared", "first comparison running")
	} else {
		g.Plain("compared", g.Dot("<"+kit.Age(screen.Within(now.Sub(p.Entry.At)))+" ago", nextLook(f, now), human.Count(f.Requests, "request")))
	}
	switch {
	case f.LastMatch.IsZero():
		g.Fact(unsure, "last match", "none since this console started")
	case n.Behind()+n.Unknown == 0:
		g.Fact(good, "last match", "now")
	default:
		g.Fact(off, "last match", f.LastMatch.Local().Format("15:04")+", "+screen.Since(f.LastMatch, now)+" ago")
	}
}

// nextLook describes when the next full comparison is due. The time is coarse so that an
// idle screen does not redraw.
func nextLook(f *registry.Facts, now time.Time) string {
	in := f.Next.Sub(now)
	if f.Next.IsZero() || in <= 0 {
		return ""
	}
	return "next within " + kit.Age(screen.Within(in))
}

// moveFacts adds the throughput and the active runs.
func (s *Screen) moveFacts(g *page, p *pair) {
	if a := p.Activity; a != nil {
		look, text := off, "idle"
		if p.Flowing {
			look, text = busy, syncs.Speed(a.Rate)
		}
		if room := min(len(a.History), g.Width-60); room >= 4 {
			text = s.look.Theme.Busy.Paint(s.look.Theme.Sparkline(a.History, room, 0)) + " " + text
		}
		g.Fact(look, "throughput", g.Dot(text, human.Size(a.Sent)+" sent since startup"))
	}
	for _, r := range p.Progress.Runs {
		g.Fact(busy, "run", g.Dot(r.Title, s.whose(r)))
	}
}

// howFar formats progress as "1 of 3 tags, 43.1 of 81.2 MB, 6s left".
func (s *Screen) howFar(p syncs.Progress) string {
	text := fmt.Sprintf("%d of %s", p.Ended, human.Count(p.Tags, "tag"))
	if p.Total > 0 {
		text += fmt.Sprintf(", %s of %s", human.Size(p.Done), human.Size(p.Total))
	}
	if p.LeftKnown {
		text += ", " + kit.Age(p.Left) + " left"
		if p.Waiting > 0 {
			text += fmt.Sprintf(", %d waiting", p.Waiting)
		}
	}
	return text
}

// whose describes who started the run and how long it has been running.
func (s *Screen) whose(r *actions.RunRecord) string {
	return "by " + r.Actor.User + ", for " + screen.Since(r.Created, s.snap.Now)
}

// behindLines lists the tags that differ, worst first.
func (s *Screen) behindLines(g *page, p *pair, h int) {
	list := s.odds[p.Spec.Name]
	if len(list) == 0 {
		return
	}
	g.Head("Differences")
	for i, t := range list {
		if left := len(list) - i; len(g.Lines) >= h-1 && left > 1 {
			g.Dim(fmt.Sprintf("and %d more: press enter", left))
			return
		}
		glyph, style := states[rank(t.in.State)].sign.Look(g.Theme)
		name := kit.Fit(t.name, max(10, min(36, g.Width-48)), false, g.Theme.Glyph.Ellipsis)
		line := " " + style.Paint(glyph+" "+kit.Fit(string(t.in.State), 8, false, "")) + " " + name + g.Theme.Dim.Paint(fmt.Sprintf("%6s", describeWait(t, s.snap.Now)))
		if n := t.engines(); len(n) > 0 {
			line += "  running on " + human.Few(n, 3)
		} else if t.in.Why != "" {
			line += "  " + t.in.Why
		}
		g.Line(line)
	}
}
