// Package logline reads one line of a log: its time, its level, the text of a JSON line, and its pattern.
package logline

import (
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// Clock has what the lines of one file may leave out.
type Clock struct {
	Zone    *time.Location
	Written time.Time // the file's last change, which gives the year

	// OnlyLeading ignores a time within a line, unless that is JSON. If a log's times lead, that one is part of a message.
	OnlyLeading bool
}

// Stamp is the time of a line.
type Stamp struct {
	At     time.Time
	Repeat time.Time // the second reading in the hour that autumn repeats, and otherwise At
	Length int       // of a stamp that leads its line, or 0
}

const (
	priority  = `(?:<\d{1,3}>(?:1 )?)?` // as syslog sends it
	month     = `(?P<mon>Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)`
	timeOfDay = `(?P<H>\d\d):(?P<M>\d\d):(?P<S>\d\d)(?:[.,](?P<f>\d+))?`
	isoTime   = `(?P<y>\d{4})[-/](?P<m>\d\d)[-/](?P<d>\d\d)[T ]` + timeOfDay + `(?: ?(?P<z>Z\b|UTC|GMT|[+-]\d\d(?::?\d\d)?\b))?`
)

var leadingLayouts = []*lazyregexp.Regexp{
	lazyregexp.New(`^` + priority + `\[?` + isoTime + `\]?`),                                // 2027-01-07T23:00:00.123+01:00, 2027/01/07 23:00:00
	lazyregexp.New(`^` + priority + month + ` +(?P<d>\d\d?) ` + timeOfDay),                  // Jan  7 23:00:00
	lazyregexp.New(`^(?P<unix>\d{10})\.(?P<f>\d+)`),                                         // 1799362800.123456
	lazyregexp.New(`^\[\w{3} ` + month + ` +(?P<d>\d\d?) ` + timeOfDay + ` (?P<y>\d{4})\]`), // [Thu Jan 07 23:00:00.123456 2027]
}

var innerLayouts = []*lazyregexp.Regexp{
	lazyregexp.New(`(?P<d>\d\d)/` + month + `/(?P<y>\d{4}):` + timeOfDay + `(?: (?P<z>[+-]\d{4}))?`),    // [07/Jan/2027:23:00:00 +0000]
	lazyregexp.New(`(?P<d>\d\d)/` + month + `/(?P<y>\d{4})(?P<z>/)(?P<H>\d\d)/(?P<M>\d\d)/(?P<S>\d\d)`), // Swift's proxy, in UTC
	lazyregexp.New(isoTime),
	lazyregexp.New(`"(?:ts|time|timestamp)": ?(?P<unix>\d{10})\.?(?P<f>\d*)`), // seconds, or a fraction of them
	lazyregexp.New(`(?P<d>\d\d) ` + month + ` (?P<y>\d{4}) ` + timeOfDay),     // 07 Jan 2027 23:00:00.123
}

// stampWithin is how far into a line its time may be.
const stampWithin = 1024

// Find returns a line's time. An indented line has none, since it continues the one before.
func (c Clock) Find(line string) (_ Stamp, isFound bool) {
	if line == "" || line[0] == ' ' || line[0] == '\t' {
		return Stamp{}, false
	}
	line = line[:min(len(line), stampWithin)]

	for _, layout := range leadingLayouts {
		if at := layout.FindStringSubmatchIndex(line); at != nil {
			stamp := c.build(layout, line, at)
			stamp.Length = at[1]
			return stamp, true
		}
	}
	if c.OnlyLeading && line[0] != '{' {
		return Stamp{}, false
	}

	var first Stamp
	for _, layout := range innerLayouts {
		if at := layout.FindStringSubmatchIndex(line); at != nil {
			first, isFound = c.build(layout, line, at), true
			line = line[:at[0]] // only an earlier time replaces it
		}
	}
	return first, isFound
}

func (c Clock) build(layout *lazyregexp.Regexp, line string, at []int) Stamp {
	part := func(name string) string {
		if i := layout.SubexpIndex(name); i > 0 && at[2*i] >= 0 {
			return line[at[2*i]:at[2*i+1]]
		}
		return ""
	}
	nanoseconds := number((part("f") + "000000000")[:9])
	if unix := part("unix"); unix != "" {
		t := time.Unix(int64(number(unix)), int64(nanoseconds))
		return Stamp{At: t, Repeat: t}
	}

	month := number(part("m"))
	if name := part("mon"); name != "" {
		month = strings.Index("JanFebMarAprMayJunJulAugSepOctNovDec", name)/3 + 1
	}
	wallIn := func(year int) time.Time {
		return time.Date(year, time.Month(month), number(part("d")), number(part("H")), number(part("M")), number(part("S")), nanoseconds, time.UTC)
	}

	wall := wallIn(number(part("y")))
	if part("y") == "" {
		latest := c.Written.UTC().AddDate(0, 0, 2) // in any zone
		if wall = wallIn(latest.Year()); wall.After(latest) {
			wall = wallIn(latest.Year() - 1)
		}
	}
	if zone := part("z"); zone != "" {
		t := wall.Add(-ParseOffset(zone))
		return Stamp{At: t, Repeat: t}
	}
	return readWallClock(wall, c.Zone)
}

// ParseOffset reads +01, +0100 or +01:00. Anything else means UTC.
func ParseOffset(text string) time.Duration {
	if len(text) < 3 || (text[0] != '+' && text[0] != '-') {
		return 0
	}
	offset := time.Duration(number(text[1:3]))*time.Hour + time.Duration(number(strings.TrimPrefix(text[3:], ":")))*time.Minute
	if text[0] == '-' {
		return -offset
	}
	return offset
}

// readWallClock returns when a zone's clocks showed a time, which is given as if it were UTC.
func readWallClock(wall time.Time, zone *time.Location) Stamp {
	offsetAt := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	before, after := offsetAt(wall.AddDate(0, 0, -1)), offsetAt(wall.AddDate(0, 0, 1))
	first, second := wall.Add(-before), wall.Add(-after)

	switch {
	case offsetAt(second) != after:
		second = first
	case offsetAt(first) != before:
		first = second
	}
	return Stamp{At: first, Repeat: second}
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a missing part is 0
	return n
}
