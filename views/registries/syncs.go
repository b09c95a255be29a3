package registries

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/backends/base/selector"
	"ringside/backends/registry"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/syncs"
)

// pair is a row in the sync list.
type pair struct{ syncs.Sync }

func (p *pair) Key() string { return p.Spec.Name }

type pairList = lists.List[*Screen, *pair]

var pairKind lists.Kind[*Screen, *pair]

func init() { // set here to avoid an initialization cycle
	pairKind = lists.Kind[*Screen, *pair]{
		Empty: "A sync keeps the images of two registries equal. None is configured.\n\nAdd registries: and syncs: to ringside.yaml, and then run:\nringside check", Columns: pairColumns, Orders: pairOrders, Counts: countPairs, Foot: pairFoot, Preview: previewSync, ZoomScrolls: true, NameColumn: "sync",
		Old: func(_ *Screen, p *pair) bool {
			return p.Facts != nil && !p.Status.Current() && p.Status.Kind != syncs.Unread
		},
		Language: selector.Language[*pair]{
			Text: func(p *pair) string {
				words := append([]string{p.Spec.Name, p.Spec.From, p.Spec.To, p.Status.Word, p.Spec.Environment}, p.Spec.Repositories...)
				if p.Facts != nil {
					for _, r := range p.Facts.Repositories {
						words = append(words, r.Name)
					}
				}
				return strings.ToLower(strings.Join(words, "\x00"))
			},
			Name: func(p *pair) string { return strings.ToLower(p.Spec.Name) },
			Fields: []selector.Field[*pair]{
				selector.NewField("from", selector.Whole, func(p *pair) string { return p.Spec.From }),
				selector.NewField("to", selector.Whole, func(p *pair) string { return p.Spec.To }),
				{Name: "state", Kind: selector.ID, Values: func(p *pair) []string { return append(strings.Fields(p.Status.Word), p.Status.Word) }},
			},
		},
	}
}

// counted returns a column that counts the tags in one state.
func counted(key, title string, priority int, of func(registry.Counts) int) lists.Column[*Screen, *pair] {
	return lists.Column[*Screen, *pair]{Column: kit.Column{Key: key, Title: title, Min: len(title), Want: len(title), Right: true, Priority: priority},
		Cell: func(s *Screen, p *pair) kit.Cell {
			if p.Facts == nil {
				return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
			}
			n := of(p.Facts.Counts)
			if n > 0 && key != "extra" && key != "equal" {
				return kit.Cell{Text: fmt.Sprint(n), Style: s.look.Theme.Warn}
			}
			return kit.Cell{Text: fmt.Sprint(n)}
		}}
}

var pairColumns = []lists.Column[*Screen, *pair]{
	{Column: kit.Column{Key: "state", Title: "STATE", Min: 10, Want: 14}, Cell: func(s *Screen, p *pair) kit.Cell {
		glyph, style := p.Status.Look(s.look.Theme)
		if p.Status.Kind == syncs.Equal {
			style = ""
		}
		return kit.Cell{Text: glyph + " " + p.Status.Word, Style: style}
	}},
	{Column: kit.Column{Key: "sync", Title: "SYNC", Min: 8, Want: 12, Flex: true}, Cell: func(s *Screen, p *pair) kit.Cell { return kit.Cell{Text: p.Spec.Name} }},
	{Column: kit.Column{Title: "  FROM, TO", Min: 19, Want: 20}, Cell: func(s *Screen, p *pair) kit.Cell {
		if p.Insecure() != "" {
			return kit.Cell{Text: s.look.Theme.Glyph.Warn + " " + s.route(p), Style: s.look.Theme.Warn}
		}
		return kit.Cell{Text: "  " + s.route(p)}
	}},
	counted("missing", "MISSING", 0, func(c registry.Counts) int { return c.Missing }),
	counted("moved", "MOVED", 0, func(c registry.Counts) int { return c.Moved }),
	counted("unknown", "UNKNOWN", 3, func(c registry.Counts) int { return c.Unknown }),
	counted("extra", "EXTRA", 4, func(c registry.Counts) int { return c.Extra }),
	counted("equal", "EQUAL", 5, func(c registry.Counts) int { return c.Equal }),
	{Column: kit.Column{Title: "THROUGHPUT", Min: 10, Want: 30, Priority: 1}, Cell: func(s *Screen, p *pair) kit.Cell {
		return kit.Cell{Text: s.flow(p, s.flowWidth()), Style: s.look.Theme.Busy}
	}},
	{Column: kit.Column{Key: "matched", Title: "MATCHED", Min: 7, Want: 7, Right: true, Priority: 1}, Cell: func(s *Screen, p *pair) kit.Cell {
		if p.Facts == nil || p.Facts.LastMatch.IsZero() {
			return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
		}
		return kit.Cell{Text: "<" + kit.Age(screen.Within(s.snap.Now.Sub(p.Facts.LastMatch)))}
	}},
	{Column: kit.Column{Key: "read", Title: "READ", Min: 5, Want: 5, Right: true}, Cell: func(s *Screen, p *pair) kit.Cell { return readCell(s, p.Entry.At) }},
}

// route formats a sync as "tokyo → shanghai".
func (s *Screen) route(p *pair) string {
	return p.Spec.From + " " + s.look.Theme.Glyph.Arrow + " " + p.Spec.To
}

// flowWidth returns the width of the throughput column, including any sparkline.
func (s *Screen) flowWidth() int {
	if s.w >= 120 {
		return 30
	}
	return 10
}

// flow formats a sync's throughput, with a sparkline if there is room. It returns "" if the
// sync is idle or running in another process.
func (s *Screen) flow(p *pair, w int) string {
	rate, ok := p.Rate()
	if !ok {
		return ""
	}
	text := syncs.Speed(rate)
	if room := w - kit.Width(text) - 1; room >= 4 {
		return s.look.Theme.Sparkline(p.Activity.History, min(room, len(p.Activity.History)), 0) + " " + text
	}
	return text
}

var pairOrders = []lists.Order[*pair]{
	{ID: "state", Letter: "s", Title: "state, problems first", Number: func(p *pair) float64 { return float64(pairRank[p.Status.Kind]) }},
	{ID: "fleet", Letter: "f", Title: "as configured", Number: func(*pair) float64 { return 0 }},
	{ID: "sync", Letter: "n", Title: "name", Text: func(p *pair) string { return p.Spec.Name }},
	{ID: "missing", Letter: "m", Title: "missing tags, most first", Number: byCount(func(c registry.Counts) int { return c.Missing })},
	{ID: "moved", Letter: "v", Title: "moved tags, most first", Number: byCount(func(c registry.Counts) int { return c.Moved })},
	{ID: "matched", Letter: "l", Title: "last full match, oldest first", Number: func(p *pair) float64 {
		if p.Facts == nil || p.Facts.LastMatch.IsZero() {
			return math.NaN()
		}
		return float64(p.Facts.LastMatch.Unix())
	}},
	{ID: "read", Letter: "o", Title: "last comparison, oldest first", Number: func(p *pair) float64 {
		if p.Entry.At.IsZero() {
			return math.NaN()
		}
		return float64(p.Entry.At.Unix())
	}},
}

var pairRank = [...]int{syncs.Unreadable: 0, syncs.Stale: 1, syncs.Behind: 2, syncs.Unsure: 3, syncs.Moving: 4, syncs.Unread: 5, syncs.Equal: 6}

func byCount(of func(registry.Counts) int) func(*pair) float64 {
	return func(p *pair) float64 {
		if p.Facts == nil {
			return math.NaN()
		}
		return -float64(of(p.Facts.Counts))
	}
}

func countPairs(s *Screen, all []*pair) string {
	var n [syncs.Equal + 1]int
	for _, p := range all {
		n[p.Status.Kind]++
	}
	return tallies(s.look.Theme, len(all), []tally{{bad, n[syncs.Unreadable], "unreadable"}, {warn, n[syncs.Behind], "behind"}, {warn, n[syncs.Stale], "stale"},
		{unsure, n[syncs.Unsure] + n[syncs.Unread], "unknown"}, {busy, n[syncs.Moving], "syncing"}, {good, n[syncs.Equal], "equal"}})
}

func pairFoot(s *Screen, p *pair) (string, kit.Style) {
	t := s.look.Theme
	if p.Entry.Err != nil {
		return p.Spec.Name + ": " + oneLine(p.Entry.Err), t.Warn
	}
	if why := p.Insecure(); why != "" {
		return p.Spec.Name + " is not verified: " + why, t.Warn
	}
	return p.Spec.Name + ": " + strings.Join(patterns(p), " "+t.Glyph.Bullet+" "), t.Dim
}

// patterns describes what a sync covers and when it runs.
func patterns(p *pair) (out []string) {
	out = append(out, strings.Join(p.Spec.Repositories, " "))
	if len(p.Spec.Tags) > 0 {
		out = append(out, "tags "+strings.Join(p.Spec.Tags, " "))
	}
	if len(p.Spec.Platforms) > 0 {
		out = append(out, strings.Join(p.Spec.Platforms, " "))
	}
	switch {
	case p.Spec.Every > 0:
		out = append(out, "every "+kit.Age(p.Spec.Every)+" with sync run --watch")
	case p.Spec.Schedule != "":
		out = append(out, "at "+p.Spec.Schedule+" with sync run --watch")
	default:
		out = append(out, "on demand")
	}
	return slices.DeleteFunc(out, func(s string) bool { return s == "" })
}

// oneLine formats an error as a single line.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }
