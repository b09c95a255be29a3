package history

import (
	"cmp"
	"strings"

	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

type row struct {
	timeline.Entry
	names string // of its targets
}

func (r *row) Key() string { return r.ID }

var kind = lists.Kind[*Screen, *row]{
	Empty: "reading the timeline",
	Columns: []lists.Column[*Screen, *row]{
		{Column: kit.Column{Key: "time", Title: "TIME", Min: 12, Want: 12}, Cell: func(s *Screen, r *row) kit.Cell {
			return kit.Cell{Text: timeline.Clock(r.At, s.now), Style: s.theme.Dim}
		}},
		{Column: kit.Column{Key: "kind", Title: "KIND", Min: 8, Want: 8}, Cell: kindCell},
		{Column: kit.Column{Key: "target", Title: "TARGET", Min: 14, Want: 26}, Cell: func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: r.names} }},
		{Column: kit.Column{Key: "what", Title: "WHAT", Min: 34, Want: 50, Flex: true}, Cell: func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: r.Says()} }},
		{Column: kit.Column{Key: "who", Title: "WHO", Min: 8, Want: 12, Priority: 1}, Cell: func(_ *Screen, r *row) kit.Cell { return kit.Cell{Text: r.By} }},
	},
	Orders: []lists.Order[*row]{
		{ID: "time", Letter: "n", Title: "newest", Down: true, Number: func(r *row) float64 { return float64(r.At.UnixMicro()) }},
		{ID: "target", Letter: "t", Title: "target", Text: func(r *row) string { return r.names }},
	},
	Language: selector.Language[*row]{
		Text: func(r *row) string {
			return strings.ToLower(strings.Join(append(timeline.SubjectsOf(r.Targets), r.Label(), r.names, r.Says(), r.By), "\x00"))
		},
		Name: func(r *row) string { return strings.ToLower(r.names) },
		Fields: []selector.Field[*row]{
			{Name: "kind", Kind: selector.State, Values: func(r *row) []string { return []string{string(r.Kind), r.Label()} }},
			{Name: "user", Values: func(r *row) []string { return selector.Person(r.By) }},
		},
	},
	Foot: func(s *Screen, r *row) (string, kit.Style) {
		text := strings.TrimPrefix(r.names+": "+r.Says(), ": ")
		if r.By != "" {
			text += ", by " + r.By
		}
		return text, s.theme.Dim
	},
	FootLines: 3,
	Warnings:  func(s *Screen) []string { return s.warnings },
	Counts:    describeQuestion,
	PlainText: true,
}

func kindCell(s *Screen, r *row) kit.Cell {
	styles := map[string]kit.Style{"critical": s.theme.Bad, "warning": s.theme.Warn, "cleared": s.theme.Good, "gap": s.theme.Unknown}
	return kit.Cell{Text: r.Label(), Style: styles[r.Label()]}
}

func describeQuestion(s *Screen, rows []*row) string {
	q := s.question
	when := "last " + human.Span(q.period())
	if !q.around.IsZero() {
		when = "around " + timeline.Clock(q.around, s.now)
	}

	what := cmp.Or(human.Few(strings.Split(q.subjects, "\n"), 2), "the fleet")
	return strings.Join([]string{"History of " + what, when, human.Count(len(rows), "event")}, " "+s.theme.Glyph.Bullet+" ")
}
