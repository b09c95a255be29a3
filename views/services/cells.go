package services

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/releases"
	"ringside/views/screen/summary"
)

// columns lists all columns in order. The width determines which are shown.
var columns = []lists.Column[*Screen, *item]{
	{Column: kit.Column{Key: "service", Title: "SERVICE", Min: 8, Want: 14}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.Service} }},
	{Column: kit.Column{Key: "live", Title: "LIVE", Min: 14, Want: len("* green ") + nameWidth}, Cell: liveCell},
	{Column: kit.Column{Key: "health", Title: "HEALTH", Min: 9, Want: 9}, Cell: healthCell},
	{Column: kit.Column{Title: "IDLE", Min: 25, Want: 42, Flex: true}, Cell: otherCell},
	{Column: kit.Column{Key: "sessions", Title: "OPEN", Min: 4, Want: 5, Right: true, Priority: 3}, Cell: func(s *Screen, it *item) kit.Cell {
		if len(it.svc.Traffic) == 0 {
			return kit.Cell{Text: none}
		}
		if it.Sessions == nil {
			return s.unknown()
		}
		return kit.Cell{Text: fmt.Sprint(*it.Sessions)}
	}},
	{Column: kit.Column{Key: "requests", Title: "REQ/S", Min: 6, Want: 6, Right: true, Priority: 1}, Cell: func(s *Screen, it *item) kit.Cell { return s.rate(it, it.Requests, s.look.Theme.Text) }},
	{Column: kit.Column{Key: "errors", Title: "ERR/S", Min: 6, Want: 6, Right: true, Priority: 2}, Cell: func(s *Screen, it *item) kit.Cell { return s.rate(it, it.Errors, s.look.Theme.Bad) }},
	{Column: kit.Column{Title: "BY", Min: 6, Want: 9, Priority: 4}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: orNone(it.By)} }},
	{Column: kit.Column{Key: "deployed", Title: "AGE", Min: 4, Want: 4, Right: true, Priority: 3}, Cell: func(s *Screen, it *item) kit.Cell {
		if it.Deployed == nil {
			return kit.Cell{Text: none}
		}
		return kit.Cell{Text: screen.Since(*it.Deployed, s.snap.Now)}
	}},
	{Column: kit.Column{Key: "held", Title: "KEPT", Min: 4, Want: 4, Right: true, Priority: 5}, Cell: func(s *Screen, it *item) kit.Cell {
		if it.HeldUntil == nil {
			return kit.Cell{Text: none}
		}
		return kit.Cell{Text: kit.Age(it.HeldUntil.Sub(s.snap.Now))}
	}},
	{Column: kit.Column{Title: "READ", Min: 4, Want: 5, Right: true, Priority: 6}, Cell: readCell},
	{Column: kit.Column{Title: "ENVIRONMENT", Min: 12, Want: 12, Priority: 7}, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: orNone(it.Environment), Style: s.look.Theme.Dim}
	}},
	{Column: kit.Column{Title: "ENGINES", Min: 40, Want: 40, Priority: 8}, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: strings.Join(it.svc.Locations(), " "), Style: s.look.Theme.Dim}
	}},
}

// none marks a value that does not apply. Unread values get the unknown glyph instead.
const none = "-"

func orNone(s string) string {
	if s == "" {
		return none
	}
	return s
}

func (s *Screen) unknown() kit.Cell {
	return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Unknown}
}

// rate formats a per-second rate, using style if it is above zero.
func (s *Screen) rate(it *item, n *float64, style kit.Style) kit.Cell {
	switch {
	case len(it.svc.Traffic) == 0:
		return kit.Cell{Text: none}
	case n == nil:
		return s.unknown()
	case *n > 0:
		return kit.Cell{Text: perSecond(*n), Style: style}
	}
	return kit.Cell{Text: "0"}
}

// perSecond formats n in at most four columns, keeping at least two significant digits.
func perSecond(n float64) string {
	switch {
	case n > 0 && n < 9.95:
		return fmt.Sprintf("%.1f", n)
	case n >= 10_000:
		return fmt.Sprintf("%.0fk", n/1000)
	}
	return fmt.Sprintf("%.0f", n)
}

// nameWidth fits the tag that Ringside gives a build. Longer names of releases differ at their end.
const nameWidth = 15

func liveCell(s *Screen, it *item) kit.Cell {
	t := s.look.Theme
	release := " " + kit.Middle(it.Release.Name(), nameWidth, t.Glyph.Ellipsis)
	switch {
	case it.Live == "" && it.unread():
		return kit.Cell{Text: t.Glyph.Unknown + " not read yet", Style: t.Unknown}
	case it.Seen != "" && it.state == summary.Bad:
		return kit.Cell{Text: t.Glyph.Bad + " " + it.Seen + release, Style: t.Bad}
	case it.Live == "" && it.Seen != "": // a proxy is silent
		return kit.Cell{Text: t.Glyph.Unknown + " " + it.Seen + release, Style: t.Unknown}
	case it.Live == "":
		return kit.Cell{Text: t.Glyph.Bad + " unclear", Style: t.Bad}
	case !it.Settled, it.state == summary.Warn:
		return kit.Cell{Text: t.Glyph.Warn + " " + it.Live + release, Style: t.Warn}
	}
	return kit.Cell{Text: t.Good.Paint(t.Glyph.Good) + " " + ink(t, fleet.Colour(it.Live)).Paint(it.Live) + release}
}

// unread reports whether a proxy has not been read yet and none has failed.
func (it *item) unread() bool {
	found := false
	for _, p := range it.svc.Proxies {
		if p.Err != nil {
			return false
		}
		found = found || p.At.IsZero()
	}
	return found
}

func healthCell(s *Screen, it *item) kit.Cell {
	if it.Health == "" || it.Health == "unknown" {
		return s.unknown()
	}
	health := DescribeHealth(it.Health, it.state)
	return kit.Cell{Text: health, Style: healthStyle(s.look.Theme, health)}
}

func healthStyle(t *kit.Theme, health string) kit.Style {
	switch health {
	case "unhealthy", "stopped", "missing", summary.Bad.String():
		return t.Bad
	case summary.Warn.String():
		return t.Warn
	case "starting":
		return t.Busy
	case "unknown":
		return t.Unknown
	}
	return ""
}

// otherCell shows the idle colour, or the service's current run.
func otherCell(s *Screen, it *item) kit.Cell {
	t := s.look.Theme
	if it.going != nil && (it.underWay() || it.OtherState != "canary") {
		sign, style := t.Glyph.Busy, t.Busy
		if !it.underWay() {
			sign, style = t.Glyph.Warn, t.Warn
		}
		return kit.Cell{Text: sign + " " + s.snap.Fleet.NameParts(releases.InShort(it.going, s.snap.Now)), Style: style}
	}
	if it.Other == "" {
		return s.unknown()
	}
	if it.svc.InPlace {
		return kit.Cell{Text: "none: in place", Style: t.Dim}
	}
	text, style := otherText(it, s.snap.Now), kit.Style("")
	sign := t.Glyph.Off
	switch it.OtherState {
	case "empty":
		style = t.Dim
	case "unknown":
		sign, style = t.Glyph.Unknown, t.Unknown
	case "not ready", "gate failed", "canary failed", "watch failed", "rolled back", "canary":
		sign, style = t.Glyph.Warn, t.Warn
	}
	return kit.Cell{Text: sign + " " + text, Style: style}
}

// otherText describes the idle colour: "green 1.9.2 kept 22m".
func otherText(it *item, now time.Time) string {
	words := []string{it.Other}
	if v := it.OtherRelease.Name(); v != "" {
		words = append(words, v)
	}
	state := it.OtherStatus()
	switch {
	case state == "not ready" && it.OtherHealth != "healthy" && it.OtherHealth != "running": // otherwise the cause is a proxy that reports it as down
		state = it.OtherHealth
	case it.neverStarted:
		state = didNotStart
	case state == "held" && it.HeldUntil != nil:
		state = "kept " + kit.Age(it.HeldUntil.Sub(now))
	}
	text := strings.Join(append(words, state), " ")
	switch g := it.gate; {
	case it.OtherState != "ready" || g.Status == "":
	case g.Status == actions.Succeeded && g.Previews > 0: // abbreviated to fit the column
		text += fmt.Sprintf(" %d/%d", g.Previews, g.Previews)
	case g.String() != "":
		text += ", " + g.String()
	}
	return text
}

func readCell(s *Screen, it *item) kit.Cell {
	at := it.read()
	if at.IsZero() {
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	}
	age := max(0, s.snap.Now.Sub(at))
	for _, p := range it.svc.Proxies {
		if p.Err != nil {
			return kit.Cell{Text: kit.Age(age), Style: s.look.Theme.Warn}
		}
	}
	return kit.Cell{Text: "<" + kit.Age(screen.Within(age))}
}
