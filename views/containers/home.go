package containers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// atHome is the home screen pane: the engines with their containers.
var atHome = screen.HomePane{Pane: enginesPane, Read: readEngines, Small: &screen.HomePane{Pane: enginesPane, Read: readUnplacedEngines}}

var enginesPane = summary.Pane{Heading: true, Why: true, Half: true, Good: 6,
	Columns: []kit.Column{
		{Min: 1, Want: 1}, {Title: "ENGINE", Min: 12, Want: 22, Flex: true}, {Title: "SITE", Min: 8, Want: 10, Priority: 3},
		{Title: "UP", Min: 5, Want: 9, Right: true}, {Title: "PROBLEMS", Min: 12, Want: 13, Priority: 1}, {Title: "CONTAINERS", Min: 24, Want: 60, Priority: 5}, {Title: "VERSION", Min: 8, Want: 9, Priority: 2},
		{Title: "SIZE", Min: 11, Want: 11, Priority: 4}, {Title: "AGE", Min: 4, Want: 4, Right: true, Priority: 1}}}

func readEngines(s screen.Snapshot) summary.Content {
	rows, n := engines(s)
	c := summary.Content{Rows: rows, Census: engineCensus(s, n)}
	c.None = len(s.Fleet.Engines) == 0

	up := fmt.Sprintf("%d of %d up", n.up, n.all)
	short := fmt.Sprintf("%d/%d", n.up, n.all)
	if n.unknown > 0 {
		up += fmt.Sprintf(", %d unknown", n.unknown)
	}
	if n.all > 0 {
		c.Notes = summary.Says(up, short)
	}
	if n.unhealthy > 0 {
		c.Notes = summary.Says(fmt.Sprintf("%s, %d unhealthy", up, n.unhealthy), up, short)
	}
	return c
}

// readUnplacedEngines has no pane if the rows of the hosts count all containers.
func readUnplacedEngines(s screen.Snapshot) summary.Content {
	c := readEngines(s)
	c.None = !slices.ContainsFunc(s.Fleet.Engines, func(e fleet.Engine) bool { return e.Host == "" })
	return c
}

// engineCensus counts the watched engines and containers, and reports the age of their
// data.
func engineCensus(s screen.Snapshot, n census) summary.Census {
	c := summary.Census{Source: "engine", All: len(s.Fleet.Engines)}
	if c.All > 0 {
		c.Counted = fmt.Sprintf("%s on %s", human.Count(n.all, "container"), human.Count(c.All, "engine"))
	}
	for _, e := range s.Fleet.Engines {
		_, entry := docker.Latest(s.State, e.Name)
		c.Add(entry, s.Now)
	}
	return c
}

// strip counts containers by status. It is drawn as one glyph per container, worst first,
// so that only healthy ones are cut off on the right.
type strip [summary.Unknown + 1]int

var stripOrder = []summary.Sign{summary.Bad, summary.Warn, summary.Busy, summary.Unknown, summary.Off, summary.Good}

// text renders the strip in at most w columns.
func (s strip) text(t *kit.Theme, w int) string {
	var b strings.Builder
	for _, sign := range stripOrder {
		glyph, style := sign.Look(t)
		n := min(s[sign], w)
		b.WriteString(style.Paint(strings.Repeat(glyph, n)))
		w -= n
	}
	return b.String()
}

// census counts the containers of one engine, or of all.
type census struct {
	up, all, unhealthy int
	unknown            int // number of containers on unreachable engines
	strip              strip
}

func (t *census) add(c *docker.Container, p trouble) {
	t.all++
	if c.State == docker.Running {
		t.up++
	}
	if c.State == docker.Running && c.Health == docker.Unhealthy {
		t.unhealthy++
	}
	t.strip[signFor(c, p)]++
}

// engines returns a row per engine, in fleet order: name, site, containers up, problems,
// container strip, version, size and data age.
func engines(s screen.Snapshot) ([]summary.Row, census) {
	var total census
	troubled := troubles(&s)
	standings := deployed.StandingsOf(s.Services...)
	out := make([]summary.Row, 0, len(s.Fleet.Engines))
	for _, e := range s.Fleet.Engines {
		target := e.Target()
		r := summary.Row{Key: target.Key(), Target: target}
		facts, entry := docker.Latest(s.State, e.Name)
		var n census
		mine := troubled[e.Name]
		version, size, up := "", "", ""
		if facts != nil {
			for _, c := range facts.Containers {
				if !standings.IsKept(c) {
					n.add(c, mine[c.ID])
				}
			}
			up = fmt.Sprintf("%d/%d", n.up, n.all)
			if entry.IsStale(s.Now) {
				n = census{all: n.all, unknown: n.all, strip: strip{summary.Unknown: n.all}}
				up = fmt.Sprintf("?/%d", n.all)
			}
			total.up, total.all, total.unhealthy, total.unknown = total.up+n.up, total.all+n.all, total.unhealthy+n.unhealthy, total.unknown+n.unknown
			r.Drawn = summary.Drawn{At: 4, Text: n.strip.text}
			version, _, _ = strings.Cut(facts.Version, "+") // without the suffix of a distribution
			if facts.CPUs > 0 {
				size = fmt.Sprintf("%d cpu %s", facts.CPUs, human.ShortSize(facts.Memory, 1))
			}
		}
		trouble, age := "", ""
		switch {
		case !entry.Heard:
			r.Sign, trouble = summary.Unknown, "connecting"
		case entry.Err != nil:
			r.Sign, trouble, r.Dim = summary.Bad, "no answer", true
			r.Why = strings.Join(strings.Fields(entry.Err.Error()), " ")
			age = screen.Since(latest(entry), s.Now)
		case entry.IsStale(s.Now):
			r.Sign, trouble, r.Dim = summary.Warn, "silent", true
			age = screen.Since(entry.At, s.Now)
		case len(mine) > 0:
			r.Sign, trouble = summary.Warn, human.Count(len(mine), "problem")
			for _, p := range mine {
				if p.sign == summary.Bad {
					r.Sign = summary.Bad
				}
			}
		}
		if facts != nil && facts.Insecure != "" && r.Why == "" {
			r.Why = "not verified: " + facts.Insecure
		}
		r.Cells = []string{e.Name, e.Site, up, trouble, "", version, size, age}
		out = append(out, r)
	}
	return out, total
}

// latest returns when an engine was last read or, if it never was, when it first failed.
func latest(e watch.Entry) time.Time {
	if e.At.IsZero() {
		return e.Since
	}
	return e.At
}
