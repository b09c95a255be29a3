package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/services/deploy"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/selector"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// release is one row in the list of a service's releases.
type release struct {
	deploy.Listed
	place int // from the newest
}

func (r *release) Key() string { return r.Run + "/" + r.Name() }

func (r *release) sign() summary.Sign {
	switch {
	case r.Ending == deploy.EndingLive:
		return summary.Good
	case r.HasFailed():
		return summary.Bad
	}
	return summary.Off
}

// commitBesideName is empty for a release that is named after its commit.
func (r *release) commitBesideName() string {
	if short := fmt.Sprintf("%.7s", r.Commit); !strings.HasPrefix(r.Name(), short) {
		return short
	}
	return ""
}

func (it *item) listReleases(runs []actions.RunRecord) (rows []*release) {
	for i, listed := range deploy.ListReleases(*it.svc, runs) {
		rows = append(rows, &release{Listed: listed, place: i})
	}
	return rows
}

// releaseList shows the releases of one service.
type releaseList struct {
	*lists.List[*releaseList, *release]
	s  *Screen
	it *item
}

func releaseColumn(c kit.Column, text func(*release) string) lists.Column[*releaseList, *release] {
	return lists.Column[*releaseList, *release]{
		Column: c,
		Cell:   func(_ *releaseList, r *release) kit.Cell { return kit.Cell{Text: text(r)} },
		Fills:  func(r *release) bool { return text(r) != "" },
	}
}

var releaseKind = lists.Kind[*releaseList, *release]{
	Empty: "No release is known. Those of the next deploys will be listed here.",
	Columns: []lists.Column[*releaseList, *release]{
		{Column: kit.Column{Key: "outcome", Title: "OUTCOME", Min: 10, Want: 15}, Cell: func(l *releaseList, r *release) kit.Cell {
			glyph, style := r.sign().Look(l.s.look.Theme)
			return kit.Cell{Text: glyph + " " + r.Ending, Style: style}
		}},
		releaseColumn(kit.Column{Key: "name", Title: "RELEASE", Min: 8, Want: 28}, (*release).Name),
		releaseColumn(kit.Column{Key: "commit", Title: "COMMIT", Min: 7, Want: 7}, (*release).commitBesideName),
		releaseColumn(kit.Column{Key: "subject", Title: "SUBJECT", Min: 16, Want: 72, Flex: true}, func(r *release) string { return r.Subject }),
		releaseColumn(kit.Column{Key: "by", Title: "BY", Min: 6, Want: 16}, func(r *release) string { return r.By }),
		{Column: kit.Column{Key: "age", Title: "AGE", Min: 4, Want: 4, Right: true}, Cell: func(l *releaseList, r *release) kit.Cell {
			return kit.Cell{Text: screen.Minutes(r.At, l.s.snap.Now)}
		}},
	},
	Orders: []lists.Order[*release]{{ID: "age", Letter: "a", Title: "newest first", Number: func(r *release) float64 { return float64(r.place) }}},
	Language: selector.Language[*release]{
		Name: func(r *release) string { return strings.ToLower(r.Name()) },
		Text: func(r *release) string {
			return strings.ToLower(strings.Join([]string{r.Label(), r.Commit, r.By, r.Ending, r.Version}, "\x00"))
		},
	},
	Counts: func(l *releaseList, all []*release) string {
		return l.s.look.Theme.Strong.Paint(l.it.Service) + "  " + human.Count(len(all), "release")
	},
	Preview: (*releaseList).preview,
}

// openReleases lists the releases of the current service.
func (s *Screen) openReleases() tea.Cmd {
	it := s.current()
	if it == nil {
		return screen.Error(nothing)
	}

	l := &releaseList{s: s, it: it}
	l.List = lists.New(l, &releaseKind)
	l.restyle()
	l.Resize(s.w, s.h)
	l.refresh()
	s.releases = l
	return nil
}

func (l *releaseList) restyle() {
	l.Restyle(l.s.look.Theme, l.s.look.GlyphCursor)
	l.SharePreviews(l.s.look.Previews)
}

func (l *releaseList) refresh() {
	if it, ok := l.s.list.Find(l.it.Key()); ok {
		l.it = it
	}
	l.Load(l.it.listReleases(l.s.snap.Runs))
}

func (l *releaseList) do(id keymap.ID) tea.Cmd {
	r, ok := l.Current()
	switch {
	case id == keymap.Sort:
		return l.AskOrder()
	case id == keymap.Mark, id == keymap.MarkTo, id == keymap.MarkAll: // a deploy takes one release
	case ok && id == keymap.DeployAgain:
		return l.deployAgain(r, actions.Args{})
	case ok && id == keymap.DeploySwap:
		return l.deployAgain(r, actions.Args{"swap": "true"})
	case ok && id == keymap.Copy:
		return screen.Send(screen.Copy{What: r.Name(), Text: cmp.Or(r.Commit, r.Name())})
	case ok && id == keymap.Open:
		if !slices.ContainsFunc(l.s.snap.Runs, func(run actions.RunRecord) bool { return run.ID == r.Run }) {
			return screen.Notice("its run is not among the recent runs here")
		}
		return screen.Send(screen.Go{Screen: "runs", Subject: r.Run, Open: "detail"})
	default:
		l.Do(id)
	}
	return nil
}

func (l *releaseList) deployAgain(r *release, args actions.Args) tea.Cmd {
	if r.Again == "" {
		return screen.Error("cannot deploy " + r.Name() + " again: " + r.WhyOnce)
	}

	args["image"] = r.Again
	return screen.Send(screen.Act{Action: "service.deploy", Targets: l.s.Selection(), Args: args})
}

func (l *releaseList) preview(r *release, w, h int) lists.Preview {
	a := screen.Answer{Fleet: l.s.snap.Fleet}
	a.Say(r.sign(), r.Ending+": "+r.Label(), l.s.snap.Fleet.NameParts(sanitize.Line(r.Why)))
	if !r.At.IsZero() {
		a.AddFact("Deployed", strings.TrimSuffix(r.At.Local().Format("2006-01-02 15:04")+", by "+r.By, ", by "))
	}
	a.AddFact("Commit", r.Commit)
	a.AddFact("Image", r.Image)
	a.AddFact("Digest", r.Digest)
	a.AddFact("Run", r.Run)
	a.AddFact("Again", r.WhyOnce)
	return lists.Preview{Title: r.Name(), Lines: a.Lines(l.s.look, l.s.snap.Now, w, h)}
}

// drawReleases returns a heading and the newest releases in at most so many rows.
func (d *detail) drawReleases(w, rows int) (lines []string) {
	t, all := d.s.look.Theme, d.it.listReleases(d.s.snap.Runs)
	shown := all[:max(0, min(len(all), rows-1))]
	if len(shown) == 0 {
		return nil
	}

	endingWidth := 0
	for _, r := range shown {
		endingWidth = max(endingWidth, kit.Width(r.Ending))
	}
	note := ""
	if keys := d.s.look.Keys; keys != nil {
		note = t.Keys(w, keys.Key(keymap.ShowReleases), "lists "+human.Count(len(all), "release"))
	}

	lines = []string{kit.Join(t.Strong.Paint("Releases"), note, w, "")}
	for _, r := range shown {
		glyph, style := r.sign().Look(t)
		left := style.Paint(glyph) + " " + kit.Fit(r.Ending, endingWidth+2, false, "") + r.Label()
		lines = append(lines, kit.Join(left, t.Dim.Paint(" "+r.By+" "+kit.Fit(screen.Minutes(r.At, d.s.snap.Now), 4, true, "")), w, t.Glyph.Ellipsis))
	}
	return lines
}
