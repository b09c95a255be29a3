package services

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen/lists"
	"ringside/views/screen/releases"
	"ringside/views/screen/summary"
)

// kind describes the list of services.
var kind = lists.Kind[*Screen, *item]{
	Hold: func(s *Screen, it *item) string { return s.snap.HoldOn(it.svc.Target()) }, NameColumn: "service",
	Empty:   "A service is an application that Ringside deploys, backs up and rolls back. None is configured.\n\nIn the directory of its Compose file, run:\nringside init --host USER@SERVER --domain NAME",
	Columns: columns, Orders: orders, Language: language, Counts: counts, Preview: preview, Foot: foot, ShowOrder: true,
	Old: func(*Screen, *item) bool { return false },
}

var orders = []lists.Order[*item]{
	{ID: "attention", Letter: "a", Title: "problems first", Number: func(it *item) float64 { return float64(attention(it)) }},
	{ID: "fleet", Letter: "f", Title: "as configured", Number: func(it *item) float64 { return float64(it.place) }},
	{ID: "service", Letter: "n", Title: "name", Text: func(it *item) string { return strings.ToLower(it.Service) }},
	{ID: "live", Letter: "l", Title: "live version", Text: func(it *item) string { return it.Version }},
	{ID: "health", Letter: "h", Title: "health", Text: func(it *item) string { return it.Health }},
	{ID: "sessions", Letter: "s", Title: "sessions, most first", Number: func(it *item) float64 { return down(it.Sessions) }},
	{ID: "requests", Letter: "r", Title: "request rate, highest first", Number: func(it *item) float64 { return down(it.Requests) }},
	{ID: "errors", Letter: "e", Title: "error rate, highest first", Number: func(it *item) float64 { return down(it.Errors) }},
	{ID: "deployed", Letter: "d", Title: "deployed, newest first", Number: func(it *item) float64 {
		if it.Deployed == nil {
			return math.NaN()
		}
		return -float64(it.Deployed.Unix())
	}},
	{ID: "held", Letter: "u", Title: "kept until, soonest first", Number: func(it *item) float64 {
		if it.HeldUntil == nil {
			return math.NaN()
		}
		return float64(it.HeldUntil.Unix())
	}},
}

// down returns a sort key that puts the largest value first.
func down[T int | float64](n *T) float64 {
	if n == nil {
		return math.NaN()
	}
	return -float64(*n)
}

// language defines the list's filter fields.
var language = selector.Language[*item]{
	Text: func(it *item) string { return it.text },
	Name: func(it *item) string { return strings.ToLower(it.Service) },
	Fields: []selector.Field[*item]{
		selector.NewField("service", selector.Whole, func(it *item) string { return it.Service }),
		selector.NewField("live", selector.State, func(it *item) string { return it.Live }),
		{Name: "version", Many: true, Values: func(it *item) []string { return []string{it.Version, it.OtherVersion} }},
		selector.NewField("health", selector.State, func(it *item) string { return it.Health }),
		selector.NewField("other", selector.State, func(it *item) string { return it.OtherState }),
		fleet.EnvironmentField(func(it *item) string { return it.Environment }),
		{Name: "engine", Many: true, Values: func(it *item) []string { return it.Engines }},
		{Name: "proxy", Many: true, Values: func(it *item) []string { return it.Proxies }},
		{Name: "by", Values: func(it *item) []string { return selector.Person(it.By) }},
	},
}

// counts summarises the services by state.
func counts(s *Screen, all []*item) string {
	t := s.look.Theme
	var silent, well, warned, undecided, unread, ill, kept, busy, left, half int
	for _, it := range all {
		switch {
		case it.unread():
			unread++
		case it.Live == "" && it.Seen != "" && it.state != summary.Bad:
			silent++
		case it.Seen == "":
			undecided++
		case it.isIll():
			ill++
		case it.state == summary.Warn:
			warned++
		case it.Health != "unknown":
			well++
		}
		if it.Live != "" && !it.Settled {
			half++
		}
		if it.OtherState == "held" {
			kept++
		}
		if it.underWay() {
			busy++
		} else if it.going != nil {
			left++
		}
	}
	var out []string
	add := func(n int, glyph string, style kit.Style, word string) {
		if n > 0 {
			out = append(out, style.Paint(glyph)+fmt.Sprintf(" %d %s", n, word))
		}
	}
	add(undecided, t.Glyph.Bad, t.Bad, "unclear")
	add(silent, t.Glyph.Unknown, t.Unknown, "with a silent proxy")
	add(ill, t.Glyph.Bad, t.Bad, "unhealthy")
	add(warned, t.Glyph.Warn, t.Warn, "with a warning")
	add(half, t.Glyph.Warn, t.Warn, "with unsaved config")
	add(left, t.Glyph.Warn, t.Warn, "unfinished")
	add(busy, t.Glyph.Busy, t.Busy, "changing")
	add(unread, t.Glyph.Unknown, t.Unknown, "not read yet")
	add(well, t.Glyph.Good, t.Good, "healthy")
	add(kept, t.Glyph.Off, t.Off, "can be rolled back")
	return strings.Join(out, " "+t.Glyph.Bullet+" ")
}

// foot returns details that do not fit in the selected service's row: its error, its current
// run, or where it runs.
func foot(s *Screen, it *item) (text string, style kit.Style) {
	t := s.look.Theme
	switch {
	case it.state == summary.Bad && it.going == nil:
		text, style = it.worst.Text, t.Bad
	case it.Error != "":
		text, style = it.Error, t.Warn
	case it.going != nil:
		text, style = releases.InShort(it.going, s.snap.Now)+", by "+it.going.Actor.User, t.Busy
	case it.Unsaved != "":
		text, style = it.Unsaved, t.Warn
	case !it.Settled:
		text, style = "a proxy restart would switch colours; K saves the live colour", t.Warn
	default:
		style = t.Text
		facts := []string{kit.Cut(it.Digest, len("sha256:")+12, ""), "on " + strings.Join(it.svc.Locations(), " ")}
		if len(it.Proxies) > 0 {
			facts = append(facts, "behind "+strings.Join(it.Proxies, " "))
		}
		facts = slices.DeleteFunc(append(facts, it.Environment), func(fact string) bool { return fact == "" })
		text = strings.Join(facts, " "+t.Glyph.Bullet+" ")
	}
	return it.Service + ": " + s.snap.Fleet.NameParts(text), style
}
