package services

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
)

// detail shows one service: its current run, both colours side by side, its proxies and its
// history.
type detail struct {
	s      *Screen
	it     *item
	page   *lists.Text
	side   *kit.TextPane // the history, shown alongside on wide terminals
	prompt kit.Prompt
	w, h   int

	paper paper
	words bool // show the text instead of the stage when only one fits
}

func newDetail(s *Screen, it *item) *detail {
	d := &detail{s: s, it: it, side: kit.NewTextPane()}
	d.page = lists.NewText(&d.prompt, d.fill)
	d.paper.take(it.svc.Proxies)
	d.side.SetWrap(true)
	d.restyle()
	return d
}

// refresh applies a new snapshot. A service that was removed from the fleet keeps its last
// state.
func (d *detail) refresh() {
	for _, it := range d.s.list.All() {
		if it.Key() == d.it.Key() {
			d.it = it
		}
	}
	d.paper.take(d.it.svc.Proxies)
	d.fill()
}

func (d *detail) do(id keymap.ID) tea.Cmd {
	if id == keymap.NextTab || id == keymap.Search && d.room() == 0 {
		d.words = !d.words
		d.resize(d.w, d.h)
	}
	if d.page.Do(d.s.look.Theme, id) {
		d.side.SetWrap(d.page.Wrapped())
		return nil
	}
	if id != keymap.Copy {
		return nil
	}
	text := d.page.Text()
	if d.wide() {
		text += "\n\n" + d.side.Text()
	}
	return d.s.copyMenu([]*item{d.it}, screen.Clip{Key: "t", Title: "this text", Lines: []string{text}, Long: true})
}

// twoPanes is the minimum width for showing the history alongside the page.
const twoPanes = 120

func (d *detail) wide() bool { return d.w >= twoPanes }

// pageWidth returns the page's width, excluding margins.
func (d *detail) pageWidth() int {
	if d.wide() {
		return d.w*11/20 - 2
	}
	return d.w - 2
}

func (d *detail) sideWidth() int { return d.w - d.pageWidth() - 5 }

func (d *detail) restyle() {
	d.page.Restyle(d.s.look.Theme)
	d.side.Restyle(d.s.look.Theme)
	d.prompt.Restyle(d.s.look.Theme)
	d.resize(d.w, d.h)
}

func (d *detail) resize(w, h int) {
	d.w, d.h = w, h
	d.page.Resize(max(1, d.pageWidth()), max(1, d.room()))
	d.side.Resize(max(1, d.sideWidth()), max(1, d.room()))
	d.fill()
}

// bothHigh is the minimum height for showing the text below the stage.
const bothHigh = 32

// wordsHigh is the height that the text needs; on a taller screen the graph gets the rest.
const wordsHigh = 18

// stageHeight returns the stage's height, or 0 if only the text is shown.
func (d *detail) stageHeight() int {
	switch {
	case d.words, d.it.svc.Headless(), d.it.svc.InPlace, d.h-2 < stageLeast, d.w < 60:
		return 0
	case d.h >= bothHigh && !d.s.look.Previews.IsZoomed():
		return max(d.h*11/20, d.h-2-wordsHigh)
	}
	return d.h - 2
}

// room returns the height left for the text.
func (d *detail) room() int { return d.h - 2 - d.stageHeight() }

// releaseRows is the height of the newest releases, with their heading.
const releaseRows = 6

// fill regenerates the contents of both panes.
func (d *detail) fill() {
	if d.w <= 0 {
		return
	}
	t := d.s.look.Theme
	s := kit.Sheet{Theme: t}
	if d.it.going != nil {
		s.Lines = append(runLines(t, d.s.snap.Fleet, d.it.going, d.s.snap.Now, d.pageWidth()), "")
	} else if _, f := d.failure(); f != nil && (d.it.svc.InPlace || d.it.svc.Headless()) { // they have no stage
		s.Lines = append(report.Page{Theme: t, Width: d.pageWidth(), Fleet: d.s.snap.Fleet}.Failure(f, d.room()), "")
	} else if hasStage := d.words || d.stageHeight() > 0; !hasStage {
		answer := d.it.answer(t, &d.s.snap)
		answer.Lately = nil // its history follows
		s.Lines = append(answer.Lines(d.s.look, d.s.snap.Now, d.pageWidth(), 0), "")
	}
	if d.it.svc.InPlace {
		d.inPlace(&s, d.pageWidth())
	} else {
		d.colours(&s, d.pageWidth())
	}
	d.proxies(&s, d.pageWidth())
	past := kit.Sheet{Theme: t}
	if d.wide() {
		past.Lines = d.drawReleases(d.sideWidth(), releaseRows)
		d.timeline(&past, d.sideWidth())
	} else {
		d.timeline(&s, d.pageWidth())
		s.Lines = report.Paragraphs(s.Lines, d.drawReleases(d.pageWidth(), releaseRows))
	}
	d.page.SetLines(d.page.Matching(s.Lines))
	d.side.SetLines(d.page.Matching(past.Lines))
}

func (d *detail) view() string {
	t := d.s.look.Theme
	var b strings.Builder
	b.WriteString(d.headline())
	if h := d.stageHeight(); h > 0 {
		answer := d.answerAboveStage(h)
		for _, line := range append(answer, d.stage(d.w, h-len(answer))...) {
			b.WriteString("\n" + kit.Fit(line, d.w, false, ""))
		}
	}
	page := strings.Split(d.page.View(), "\n")
	switch {
	case d.room() == 0:
	case d.wide():
		rule := t.Border.Paint(t.Glyph.V)
		for i, l := range strings.Split(d.side.View(), "\n") {
			b.WriteString("\n " + page[i] + " " + rule + " " + l + " ")
		}
	default:
		for _, l := range page {
			b.WriteString("\n " + l + " ")
		}
	}
	b.WriteString("\n" + d.prompt.Line(t, d.w, d.foot()))
	if d.h < 3 || d.w < 4 {
		return strings.Join(kit.Lines(b.String(), d.w, d.h), "\n")
	}
	return b.String()
}

// headline summarises the service in one line, starting with the live colour.
func (d *detail) headline() string {
	t, it := d.s.look.Theme, d.it
	live := liveCell(d.s, it)
	left := " " + t.Strong.Paint(it.Service) + "  " + live.Style.Paint(live.Text)
	facts := append([]string{orNone(it.Environment)}, it.svc.Locations()...)
	if age := DescribeLastBackup(*it.svc, d.s.snap.Now); age != "" {
		facts = append(facts, "backup: "+age)
	}
	right := strings.Join(facts, " "+t.Glyph.Bullet+" ")
	return kit.Join(left, t.Dim.Paint(" "+right+" "), d.w, t.Glyph.Ellipsis)
}

// foot shows the current error or the age of the data, and the filter.
func (d *detail) foot() string {
	t, it := d.s.look.Theme, d.it
	left, style, note := " not read yet", t.Dim, ""
	if d.room() > 0 {
		note = d.page.Note()
	}
	switch at := it.read(); {
	case it.Error != "":
		left, style = " "+it.Error, t.Warn
	case !at.IsZero():
		left = " read within " + kit.Age(screen.Within(max(0, d.s.snap.Now.Sub(at))))
	}
	return style.Paint(kit.Join(left, note, d.w, t.Glyph.Ellipsis))
}
