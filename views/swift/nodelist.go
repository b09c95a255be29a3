package swift

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

type nodeList = lists.List[*Screen, *node]

var nodeKind = lists.Kind[*Screen, *node]{
	Empty:   "no nodes yet: the rings are not loaded",
	Columns: nodeColumns, Orders: nodeOrders, Counts: countNodes, Foot: nodeFoot, Old: func(_ *Screen, n *node) bool { return n.State != swift.Up },
	Preview: previewNode, NameColumn: "node",
	Hint:     nodesHint,
	Language: selector.Language[*node]{Text: nodeText, Name: func(n *node) string { return strings.ToLower(n.label) }, Fields: nodeFields, Expand: fleet.Expand},
}

// nodesHint is an example of a node range in a filter.
const nodesHint = "sw[001-040]"

func nodeText(n *node) string {
	if n.text == "" {
		n.text = nodeWords(n)
	}
	return n.text
}

func nodeWords(n *node) string {
	return strings.ToLower(strings.Join([]string{n.label, n.Name, n.word, n.suspect, n.Why, zone(n.NodeView)}, "\x00"))
}

var nodeFields = []selector.Field[*node]{
	{Name: "node", Values: func(n *node) []string { return []string{n.label, n.Name} }},
	{Name: "state", Kind: selector.State, Extras: []string{"odd"}, Values: func(n *node) []string {
		if n.suspect != "" || n.State != swift.Up {
			return []string{n.word, string(n.State), "odd"}
		}
		return []string{n.word, string(n.State)}
	}},
	{Name: "zone", Kind: selector.Strict, Values: func(n *node) []string { return spellZone(n.NodeView) }},
	{Name: "disk", Kind: selector.State, Many: true, Values: func(n *node) (values []string) {
		for _, d := range n.Devices {
			values = append(values, string(d.State))
		}
		return values
	}},
	selector.NewField("rings", selector.Search, func(n *node) string { return n.files.word() }),
	{Name: "conf", Kind: selector.State, Values: func(n *node) []string {
		if n.ConfDiffers {
			return []string{"differs"}
		}
		return []string{"same"}
	}},
	{Name: "version", Values: func(n *node) []string {
		if n.Facts == nil {
			return nil
		}
		return []string{n.Facts.Version.Value}
	}},
	{Name: "why", Kind: selector.Search, Values: func(n *node) []string { return []string{n.Why, n.suspect} }},
}

// spellZone returns a node's zone as "2" and "r1z2".
func spellZone(n *swift.NodeView) []string { return []string{fmt.Sprint(n.Zone), zone(n)} }

const safeOrder = "safe"

var nodeOrders = []lists.Order[*node]{
	{ID: "attention", Letter: "a", Title: "attention: problems first", Number: func(n *node) float64 { return float64(nodeRank(n)) }},
	{ID: "node", Letter: "n", Title: "address", Number: func(n *node) float64 { return float64(n.place) }},
	{ID: "state", Letter: "s", Title: "state", Text: func(n *node) string { return n.word }},
	{ID: "zone", Letter: "z", Title: "region and zone", Number: func(n *node) float64 { return float64(n.Region)*1e6 + float64(n.Zone) }},
	{ID: "disks", Letter: "d", Title: "disks with problems, most first", Number: func(n *node) float64 { return -float64(len(n.Devices) - n.ok) }},
	{ID: safeOrder, Letter: "f", Title: "impact if down, safest first", Number: lossRank},
	{ID: "repl", Letter: "r", Title: "replication, oldest pass first", Number: func(n *node) float64 {
		if !n.passed {
			return math.NaN()
		}
		return float64(n.pass.Unix())
	}},
	{ID: "quar", Letter: "q", Title: "quarantine, newest first, then largest", Number: func(n *node) float64 {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Quarantined) {
			return math.NaN()
		}
		q := n.Facts.Quarantined.Value
		return -1e9*float64(q.New()) - float64(q.Total())
	}},
	{ID: "async", Letter: "y", Title: "async pending, most first", Number: func(n *node) float64 {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Async) {
			return math.NaN()
		}
		return -float64(n.Facts.Async.Value.Pending)
	}},
	{ID: "load", Letter: "l", Title: "load, highest first", Number: func(n *node) float64 {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Load) {
			return math.NaN()
		}
		return -n.Facts.Load.Value.One
	}},
	{ID: "clock", Letter: "c", Title: "clock drift, largest first", Number: func(n *node) float64 {
		if !n.DriftKnown {
			return math.NaN()
		}
		return -n.Drift.Abs().Seconds()
	}},
	{ID: "version", Letter: "v", Title: "Swift version", Text: func(n *node) string {
		if n.Facts == nil {
			return ""
		}
		return n.Facts.Version.Value
	}},
}

func nodeFoot(s *Screen, n *node) (string, kit.Style) {
	t := s.look.Theme
	if n.State != swift.Up {
		text := n.label + ": " + n.Why
		if !n.Since.IsZero() {
			text += ", for " + screen.Since(n.Since, s.snap.Now)
		}
		return text, t.Warn
	}
	if n.suspect != "" {
		return n.label + ": " + n.suspect, t.Warn
	}
	parts := []string{n.Name, zone(n.NodeView), human.Count(len(n.Devices), "disk")}
	if v := n.Facts.Version.Value; v != "" {
		parts = append(parts, "Swift "+v)
	}
	if n.Host == "" {
		parts = append(parts, "no host in the fleet has this address")
	}
	return n.label + ": " + strings.Join(parts, " "+t.Glyph.Bullet+" "), t.Dim
}

// countNodes returns a summary of the nodes by state.
func countNodes(s *Screen, all []*node) string {
	var up, down, unknown, odd int
	for _, n := range all {
		switch n.State {
		case swift.Up:
			up++
		case swift.Down:
			down++
		default:
			unknown++
		}
		if n.suspect != "" {
			odd++
		}
	}
	return tallies(s.look.Theme, len(all), []tally{{good, up, "up"}, {warn, down, "down"}, {unsure, unknown, "unknown"}, {warn, odd, "suspect"}})
}

var none = kit.Cell{Text: "-"}

func (s *Screen) unknown() kit.Cell {
	return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
}

// nodeColumns lists the columns in order. Healthy values are unstyled, so problems stand out
// and moving the cursor redraws few bytes.
var nodeColumns = []lists.Column[*Screen, *node]{
	{Column: kit.Column{Key: "state", Title: "STATE", Min: 9, Want: 13}, Cell: func(s *Screen, n *node) kit.Cell {
		glyph, style := nodeSign(n).Look(s.look.Theme)
		return kit.Cell{Text: glyph + " " + n.word, Style: style}
	}},
	{Column: kit.Column{Key: "node", Title: "NODE", Min: 8, Want: 14, Flex: true}, Cell: func(s *Screen, n *node) kit.Cell { return kit.Cell{Text: n.label} }},
	{Column: kit.Column{Key: "zone", Title: "ZONE", Min: 5, Want: 5, Priority: 2}, Cell: func(s *Screen, n *node) kit.Cell { return kit.Cell{Text: zone(n.NodeView)} }},
	{Column: kit.Column{Key: "disks", Title: "DISKS", Min: 5, Want: 5, Right: true}, Cell: func(s *Screen, n *node) kit.Cell {
		c := kit.Cell{Text: fmt.Sprintf("%d/%d", n.ok, len(n.Devices))}
		switch {
		case n.State == swift.Unknown:
			c.Text = fmt.Sprintf("%s/%d", s.look.Theme.Glyph.Unknown, len(n.Devices))
		case n.ok < len(n.Devices):
			c.Style = s.look.Theme.Warn
		}
		return c
	}},
	{Column: kit.Column{Key: safeOrder, Title: "IF DOWN", Min: 17, Want: 18}, Cell: ifOffCell},
	{Column: kit.Column{Key: "repl", Title: "REPL", Min: 4, Want: 4, Right: true, Priority: 1}, Cell: func(s *Screen, n *node) kit.Cell {
		if !n.passed {
			return s.unknown()
		}
		c := kit.Cell{Text: screen.Since(n.pass, s.snap.Now)}
		if s.snap.Now.Sub(n.pass) > ringpush.PassLimit {
			c.Style = s.look.Theme.Warn
		}
		return c
	}},
	{Column: kit.Column{Key: "rings", Title: "RINGS", Min: 9, Want: 9, Priority: 1}, Cell: func(s *Screen, n *node) kit.Cell {
		switch w := n.files.word(); w {
		case "":
			return s.unknown()
		case "ok":
			return kit.Cell{Text: w}
		default:
			return kit.Cell{Text: w, Style: s.look.Theme.Warn}
		}
	}},
	{Column: kit.Column{Key: "quar", Title: "QUAR", Min: 4, Want: 7, Right: true, Priority: 3}, Cell: func(s *Screen, n *node) kit.Cell {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Quarantined) {
			return s.unknown()
		}
		q := n.Facts.Quarantined.Value
		if q.New() > 0 {
			return kit.Cell{Text: fmt.Sprintf("%d+%d", q.Before.Total(), q.New()), Style: s.look.Theme.Warn}
		}
		return kit.Cell{Text: fmt.Sprint(q.Total())}
	}},
	{Column: kit.Column{Key: "async", Title: "PENDING", Min: 7, Want: 9, Right: true, Priority: 3}, Cell: asyncCell},
	{Column: kit.Column{Key: "read", Title: "READ", Min: 4, Want: 4, Right: true, Priority: 1}, Cell: func(s *Screen, n *node) kit.Cell {
		if n.Facts == nil {
			return none
		}
		age := s.snap.Now.Sub(n.At)
		if n.State == swift.Up {
			return kit.Cell{Text: "<" + kit.Age(screen.Within(age))}
		}
		return kit.Cell{Text: kit.Age(age), Style: s.look.Theme.Warn}
	}},
	{Column: kit.Column{Key: "load", Title: "LOAD", Min: 5, Want: 5, Right: true, Priority: 4}, Cell: func(s *Screen, n *node) kit.Cell {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Load) {
			return s.unknown()
		}
		return kit.Cell{Text: fmt.Sprintf("%.1f", n.Facts.Load.Value.One)}
	}},
	{Column: kit.Column{Key: "clock", Title: "CLOCK", Min: 6, Want: 6, Right: true, Priority: 5}, Cell: func(s *Screen, n *node) kit.Cell {
		if !n.DriftKnown {
			return s.unknown()
		}
		c := kit.Cell{Text: drift(n.Drift)}
		if n.Drift.Abs() > ringpush.DriftLimit {
			c.Style = s.look.Theme.Warn
		}
		return c
	}},
	{Column: kit.Column{Key: "version", Title: "VERSION", Min: 7, Want: 8, Priority: 6}, Cell: func(s *Screen, n *node) kit.Cell {
		if n.Facts == nil || !swift.IsKnown(n.Facts.Version) {
			return s.unknown()
		}
		return kit.Cell{Text: n.Facts.Version.Value}
	}},
	{Column: kit.Column{Key: "site", Title: "SITE", Min: 6, Want: 8, Priority: 7}, Cell: func(s *Screen, n *node) kit.Cell { return kit.Cell{Text: n.site} }},
	{Column: kit.Column{Title: "WHY", Min: 20, Want: 50, Priority: 8}, Cell: func(s *Screen, n *node) kit.Cell {
		return kit.Cell{Text: cmp.Or(n.Why, n.suspect), Style: s.look.Theme.Warn}
	}},
}

// asyncCell shows the count with its age, because only a cron job updates it.
func asyncCell(s *Screen, n *node) kit.Cell {
	if n.Facts == nil || !swift.IsKnown(n.Facts.Async) {
		return s.unknown()
	}
	a := n.Facts.Async.Value
	text := fmt.Sprint(a.Pending)
	if !a.Counted.IsZero() {
		text += " " + screen.Since(a.Counted, s.snap.Now)
	}
	if !a.Earlier.IsZero() && a.Pending > a.Before {
		return kit.Cell{Text: text, Style: s.look.Theme.Warn}
	}
	return kit.Cell{Text: text}
}
