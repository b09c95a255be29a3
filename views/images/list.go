package images

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions/planning/impact/stock"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

func listKind(kind string) *lists.Kind[*Screen, *stock.Item] {
	type column = lists.Column[*Screen, *stock.Item]
	engine := func(it *stock.Item) string { return it.Target.Scope }
	return &lists.Kind[*Screen, *stock.Item]{
		Columns: []column{
			{Column: kit.Column{Key: "sign", Min: 1, Want: 1}, Cell: (*Screen).sign},
			{Column: kit.Column{Key: "name", Title: strings.ToUpper(kind), Min: 18, Want: 26, Flex: true}, Cell: func(_ *Screen, it *stock.Item) kit.Cell { return kit.Cell{Text: Label(it)} }},
			{Column: kit.Column{Key: "size", Title: "SIZE", Min: 8, Want: 8, Right: true}, Cell: func(_ *Screen, it *stock.Item) kit.Cell { return kit.Cell{Text: human.Size(it.Size)} }},
			{Column: kit.Column{Key: "engine", Title: "ENGINE", Min: 10, Want: 12}, Cell: func(_ *Screen, it *stock.Item) kit.Cell { return kit.Cell{Text: it.Target.Scope} }},
			{Column: kit.Column{Key: "use", Title: "USED BY", Min: 17, Want: 17}, Cell: func(_ *Screen, it *stock.Item) kit.Cell { return kit.Cell{Text: it.Why} }},
			{Column: kit.Column{Key: "age", Title: "AGE", Min: 4, Want: 4, Right: true}, Cell: func(s *Screen, it *stock.Item) kit.Cell {
				return kit.Cell{Text: screen.Since(it.Created, s.snap.Now), Style: s.look.Theme.Dim}
			}},
		},
		Orders: []lists.Order[*stock.Item]{
			{ID: "size", Letter: "s", Title: "size", Down: true, Number: func(it *stock.Item) float64 { return float64(it.Size) }},
			{ID: "name", Letter: "n", Title: "name", Text: Label},
			{ID: "age", Letter: "a", Title: "oldest first", Number: func(it *stock.Item) float64 { return float64(it.Created.Unix()) }},
			{ID: "engine", Letter: "e", Title: "engine", Text: engine},
		},
		Groupings: []lists.Grouping[*Screen, *stock.Item]{
			{ID: "use", AsLoaded: true, Of: func(it *stock.Item) string { return it.Use.Title() }},
			{ID: "engine", Of: engine},
		},
		Language: selector.Language[*stock.Item]{
			Text: func(it *stock.Item) string {
				return strings.ToLower(it.Target.String() + "\x00" + Label(it) + "\x00" + it.Why)
			},
			Name: func(it *stock.Item) string { return strings.ToLower(Label(it)) },
			Fields: []selector.Field[*stock.Item]{
				selector.NewField("engine", selector.Whole, engine),
				selector.NewField("site", selector.Whole, func(it *stock.Item) string { return it.Target.Site }),
				fleet.EnvironmentField(func(it *stock.Item) string { return it.Target.Environment }),
				{Name: "use", Kind: selector.State, Values: func(it *stock.Item) []string { return append(strings.Fields(string(it.Use)), string(it.Use)) }},
			},
		},
		Old:         func(s *Screen, it *stock.Item) bool { return s.failed[it.Target.Scope] != nil },
		Warnings:    (*Screen).warnings,
		Shown:       (*Screen).recount,
		Counts:      (*Screen).counts,
		GroupCounts: (*Screen).groupCounts,
		PlainText:   true,
	}
}

// Label returns the name under which an item is listed.
func Label(it *stock.Item) string {
	switch {
	case !it.Nameless:
		return it.Short()
	case it.Image == nil:
		return it.Short() + " (anonymous)"
	case len(it.Image.Digests) > 0:
		repository, _, _ := strings.Cut(it.Image.Digests[0], "@")
		return docker.ShortImage(repository) + " (no tag)"
	}
	return it.Short() + " (no tag)"
}

func (s *Screen) sign(it *stock.Item) kit.Cell {
	t := s.look.Theme
	sign, used := map[stock.Use]summary.Sign{stock.Running: summary.Good, stock.Stopped: summary.Off}[it.Use]
	switch {
	case s.held[it.Key()]:
		return kit.Cell{Text: t.Glyph.Paused, Style: t.Dim}
	case !used:
		return kit.Cell{Text: t.Glyph.Bullet, Style: t.Dim}
	}
	glyph, style := sign.Look(t)
	return kit.Cell{Text: glyph, Style: style}
}

func (s *Screen) counts(all []*stock.Item) string {
	if s.read() == 0 {
		return ""
	}
	return strings.Join([]string{human.Count(len(all), s.kind), human.Size(stock.Stored(all)), s.pruned.Amount() + " to free"}, " "+s.look.Theme.Glyph.Bullet+" ")
}

// groupCounts summarises a group. For unused items, the total is the space that removing
// them would free.
func (s *Screen) groupCounts(items []*stock.Item) []string {
	n, sum := human.Count(len(items), s.kind), human.Size(stock.Stored(items))
	if !slices.ContainsFunc(items, func(it *stock.Item) bool { return it.Use != stock.Unused }) {
		sum = stock.Remove(items).Amount()
	}
	return []string{n + ", " + sum, n}
}

func (s *Screen) warnings() (out []string) {
	if names := slices.Sorted(maps.Keys(s.failed)); names != nil {
		out = append(out, "cannot read "+fleet.Fold(names)+": "+fleet.Reason(s.failed[names[0]]))
	}
	for _, f := range s.facts {
		if v, ok := f.(*docker.Volumes); ok && v.Gap != "" {
			out = append(out, v.Engine.Name+" may have more volumes: "+v.Gap)
		}
	}
	return out
}

// freshness describes how much has been read, and how long ago.
func (s *Screen) freshness() string {
	t := s.look.Theme
	if len(s.failed) > 0 {
		return t.Unknown.Paint(fmt.Sprint(len(s.failed), " unknown"))
	}
	if s.read() < len(s.facts) {
		return t.Dim.Paint(fmt.Sprintf("%d of %d read", s.read(), len(s.facts)))
	}
	for _, e := range s.snap.Fleet.Engines {
		entry, _ := s.findReading(e.Name)
		if age, _ := entry.Age(s.snap.Now); age > 2*docker.StockEvery {
			return t.Warn.Paint("read " + kit.Age(age) + " ago")
		}
	}
	return t.Dim.Paint("every " + human.Span(docker.StockEvery))
}
