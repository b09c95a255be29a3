package registries

import (
	"math"
	"path"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/registry"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

type tagList = lists.List[*Screen, *tag]

var tagKind lists.Kind[*Screen, *tag]

func init() { // set here to avoid an initialization cycle
	tagKind = lists.Kind[*Screen, *tag]{
		Empty: "no tags yet: add a sync to list them", Columns: tagColumns(nil), Orders: tagOrders, Counts: countTags, Foot: tagFoot,
		Old:      (*Screen).outdated,
		Language: selector.Language[*tag]{Text: tagText, Name: func(t *tag) string { return strings.ToLower(t.name) }, Fields: tagFields, Special: digestWord},
	}
}

// tagColumns returns the list's columns, including one per registry.
func tagColumns(at []string) []lists.Column[*Screen, *tag] {
	type column = lists.Column[*Screen, *tag]
	out := []column{
		{Column: kit.Column{Key: "state", Title: "STATE", Min: 9, Want: 9}, Cell: func(s *Screen, t *tag) kit.Cell {
			c := signCell(s.look.Theme, t.sign(), string(t.state))
			if s.outdated(t) { // the row is dimmed, but that is invisible without colour
				c.Text = s.look.Theme.Glyph.Stale + " " + string(t.state)
			}
			return c
		}},
		{Column: kit.Column{Key: "tag", Title: "TAG", Min: 16, Want: 26, Flex: true}, Cell: func(s *Screen, t *tag) kit.Cell { return kit.Cell{Text: t.name} }},
	}
	for i, name := range at {
		out = append(out, column{Column: kit.Column{Title: "  " + strings.ToUpper(name), Min: 10, Want: 12, Priority: max(0, i-1)}, // always show the first two
			Cell: func(s *Screen, t *tag) kit.Cell { return digestCell(s, t, i) }})
	}
	return append(out,
		column{Column: kit.Column{Key: "runs", Title: "  USED BY", Min: 17, Want: 18}, Cell: runsCell},
		column{Column: kit.Column{Key: "since", Title: "SINCE", Min: 5, Want: 5, Right: true, Priority: 1}, Cell: func(s *Screen, t *tag) kit.Cell {
			if t.state == registry.Equal && t.older { // never seen in any other state
				return kit.Cell{}
			}
			return kit.Cell{Text: sinceText(t.since, t.older, s.snap.Now), Style: s.look.Theme.Dim}
		}},
		column{Column: kit.Column{Key: "read", Title: "READ", Min: 4, Want: 5, Right: true, Priority: 2}, Cell: func(s *Screen, t *tag) kit.Cell {
			return readCell(s, t.checked())
		}},
		column{Column: kit.Column{Key: "sync", Title: "SYNC", Min: 8, Want: 12, Priority: 4}, Cell: func(s *Screen, t *tag) kit.Cell {
			return kit.Cell{Text: t.syncs(), Style: s.look.Theme.Dim}
		}},
		column{Column: kit.Column{Title: "ON", Min: 12, Want: 36, Priority: 3}, Cell: func(s *Screen, t *tag) kit.Cell {
			return kit.Cell{Text: strings.Join(t.engines(), " "), Style: s.look.Theme.Dim}
		}})
}

var tagOrders = []lists.Order[*tag]{
	{ID: "attention", Letter: "a", Title: "attention: problems first", Number: (*tag).attention},
	{ID: "tag", Letter: "n", Title: "repository and tag, by version", Number: func(*tag) float64 { return 0 }},
	{ID: "state", Letter: "s", Title: "state, worst first", Number: func(t *tag) float64 { return float64(rank(t.state)) }},
	{ID: "runs", Letter: "r", Title: "most used first", Number: func(t *tag) float64 {
		if len(t.Running) == 0 {
			return math.NaN()
		}
		return -float64(len(t.Running))
	}},
	{ID: "since", Letter: "c", Title: "last update, newest first", Number: func(t *tag) float64 {
		if t.since.IsZero() {
			return math.NaN()
		}
		return -float64(t.since.Unix())
	}},
	{ID: "read", Letter: "o", Title: "last comparison, oldest first", Number: func(t *tag) float64 {
		if at := t.checked(); !at.IsZero() {
			return float64(at.Unix())
		}
		return math.NaN()
	}},
	{ID: "sync", Letter: "y", Title: "sync", Text: func(t *tag) string { return t.syncs() }},
}

var tagFields = []selector.Field[*tag]{
	{Name: "repo", Values: func(t *tag) []string { return []string{t.Repository, path.Base(t.Repository)} }},
	selector.NewField("tag", selector.Whole, func(t *tag) string { return t.Tag }),
	{Name: "state", Kind: selector.State, Values: func(t *tag) []string {
		if behind(t.state) {
			return []string{string(t.state), "behind"}
		}
		return []string{string(t.state)}
	}},
	{Name: "sync", Many: true, Values: func(t *tag) (values []string) {
		for _, in := range t.In {
			values = append(values, in.Sync.Sync)
		}
		return values
	}},
	{Name: "runs", Kind: selector.State, Many: true, Values: func(t *tag) (values []string) {
		for _, r := range t.Running {
			values = append(values, string(r.State), r.Environment)
		}
		return values
	}},
	{Name: "on", Many: true, Values: func(t *tag) (values []string) {
		for _, r := range t.Running {
			values = append(values, r.Engine, r.Container, r.Engine+"/"+r.Container)
		}
		return values
	}},
	{Name: "digest", Kind: selector.ID, Many: true, Values: (*tag).spellDigests},
}

func countTags(s *Screen, all []*tag) string {
	n := map[registry.State]int{}
	lost, old := 0, 0
	for _, t := range all {
		n[t.state]++
		if t.runs.gone > 0 {
			lost++
		} else if t.runs.moved > 0 {
			old++
		}
	}
	return tallies(s.look.Theme, len(all), []tally{{bad, lost, "deleted but running"}, {warn, old, "outdated"},
		{warn, n[registry.Gone], "missing"}, {warn, n[registry.Moved], "moved"}, {unsure, n[registry.Unknown], "unknown"}, {off, n[registry.Extra], "extra"}, {good, n[registry.Equal], "equal"}})
}

// tagFoot spells out what the row's signs mean.
func tagFoot(s *Screen, t *tag) (string, kit.Style) {
	theme := s.look.Theme
	style := theme.Dim
	if look := t.sign(); look == warn || look == bad || look == unsure || t.runs.gone+t.runs.moved > 0 {
		style = theme.Warn
	}
	var parts []string
	if len(t.In) == 0 {
		parts = append(parts, t.nobody())
	}
	for _, in := range t.In {
		text := in.Sync.Sync + ": " + sentence(in)
		if s.old[in.Sync.Sync] {
			text += ", as of " + screen.Since(in.Repository.Checked, s.snap.Now) + " ago"
		}
		parts = append(parts, text)
	}
	var names []string
	for _, r := range t.Running {
		if r.State != registry.Runs { // mismatches first
			names = append(names, r.Engine+"/"+r.Container+" "+runWords[r.State])
		}
	}
	for _, r := range t.Running {
		if r.State == registry.Runs {
			names = append(names, r.Engine+"/"+r.Container)
		}
	}
	if len(names) > 0 {
		parts = append(parts, "running on "+human.Few(names, 3))
	}
	return t.name + ": " + strings.Join(parts, " "+theme.Glyph.Bullet+" "), style
}

// runWords describe how a running image compares with the one in the registry.
var runWords = map[registry.RunState]string{registry.Runs: "(same)", registry.RunsMoved: "(different image)", registry.RunsGone: "(deleted)", registry.RunsOther: "(unknown)"}

// sentence describes a tag's state in one sync.
func sentence(in registry.In) string {
	switch in.State {
	case registry.Equal:
		return "same on both sides"
	case registry.Gone:
		return in.Sync.To.Registry + " does not have it"
	case registry.Moved:
		return in.Sync.To.Registry + " has a different image than " + in.Sync.From.Registry
	case registry.Extra:
		return "only " + in.Sync.To.Registry + " has it"
	}
	return "unknown: " + in.Why
}

// readCell shows the age of the data, rounded up to a coarse step.
func readCell(s *Screen, at time.Time) kit.Cell {
	if at.IsZero() {
		return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
	}
	return kit.Cell{Text: "<" + kit.Age(screen.Within(s.snap.Now.Sub(at))), Style: s.look.Theme.Dim}
}
