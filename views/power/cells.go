package power

import (
	"strings"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
)

// hostWidth is the minimum width of the host column.
const hostWidth = 10

// columns lists all columns in order; the width determines which are shown. Healthy values
// are unstyled, so problems stand out and moving the cursor sends few bytes.
var columns = []lists.Column[*Screen, *item]{
	{Column: kit.Column{Key: "power", Title: "POWER", Min: 16, Want: 18}, Cell: powerCell},
	{Column: kit.Column{Key: "host", Title: "HOST", Min: hostWidth, Want: 20, Flex: true}, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: it.Spec.Name}
	}},
	{Column: kit.Column{Key: "site", Title: "SITE", Min: 8, Want: 9, Priority: 2}, Fills: func(it *item) bool { return it.Spec.Site != "" },
		Cell: func(s *Screen, it *item) kit.Cell { return kit.Cell{Text: it.Spec.Site} }},
	{Column: kit.Column{Key: "rack", Title: "RACK", Min: 5, Want: 6, Priority: 3}, Fills: func(it *item) bool { return it.Spec.Rack != "" },
		Cell: func(s *Screen, it *item) kit.Cell { return kit.Cell{Text: it.Spec.Rack} }},
	{Column: kit.Column{Key: "health", Title: "HEALTH", Min: 8, Want: 8, Priority: 1}, Cell: healthCell},
	{Column: kit.Column{Key: "change", Title: "POWER EVENT", Min: 20, Want: 24, Priority: 1}, Cell: changeCell},
	{Column: kit.Column{Key: "read", Title: "READ", Min: 4, Want: 5, Priority: 2, Right: true}, Cell: readCell},
	{Column: kit.Column{Key: "tags", Title: "TAGS", Min: 8, Want: 16, Priority: 5}, Fills: func(it *item) bool { return len(it.Spec.Tags) > 0 }, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: strings.Join(it.Spec.Tags, " "), Style: s.look.Theme.Dim}
	}},
	{Column: kit.Column{Key: "driver", Title: "DRIVER", Min: 9, Want: 9, Priority: 4}, Cell: driverCell},
	{Column: kit.Column{Key: "faults", Title: "FAULTS", Min: 16, Want: 32, Priority: 6}, Cell: func(s *Screen, it *item) kit.Cell {
		if it.Facts == nil {
			return s.unknown()
		}
		return kit.Cell{Text: strings.Join(it.Facts.Faults, ", "), Style: s.look.Theme.Warn}
	}},
	{Column: kit.Column{Title: "BMC", Min: 24, Want: 32, Priority: 7}, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: it.bmcAddress()}
	}},
}

// none is shown where a value does not apply or is not reported. Values that could not be
// read get the unknown glyph.
const none = "-"

func (s *Screen) unknown() kit.Cell {
	return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
}

func powerCell(s *Screen, it *item) kit.Cell {
	sign := it.Status.Kind.Look(s.look.Theme)
	if it.asking {
		sign = hosts.Turning.Look(s.look.Theme)
	}
	return kit.Cell{Text: sign.Glyph + " " + it.powerNow(s.look.Theme.Glyph.Arrow, s.snap.Now), Style: sign.Style}
}

func healthCell(s *Screen, it *item) kit.Cell {
	word := healthWord(it)
	switch health := it.overall().Health; {
	case health != it.Status.Health:
		return kit.Cell{Text: string(health), Style: healthStyle(s.look.Theme, health)}
	case word == "unknown", !it.Status.Readable():
		return s.unknown()
	case word == "none":
		return kit.Cell{Text: none}
	case it.Status.Health == "":
		return kit.Cell{Text: word}
	}
	return kit.Cell{Text: word, Style: healthStyle(s.look.Theme, it.Status.Health)}
}

func healthStyle(t *kit.Theme, h bmcstate.Health) kit.Style {
	switch h {
	case bmcstate.Critical:
		return t.Bad
	case bmcstate.Warning:
		return t.Warn
	}
	return t.Good
}

// changeCell shows the last change, as in "off 12m tanaka", or the last known state of an
// unreadable host.
func changeCell(s *Screen, it *item) kit.Cell {
	switch {
	case it.Facts != nil && !it.Status.Readable():
		return kit.Cell{Text: "was " + known(it.Facts.Power), Style: s.look.Theme.Dim}
	case it.DescribeStart(s.snap.Now) != "" && !it.last.failed:
		return kit.Cell{Text: it.DescribeStart(s.snap.Now)}
	case !it.changed:
		return kit.Cell{Text: none}
	}
	text, style := it.last.to+" "+screen.Since(it.last.at, s.snap.Now)+" "+whose(it.last), kit.Style("")
	switch {
	case it.last.failed:
		text, style = it.last.to+" failed "+screen.Since(it.last.at, s.snap.Now)+" "+whose(it.last), s.look.Theme.Bad
	case it.unasked():
		style = s.look.Theme.Warn
	}
	return kit.Cell{Text: text, Style: style}
}

// leastAge is the smallest age shown. A healthy BMC rests for up to 15 s between two polls, and then
// takes a moment to answer. A smaller value would flicker.
const leastAge = 30 * time.Second

// readCell shows the age of the data. Fresh ages are rounded up to coarse steps, so that an
// idle screen does not redraw.
func readCell(s *Screen, it *item) kit.Cell {
	entry, fresh := it.Entry, it.Status.Readable()
	if it.Spec.BMC == nil {
		entry, fresh = it.report.Entry, it.report.Entry.Err == nil
	}
	age, ok := entry.Age(s.snap.Now)
	switch {
	case !ok:
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	case fresh:
		return kit.Cell{Text: "<" + kit.Age(screen.Within(max(age, leastAge)))}
	}
	return kit.Cell{Text: kit.Age(age), Style: s.look.Theme.Warn}
}

func driverCell(s *Screen, it *item) kit.Cell {
	switch {
	case it.Spec.BMC == nil:
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	case it.Facts == nil:
		return s.unknown()
	case it.Facts.Insecure != "":
		return kit.Cell{Text: s.look.Theme.Glyph.Warn + " " + it.Facts.Driver, Style: s.look.Theme.Warn} // the footer gives the reason
	}
	return kit.Cell{Text: it.Facts.Driver}
}
