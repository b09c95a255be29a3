package images

import (
	"cmp"
	"fmt"
	"strings"

	"ringside/actions/planning/impact/stock"
	"ringside/actions/planning/impact/trace"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// detailHeight returns the number of lines below the list, including the rule.
func (s *Screen) detailHeight() int {
	if s.h < 14 {
		return 0
	}
	return 5
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.traced != "":
		return " " + strings.ReplaceAll(s.text.View(), "\n", "\n ")
	case s.look.Previews.IsZoomed():
		return strings.Join(kit.Lines(strings.Join(s.detail(), "\n"), s.w, s.h), "\n")
	case s.detailHeight() == 0:
		return s.list.View()
	}
	return s.list.View() + "\n" + strings.Join(kit.Lines(strings.Join(s.detail(), "\n"), s.w, s.detailHeight()), "\n")
}

func (s *Screen) key(id keymap.ID, usual string) string {
	if s.look.Keys == nil {
		return usual
	}
	return s.look.Keys.Key(id)
}

// detail describes the selected item, and how much space each key's action would free.
func (s *Screen) detail() []string {
	t := s.look.Theme
	p := lists.Page{Theme: t, Width: s.w}
	say := func(name, text string) { p.Line(t.Dim.Paint(fmt.Sprintf(" %-10s", name)) + text) }
	title, offer := "", ""
	if it, ok := s.list.Current(); ok {
		title = " " + kit.Middle(it.Target.Name, max(0, s.w-6), t.Glyph.Ellipsis) + " "
		var users []string
		for _, c := range it.Users {
			users = append(users, fmt.Sprintf("%s (%s)", c.Name, c.State))
		}
		say("needed by", cmp.Or(strings.Join(users, ", "), it.Why, "nothing"))
		for _, fact := range s.about(it) {
			say(fact[0], fact[1])
		}
		if r := stock.Remove([]*stock.Item{it}); !it.Bound && len(r.Items) > 0 {
			offer = s.key(keymap.Remove, "X") + " removes it and frees " + r.Amount() + ". "
		}
	}
	if n := len(s.pruned.Items); n > 0 {
		noun := map[string]string{fleet.KindImage: "image", fleet.KindVolume: "anonymous volume"}[s.kind]
		offer += s.key(keymap.Prune, "ctrl+x") + " frees " + s.pruned.Amount() + " in " + human.Count(n, noun) + "."
	}
	p.Line(" " + offer)
	line := func(n int) string { return t.Border.Paint(strings.Repeat(t.Glyph.H, max(0, n))) }
	return append([]string{line(2) + t.Strong.Paint(title) + line(s.w-2-kit.Width(title))}, p.Lines...)
}

// about returns two facts about an item.
func (s *Screen) about(it *stock.Item) [2][2]string {
	if v := it.Volume; v != nil {
		return [2][2]string{{"project", cmp.Or(v.Labels["com.docker.compose.project"], "none")}, {"driver", v.Driver}}
	}
	copies := "no known registry"
	if d := it.Image.Digests; len(d) > 0 {
		repository, digest, _ := strings.Cut(d[0], "@")
		copies = fmt.Sprintf("%s@%.19s", repository, digest)
	}
	return [2][2]string{{"built on", cmp.Or(docker.ShortImage(s.world.Base(it.Image)), "no known image")}, {"origin", copies}}
}

var headings = map[string]string{"base": "Built on", fleet.KindBuild: "Builds", "machine": "Machine images", fleet.KindRegistry: "In registries", fleet.KindImage: "On engines", fleet.KindContainer: "Containers"}

// fillTrace redraws the open trace: the verdict, the containers, then the image's origin.
func (s *Screen) fillTrace() {
	if s.traced == "" {
		return
	}
	th := s.look.Theme
	w := world(&s.snap)
	w.Remote = append(w.Remote, s.remote.images...)
	t, sheet := w.Trace(s.traced), kit.Sheet{Theme: th}
	say := func(style kit.Style, text string) {
		for _, line := range kit.Wrap(text, s.w-2) {
			sheet.Text(style.Paint(line))
		}
	}
	name, style := s.traced, th.Text
	if len(t.Roots) > 0 {
		name = trace.Name(t.Roots[0])
	}
	sheet.Head("Trace of " + name)
	if s.base.Name != "" {
		say(th.Text, strings.TrimSuffix(s.base.Name+": "+s.base.Why, ": "))
		style = th.Warn
	}
	if t.Found() {
		say(style, t.Summary())
	} else if t.Gap() == "" {
		sheet.Text("No engine has this image.")
	}
	for _, gap := range []string{t.Gap(), s.remote.gap} {
		if gap != "" {
			say(th.Unknown, gap)
		}
	}
	if s.rebuild = rebuildable(s.snap.Fleet)(t); s.rebuild != nil {
		var names []string
		for _, service := range s.rebuild {
			names = append(names, service.Name)
		}
		say(th.Text, s.key(keymap.RebuildTraced, "D")+" rebuilds, deploys and swaps "+strings.Join(names, ", ")+".")
	}
	rows := t.Rows()
	wide := min(40, max(20, s.w*3/10))
	for _, kind := range []string{fleet.KindContainer, fleet.KindBuild, "machine", "base", fleet.KindImage, fleet.KindRegistry} {
		headed := false
		for _, r := range rows {
			if r.Kind != kind {
				continue
			}
			if !headed {
				sheet.Head(headings[kind])
			}
			headed = true
			indent := wide + 20
			notes := append(kit.Wrap(r.Note, max(20, s.w-2-indent)), "")
			line := kit.Fit(kit.Middle(docker.ShortImage(r.Name), wide, th.Glyph.Ellipsis), wide, false, "") + "  " + kit.Fit(r.Where, 16, false, th.Glyph.Ellipsis) + "  " + notes[0]
			if s.w >= 120 && r.Kind == fleet.KindContainer {
				line = kit.Fit(line, wide+48, false, th.Glyph.Ellipsis) + th.Dim.Paint(r.Host+"  "+docker.ShortImage(r.Image))
			}
			sheet.Text(strings.TrimRight(line, " "))
			for _, more := range notes[1:] {
				if more != "" {
					sheet.Text(strings.Repeat(" ", indent) + more)
				}
			}
		}
	}
	for _, e := range t.Copies {
		if e.Root && e.Size > 0 && stock.Stored([]*stock.Item{{Image: e.Image}}) > 0 {
			sheet.Head("Layers, lowest first")
			for _, l := range e.Layers {
				sheet.Text(fmt.Sprintf("%-19.19s  %9s", l.Diff, human.Size(l.Size)))
			}
			break
		}
	}
	s.text.SetLines(sheet.Lines)
}
