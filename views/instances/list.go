package instances

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/instancerules"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// Sign returns the machine's sign.
func (m *Machine) Sign(now time.Time) summary.Sign {
	switch {
	case m.Entry.Err != nil, m.State == cloud.Unknown && m.Entry.Facts != nil:
		return summary.Unknown
	case m.State == cloud.Failed:
		return summary.Bad
	case m.Requested != "":
		return summary.Busy
	case m.Trouble() != "", m.Unowned(), instancerules.Overdue(m.Instance, now):
		return summary.Warn
	case m.State == cloud.Running:
		return summary.Good
	}
	return summary.Off
}

// Trouble names a problem that the state does not show, or returns "".
func (m *Machine) Trouble() string {
	if m.Kind != cloud.EC2 {
		return ""
	}
	return instancerules.NameEC2Trouble(m.Instance)
}

var underWay = map[cloud.State]string{cloud.Running: "starting", cloud.Stopped: "stopping", cloud.Deleted: "deleting", cloud.Rebooted: "rebooting"}

// Says returns the state in one word.
func (m *Machine) Says() string { return cmp.Or(underWay[m.Requested], string(m.State)) }

// Ends formats the end date relative to now: "in 3d", "2d ago".
func (m *Machine) Ends(now time.Time) string {
	switch {
	case m.Until.IsZero():
		return ""
	case m.Until.Before(now):
		return kit.Age(now.Sub(m.Until)) + " ago"
	}
	return "in " + kit.Age(m.Until.Sub(now))
}

// Address returns the first address, or "".
func (m *Machine) Address() string { return cmp.Or(m.Addresses...) }

func ownerOf(m *Machine) string {
	if m.Unowned() {
		return "none"
	}
	return m.Owner
}

// Language defines the filter of the list and of the commands.
var Language = selector.Language[*Machine]{
	Name: func(m *Machine) string { return strings.ToLower(m.Name) },
	Text: func(m *Machine) string {
		return strings.ToLower(strings.Join(slices.Concat([]string{m.Name, m.ID, m.Cloud, m.Owner, m.Project, m.Size}, m.Addresses, m.Runs), "\x00"))
	},
	Expand: fleet.Expand,
	Fields: []selector.Field[*Machine]{
		selector.NewField("owner", selector.Whole, ownerOf),
		selector.NewField("project", selector.Whole, func(m *Machine) string { return m.Project }),
		selector.NewField("cloud", selector.Whole, func(m *Machine) string { return m.Cloud }),
		selector.NewField("site", selector.Whole, func(m *Machine) string { return m.Target.Site }),
		{Name: "host", Kind: selector.Whole, Values: func(m *Machine) []string { return slices.Compact([]string{m.Host, cmp.Or(m.on, m.Host)}) }},
		selector.NewField("kind", selector.Whole, func(m *Machine) string { return m.Kind }),
		selector.NewField("state", selector.State, (*Machine).Says),
		selector.NewField("size", selector.Whole, func(m *Machine) string { return m.Size }),
		fleet.EnvironmentField(func(m *Machine) string { return m.Target.Environment }),
		selector.NewField("build", selector.Whole, func(m *Machine) string { return m.Origin.Build }),
		selector.NewField("name", selector.Search, func(m *Machine) string { return m.Name }),
		{Name: "tag", Kind: selector.Pairs, Many: true, Values: spellTags},
	},
}

func spellTags(m *Machine) (pairs []string) {
	for key, value := range m.Tags {
		pairs = append(pairs, key+"="+value)
	}
	return pairs
}

func (s *Screen) kind() *lists.Kind[*Screen, *Machine] {
	type column = lists.Column[*Screen, *Machine]
	plain := func(c kit.Column, text func(*Machine) string) column {
		return column{Column: c, Cell: func(_ *Screen, m *Machine) kit.Cell { return kit.Cell{Text: text(m)} }}
	}
	dim := func(c kit.Column, text func(*Machine) string) column {
		return column{Column: c, Cell: func(_ *Screen, m *Machine) kit.Cell { return kit.Cell{Text: text(m), Style: s.theme.Dim} }}
	}
	warnIf := func(text string, warn bool) kit.Cell {
		if warn {
			return kit.Cell{Text: text, Style: s.theme.Warn}
		}
		return kit.Cell{Text: text}
	}
	known := func(n float64, ok bool) float64 {
		if !ok {
			return math.NaN()
		}
		return n
	}
	project := func(m *Machine) string { return m.Project }
	where := func(m *Machine) string { return m.Cloud }
	k := &lists.Kind[*Screen, *Machine]{
		Hold:  func(s *Screen, it *Machine) string { return s.snap.HoldOn(it.Target) },
		Empty: "No instances.", Hint: "owner:none", PlainText: true,
		Columns: []column{
			{Column: kit.Column{Key: "attention", Min: 1, Want: 1}, Cell: func(_ *Screen, m *Machine) kit.Cell {
				glyph, style := cmp.Or(s.states.SignOf(m.Target), m.Sign(s.snap.Now)).Look(s.theme)
				return kit.Cell{Text: glyph, Style: style}
			}},
			plain(kit.Column{Key: "name", Title: "NAME", Min: 12, Want: 16, Flex: true, Middle: true}, func(m *Machine) string { return m.Name }),
			dim(kit.Column{Key: "kind", Title: "KIND", Min: 9, Want: 9, Priority: 7}, func(m *Machine) string { return m.Kind }),
			dim(kit.Column{Key: "cloud", Title: "CLOUD", Min: 9, Want: 11}, where),
			dim(kit.Column{Key: "project", Title: "PROJECT", Min: 8, Want: 10, Priority: 6}, project),
			plain(kit.Column{Key: "state", Title: "STATE", Min: 8, Want: 9}, (*Machine).Says),
			dim(kit.Column{Key: "size", Title: "SIZE", Min: 11, Want: 11, Priority: 2}, func(m *Machine) string { return m.Size }),
			dim(kit.Column{Key: "address", Title: "ADDRESS", Min: 13, Want: 15, Priority: 4}, (*Machine).Address),
			{Column: kit.Column{Key: "owner", Title: "OWNER", Min: 7, Want: 10}, Cell: func(_ *Screen, m *Machine) kit.Cell { return warnIf(ownerOf(m), m.Unowned()) }},
			{Column: kit.Column{Key: "ends", Title: "ENDS", Min: 7, Want: 7, Priority: 1}, Cell: func(_ *Screen, m *Machine) kit.Cell {
				return warnIf(m.Ends(s.snap.Now), instancerules.Overdue(m.Instance, s.snap.Now))
			}},
			plain(kit.Column{Key: "cost", Title: "A DAY", Min: 9, Want: 10, Right: true, Priority: 1}, (*Machine).Cost),
			plain(kit.Column{Key: "runs", Title: "CARRIES", Min: 16, Want: 30, Priority: 5}, func(m *Machine) string { return strings.Join(m.Runs, ", ") }),
			dim(kit.Column{Key: "build", Title: "BUILD", Min: 20, Want: 24, Priority: 8}, func(m *Machine) string { return m.Origin.String() }),
			dim(kit.Column{Key: "age", Title: "AGE", Min: 4, Want: 4, Right: true, Priority: 3}, func(m *Machine) string { return screen.Since(m.Created, s.snap.Now) }),
		},
		Orders: []lists.Order[*Machine]{
			{ID: "attention", Letter: "t", Title: "problems first", Down: true, Number: func(m *Machine) float64 {
				switch { // other state changes do not reorder rows
				case m.Kind == Metal:
					return 0
				case m.State == cloud.Failed, m.Trouble() != "":
					return 3
				case m.Unowned(), instancerules.Overdue(m.Instance, s.snap.Now):
					return 2
				}
				return 1
			}},
			{ID: "name", Letter: "n", Title: "name", Text: func(m *Machine) string { return m.Name }},
			{ID: "owner", Letter: "w", Title: "owner", Text: func(m *Machine) string { return m.Owner }},
			{ID: "cost", Letter: "c", Title: "cost", Down: true, Number: func(m *Machine) float64 { return known(m.PerDay, m.Priced) }},
			{ID: "ends", Letter: "e", Title: "end date", Number: func(m *Machine) float64 { return known(float64(m.Until.Unix()), !m.Until.IsZero()) }},
			{ID: "age", Letter: "a", Title: "age", Number: func(m *Machine) float64 { return known(float64(m.Created.Unix()), !m.Created.IsZero()) }},
		},
		Language:    Language,
		Old:         func(_ *Screen, m *Machine) bool { return m.Stale() },
		Warnings:    (*Screen).warnings,
		Counts:      func(_ *Screen, all []*Machine) string { return s.counts(all)[0] },
		Brief:       func(_ *Screen, all []*Machine) string { return s.counts(all)[1] },
		GroupCounts: (*Screen).counts,
		Foot: func(_ *Screen, m *Machine) (string, kit.Style) {
			parts := slices.Concat([]string{m.Status()}, m.Addresses[:min(2, len(m.Addresses))], m.Runs)
			if m.Stale() && !m.Entry.At.IsZero() {
				parts[0] = "was " + parts[0] + " " + s.ago(m.Entry.At)
			}
			return strings.Join(parts, " "+s.theme.Glyph.Bullet+" "), s.theme.Dim
		},
	}
	for _, f := range Language.Fields[:4] {
		of := func(m *Machine) string { return f.Values(m)[0] }
		k.Groupings = append(k.Groupings, lists.Grouping[*Screen, *Machine]{ID: f.Name, None: "no " + f.Name, Of: of})
	}
	k.Groupings[0].Of = func(m *Machine) string {
		if m.Unowned() {
			return "(no owner)"
		}
		return m.Owner
	}
	k.Groupings[0].None = "hosts without an owner"
	return k
}

// widen makes room for cells that would be misleading if truncated. IPv6 addresses get no
// extra room.
func (s *Screen) widen(all []*Machine) {
	for i := range s.columns {
		c := &s.columns[i]
		if c.Key != "address" && c.Key != "ends" && c.Key != "cost" {
			continue
		}
		for _, m := range all {
			if w := min(kit.Width(c.Cell(s, m).Text), len("255.255.255.255")); w > c.Min {
				c.Min = w
				s.list.SetColumns(s.columns)
			}
		}
	}
}

// counts summarises machines, in a long and a short form.
func (s *Screen) counts(all []*Machine) []string {
	var hosts, unowned int
	for _, m := range all {
		if m.Kind == Metal {
			hosts++
		} else if m.Unowned() {
			unowned++
		}
	}
	var parts []string
	add := func(wanted bool, text string) {
		if wanted {
			parts = append(parts, text)
		}
	}
	total := Total(all)
	add(hosts < len(all), human.Count(len(all)-hosts, "instance"))
	add(hosts > 0, human.Count(hosts, "host"))
	add(unowned > 0 && unowned < len(all), fmt.Sprint(unowned, " without an owner"))
	add(total != "", total+" a day")
	dot := " " + s.theme.Glyph.Bullet + " "
	return []string{strings.Join(parts, dot), strings.Join(parts[:min(2, len(parts))], dot)}
}

// ago formats an age in minutes, so that an idle page is not redrawn every second.
func (s *Screen) ago(t time.Time) string {
	if s.snap.Now.Sub(t) < time.Minute {
		return "<1m ago"
	}
	return screen.Since(t, s.snap.Now) + " ago"
}

// warnings lists the clouds that do not answer, with the age of their data.
func (s *Screen) warnings() (out []string) {
	for _, c := range s.clouds.All() {
		if list, e := vms.Instances(s.snap.State, c.Spec.Name); e.Err != nil && e.At.IsZero() {
			out = append(out, c.Spec.Name+" has never been read: "+fleet.Reason(e.Err))
		} else if e.Err != nil {
			out = append(out, c.Spec.Name+" was last read "+s.ago(e.At)+": "+fleet.Reason(e.Err))
		} else if list.Missing != "" {
			out = append(out, c.Spec.Name+" is partly listed: "+list.Missing)
		}
	}
	if len(out) > 3 {
		return append(out[:2], fmt.Sprint(len(out)-2, " more clouds do not answer"))
	}
	return out
}
