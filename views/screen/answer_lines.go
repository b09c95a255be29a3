package screen

import (
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/summary"
)

// The parts of an answer, in the order in which they get rows.
const (
	rankPoint = iota
	rankEvidence
	rankVitals
	rankFact
	rankAdvice
	rankChange
	rankPast
	rankSpace
)

type rankedLine struct {
	rank int
	text string
}

// answerPage collects the lines of an answer.
type answerPage struct {
	width int
	fleet *fleet.Fleet
	lines []rankedLine
}

// hang adds text after head, and wraps it with a hanging indent.
func (p *answerPage) hang(rank int, head, text string, style kit.Style) {
	for _, line := range wrapWhole(text, max(16, p.width-kit.Width(head))) {
		p.lines = append(p.lines, rankedLine{rank, head + style.Paint(line)})
		head = strings.Repeat(" ", kit.Width(head))
	}
}

// wrapWhole breaks anywhere if a word is longer than a line, since kit.Wrap would cut a long run of dashes.
func wrapWhole(text string, width int) []string {
	if slices.ContainsFunc(strings.Fields(text), func(word string) bool { return kit.Width(word) > width }) {
		return strings.Split(ansi.Hardwrap(text, width, false), "\n")
	}
	return kit.Wrap(text, width)
}

func (p *answerPage) startParagraph(entries int) {
	if entries > 0 && p.lines != nil {
		p.lines = append(p.lines, rankedLine{rank: rankSpace})
	}
}

func (p *answerPage) addPoint(t *kit.Theme, point Point, hint string) {
	glyph, style := point.Sign.Look(t)
	head := style.Paint(glyph) + " "
	if point.Sign != summary.Bad && point.Sign != summary.Warn {
		style = t.Text
	}

	first := answerPage{width: p.width - kit.Width(hint)}
	first.hang(rankPoint, head, p.fleet.NameParts(sanitize.Line(point.Text)), style)
	if hint != "" {
		first.lines[0].text = kit.Join(first.lines[0].text, hint, p.width, t.Glyph.Ellipsis)
	}
	p.lines = append(p.lines, first.lines...)

	rank := rankEvidence
	for _, why := range withoutEmpty(point.Why) {
		p.hang(rank, "  ", p.fleet.NameParts(sanitize.Line(why)), t.Text)
		rank = rankAdvice
	}
}

// Hint returns the key and the words of a next step, or "" where there are no keys.
func (n NextStep) Hint(look Look, w int) string {
	if n.Msg == nil || look.Keys == nil {
		return ""
	}
	t := look.Theme
	return "  " + t.Key.Paint(look.Keys.Key(keymap.FollowAdvice)) + " " + kit.Middle(sanitize.Line(n.Does), w/2, t.Glyph.Ellipsis)
}

// Lines draws an answer. It leaves out the least useful lines beyond rows, unless that is 0.
func (a Answer) Lines(look Look, now time.Time, w, rows int) []string {
	const labelWidth = 12
	t, page := look.Theme, answerPage{width: w, fleet: a.Fleet}

	next := a.findNext()
	for i, point := range a.Points {
		hint := ""
		if i == next {
			hint = NextStep{a.Fleet.NameParts(point.Next.Does), point.Next.Msg}.Hint(look, w)
		}
		page.addPoint(t, point, hint)
	}

	page.startParagraph(len(a.Vitals))
	for _, line := range a.Vitals {
		page.hang(rankVitals, "", line, "")
	}

	for _, g := range a.Past {
		title := t.Dim.Paint(kit.Fit(g.Metric.Title, labelWidth, false, ""))
		page.lines = append(page.lines, rankedLine{rankPast, title + DrawPast(t, g, w-labelWidth)})
	}

	page.startParagraph(len(a.Facts) + len(a.Lately))
	for _, f := range a.Facts {
		text := sanitize.Line(f.Text)
		if f.Label != RealName {
			text = a.Fleet.NameParts(text)
		}
		page.hang(rankFact, t.Dim.Paint(kit.Fit(f.Label, labelWidth, false, "")), text, "")
	}
	label := "Lately"
	for _, c := range a.Lately {
		page.hang(rankChange, t.Dim.Paint(kit.Join(label, Minutes(c.At, now)+" ", labelWidth, "")), a.Fleet.NameParts(sanitize.Line(c.Text)), "")
		label = ""
	}
	return page.within(t, rows)
}

func (p *answerPage) within(t *kit.Theme, rows int) (lines []string) {
	isTooLong := func() bool { return rows > 0 && len(p.lines) > rows }
	for rank := rankSpace; rank > rankPoint; rank-- {
		for i := len(p.lines) - 1; i >= 0 && isTooLong(); i-- {
			if p.lines[i].rank == rank {
				p.lines = slices.Delete(p.lines, i, i+1)
			}
		}
	}

	for _, line := range p.lines {
		lines = append(lines, line.text)
	}
	if isTooLong() {
		lines = append(lines[:rows-1], t.Dim.Paint(t.Glyph.Ellipsis+" "+human.Count(len(lines)-rows+1, "more line")))
	}
	return lines
}

// Indent gives lines the margin of a page.
func Indent(lines []string) []string {
	for i := range lines {
		lines[i] = " " + lines[i]
	}
	return lines
}
