package builds

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	plans "ringside/actions/builds"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

var kind = lists.Kind[*Screen, *Item]{
	Columns: []lists.Column[*Screen, *Item]{
		{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: func(s *Screen, it *Item) kit.Cell {
			glyph, style := it.sign().Look(s.theme)
			return kit.Cell{Text: glyph, Style: style}
		}},
		{Column: kit.Column{Key: "name", Title: "BUILD", Min: 12, Want: 14}, Cell: func(_ *Screen, it *Item) kit.Cell { return kit.Cell{Text: it.Build} }},
		{Column: kit.Column{Key: "environment", Title: "FOR", Min: 12, Want: 12, Priority: 1}, Cell: func(s *Screen, it *Item) kit.Cell {
			return kit.Cell{Text: it.Spec.Environment, Style: s.theme.Dim}
		}},
		{Column: kit.Column{Key: "state", Title: "STATE", Min: 13, Want: 13}, Cell: func(_ *Screen, it *Item) kit.Cell { return kit.Cell{Text: string(it.State)} }},
		{Column: kit.Column{Key: "age", Title: "AGE", Min: 4, Want: 4, Right: true}, Cell: func(s *Screen, it *Item) kit.Cell {
			if it.State == build.Running {
				return kit.Cell{Text: screen.Since(it.Began, s.snap.Now)}
			}
			return kit.Cell{Text: screen.Minutes(it.Began, s.snap.Now), Style: s.theme.Dim}
		}},
		{Column: kit.Column{Key: "result", Title: "RESULT", Min: 34, Want: 34, Flex: true}, Cell: func(_ *Screen, it *Item) kit.Cell { return kit.Cell{Text: it.Says()} }},
	},
	Counts: func(*Screen, []*Item) string { return "" },
	Orders: []lists.Order[*Item]{{ID: "fleet", Number: func(*Item) float64 { return 0 }}},
}

const noBuilds = "A build makes an image from a Dockerfile or a Packer template. None is configured.\n\nAdd one under builds: in ringside.yaml, and then run:\nringside build NAME"

// rows returns the height of the table, including its heading.
func (s *Screen) rows() int { return 1 + max(1, min(len(s.list.All()), s.h/3)) }

func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	it, ok := s.list.Current()
	if !ok {
		return lists.EmptyPage(s.theme, noBuilds, s.w, s.h)
	}
	p := lists.Page{Theme: s.theme, Width: s.w, Names: 9}
	if !s.previews.IsZoomed() {
		p.Lines = kit.Lines(s.list.ViewBelow(), s.w, s.rows())
	}
	p.Head(it.Build + ": " + cmp.Or(it.Spec.Packer, it.Spec.Dockerfile, it.Spec.Compose))
	if _, e := build.Latest(s.snap.State); e.Err != nil {
		p.Dim("Cannot read its records: " + fleet.Short(e.Err))
	}
	for _, fact := range it.Facts(s.snap.Now) {
		p.Plain(fact[0], fact[1])
	}
	if len(it.Log) == 0 {
		s.describeSetUp(&p, it.Spec)
	}

	room := s.h - len(p.Lines)
	if earlier := it.Records[min(1, len(it.Records)):]; len(earlier) > 0 && room >= 9 {
		p.Head("Earlier builds")
		for _, r := range earlier[:min(len(earlier), room/3-2)] {
			glyph, style := signs[r.State].Look(s.theme)
			p.Line(fmt.Sprintf(" %s %4s ago  %-11s %s", style.Paint(glyph), screen.Minutes(r.Began, s.snap.Now), r.State, Made(r)))
		}
	}
	if room = s.h - len(p.Lines) - 2; room > 0 && len(it.Log) > 0 {
		p.Head("Log")
		for _, line := range it.Log[max(0, len(it.Log)-room):] {
			p.Line("   " + line)
		}
	}
	return strings.Join(kit.Lines(strings.Join(p.Lines, "\n"), s.w, s.h), "\n")
}

// describeSetUp says where a build runs, and what becomes of its image.
func (s *Screen) describeSetUp(p *lists.Page, spec fleet.Build) {
	var services []string
	for _, service := range plans.Services(s.snap.Fleet, spec) {
		services = append(services, service.Name)
	}

	for _, setting := range [][2]string{
		{"engine", spec.Engine},
		{"pushes to", spec.Repository},
		{"service", strings.Join(services, ", ")},
	} {
		if name, value := setting[0], setting[1]; value != "" {
			p.Plain(name, value)
		}
	}
}

// Facts describes the latest build as name-value pairs.
func (it *Item) Facts(now time.Time) (out [][2]string) {
	add := func(name, text string) {
		if text != "" {
			out = append(out, [2]string{name, text})
		}
	}
	state := string(it.State)
	if took := it.Took(now); it.State == build.Running {
		state += " for " + human.Span(took)
	} else if took > 0 {
		state += ", took " + human.Span(took)
	}
	if usual := it.Usual(); usual > 0 {
		state += " (last time " + human.Span(usual) + ")"
	}
	if it.Run != "" {
		state += "; run " + it.Run + " by " + it.By
	}
	add("state", state)
	add("error", it.Error)
	add("revision", it.Revision)
	if it.Base != "" {
		add("base", it.Base+" "+it.BaseDigest[:min(19, len(it.BaseDigest))])
	}
	if add("image", it.Image); it.unpushed() {
		add("sha256", "not pushed; resume the run to push it")
	}
	add("sha256", strings.TrimPrefix(it.Digest, "sha256:"))
	for _, m := range it.Machines {
		if add(m.Builder, m.ID); m.File != "" {
			add(m.Builder, m.File+" ("+human.Size(m.Size)+")")
			add("sha256", m.SHA256)
		}
	}
	return out
}
