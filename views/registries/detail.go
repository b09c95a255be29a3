package registries

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/registry"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// detail is the page for one tag: its full digest in each registry, where it runs, and its
// recent runs.
type detail struct {
	s    *Screen
	tag  *tag
	gone bool // no longer in the snapshot
	page *lists.Text
}

func newDetail(s *Screen, t *tag) *detail {
	d := &detail{s: s, tag: t}
	d.page = lists.NewText(&s.prompt, d.fill)
	d.restyle()
	return d
}

func (d *detail) restyle() {
	d.page.Restyle(d.s.look.Theme)
	d.fill()
}

// fill rebuilds the page from the current snapshot.
func (d *detail) fill() {
	i := slices.IndexFunc(d.s.tags.All(), func(t *tag) bool { return t.name == d.tag.name })
	if d.gone = i < 0; !d.gone {
		d.tag = d.s.tags.All()[i]
	}
	if d.s.w <= 0 || d.s.h <= 0 {
		return
	}
	d.page.Resize(d.s.w, max(1, d.s.h-2))
	g := newPage(d.s.look.Theme, d.s.w)
	if d.gone {
		g.Fact(off, "gone", "deleted from all registries and not running; showing the last known state")
	}
	d.s.tagPage(g, d.tag)
	d.page.SetLines(d.page.Matching(g.Lines))
}

// tagPage adds everything known about a tag.
func (s *Screen) tagPage(g *page, t *tag) {
	now := s.snap.Now
	g.Head("Registries")
	for i, name := range s.images.Registries {
		switch c := t.Cells[i]; {
		case !c.Known && len(t.In) > 0 && !s.compared(t, name):
			g.Fact(off, name, "not synced")
		case !c.Known:
			g.Fact(unsure, name, "unknown")
		case c.Digest == "" && s.missing(t, i):
			g.Fact(warn, name, "missing")
		case c.Digest == "":
			g.Fact(off, name, "absent")
		case s.elsewhere(t, i):
			g.Fact(warn, name, c.Digest)
		default:
			g.Fact(good, name, c.Digest)
		}
	}
	g.Head("Syncs")
	for _, in := range t.In {
		text := sentence(in)
		if !in.Since.IsZero() {
			text += ", for " + screen.Since(in.Since, now)
			if in.Older {
				text += " or longer"
			}
		}
		text += "; compared " + screen.Since(in.Repository.Checked, now) + " ago"
		if s.old[in.Sync.Sync] {
			text += ", unreadable now"
		}
		if in.Repository.Target != in.Repository.Name {
			text += "; target repository " + in.Repository.Target
		}
		g.Fact(states[rank(in.State)].sign, in.Sync.Sync, text)
	}
	if len(t.In) == 0 {
		g.Fact(t.sign(), "none", t.nobody())
	}
	g.Head("Running on")
	for _, r := range t.Running {
		s.runFact(g, r)
	}
	if len(t.Running) == 0 {
		g.Dim("none on reachable engines")
	}
	s.done(g, t)
}

// runFact adds a line for a container and the image it runs.
func (s *Screen) runFact(g *page, r registry.Run) {
	look := map[registry.RunState]sign{registry.Runs: good, registry.RunsMoved: warn, registry.RunsGone: bad, registry.RunsOther: unsure}[r.State]
	digest := "runs " + registry.Short(r.Digest)
	if r.Digest == "" {
		digest = "runs an image without a digest"
	}
	says := map[registry.RunState]string{registry.Runs: "same as in " + r.Registry, registry.RunsMoved: r.Registry + " has a different image",
		registry.RunsGone: r.Registry + " no longer has it", registry.RunsOther: "cannot be compared"}[r.State]
	if _, e := docker.Latest(s.snap.State, r.Engine); s.silent[r.Engine] {
		says += "; engine last read " + screen.Since(e.At, s.snap.Now) + " ago"
	}
	glyph, style := look.Look(g.Theme)
	if look == good {
		style = ""
	}
	g.Hang(" "+style.Paint(glyph)+" ", g.Dot(r.Engine+"/"+r.Container, digest, says, r.Environment), style)
}

// done lists the runs in the snapshot that involved the tag.
func (s *Screen) done(g *page, t *tag) {
	const most = 5
	n := 0
	for _, p := range s.snap.Runs {
		i := slices.IndexFunc(p.Steps, func(x actions.StepRecord) bool { return x.Target.Name == t.name })
		if i < 0 || !onTags(p) {
			continue
		}
		if n++; n == 1 {
			g.Head("Recent runs")
		}
		if n > most {
			return
		}
		word := string(p.Status)
		glyph, style := screen.StatusLook(g.Theme, p.Status)
		if p.Unfinished() {
			word, glyph, style = "unfinished", g.Theme.Glyph.Warn, g.Theme.Warn
		}
		g.Hang(" "+style.Paint(glyph)+" ", g.Dot(p.Steps[i].Name, word, "by "+p.Actor.User, screen.Since(p.Created, s.snap.Now)+" ago"), "")
	}
}

func (d *detail) do(id keymap.ID) tea.Cmd {
	if d.page.Do(d.s.look.Theme, id) {
		return nil
	}
	if id == keymap.Copy {
		return d.s.copyMenu(screen.Clip{Title: "this text", Lines: []string{d.page.Text()}, Long: true})
	}
	return nil
}

func (d *detail) view() string {
	t, s := d.s.look.Theme, d.s
	glyph, style := d.tag.sign().Look(t)
	head := " " + style.Paint(glyph+" "+string(d.tag.state)) + "  " + t.Strong.Paint(d.tag.name)
	foot := " " + d.page.Note()
	return kit.Fit(head, s.w, false, t.Glyph.Ellipsis) + "\n" + d.page.View() + "\n" + s.prompt.Line(t, s.w, t.Dim.Paint(kit.Fit(foot, s.w, false, t.Glyph.Ellipsis)))
}
