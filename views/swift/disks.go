package swift

import (
	"fmt"
	"math"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// disk is a row in the disk list.
type disk struct {
	*swift.DeviceView
	place   int
	label   string
	stray   bool    // found under /srv/node but not in any ring
	balance float64 // %
	suspect string
	text    string // the text that filters search, built lazily
}

// Key implements lists.Keyed.
func (d *disk) Key() string {
	if d.stray {
		return "stray " + d.ID()
	}
	return d.ID()
}

// disksOf returns a cluster's devices in node order, followed by those not in any ring.
func disksOf(o *swift.Overview, f *ringFigures) []*disk {
	out := make([]*disk, 0, len(o.Devices)+len(o.Strays))
	shares := f.shares(o)
	all := make([]disk, len(o.Devices)+len(o.Strays))
	for i, v := range o.Devices {
		d := &all[i]
		*d = disk{DeviceView: v, place: i, label: v.Label(), balance: share(shares, v)}
		d.suspect = diskSuspicion(d)
		out = append(out, d)
	}
	for i, s := range o.Strays {
		if harmless(s) {
			continue
		}
		d := &all[len(o.Devices)+i]
		v := &swift.DeviceView{Node: s.Node, Name: s.Name, State: swift.DeviceOK}
		*d = disk{DeviceView: v, place: len(o.Devices) + i, label: v.Label(), stray: true, balance: math.NaN(), suspect: "not in any ring: left over from a removed disk, or a ring error"}
		if !s.Mounted {
			d.suspect = "not in any ring, and nothing is mounted there"
		}
		out = append(out, d)
	}
	return out
}

// diskSuspicion returns the reason a disk needs attention, or "".
func diskSuspicion(d *disk) string {
	part, known := d.Fullness()
	in, filling := d.Full()
	isFullSoon := filling && in < ringpush.FullWithin && part > ringpush.FillingFrom
	switch {
	case d.State != swift.DeviceOK:
		return d.Why
	case d.Leftover() && d.Parts > 0:
		return fmt.Sprintf("weight 0, but still holds %d replicas", d.Parts)
	case len(d.Remains) > 0:
		return "drained, but still holds " + few(d.Remains, 3)
	case d.Leftover():
		return fmt.Sprintf("weight 0, but still %.0f%% full", 100*part)
	case known && isFullSoon:
		return fmt.Sprintf("%.0f%% full, 100%% in %s at this rate", 100*part, kit.Age(in))
	case known && part >= ringpush.FullLimit:
		return fmt.Sprintf("%.0f%% full", 100*part)
	case d.Data == swift.Down, !d.stray && d.IsUnmeasured():
		return d.Lacks()
	case d.Filling():
		return fmt.Sprintf("still filling: %s of the %s expected for its weight", size(d.Usage.Used), size(d.Expected))
	}
	return ""
}

// share returns the fraction by which the disk's usage exceeds the usage expected for its
// weight, or NaN if unknown.
func (d *disk) share() float64 {
	if _, known := d.Fullness(); !known || d.Expected <= 0 {
		return math.NaN()
	}
	return float64(d.Usage.Used)/float64(d.Expected) - 1
}

type diskList = lists.List[*Screen, *disk]

var diskKind = lists.Kind[*Screen, *disk]{
	Empty:   "no disks yet: the rings are not loaded",
	Columns: diskColumns, Orders: diskOrders, Counts: countDisks, Foot: diskFoot, Old: func(_ *Screen, d *disk) bool { return d.Node.State != swift.Up },
	Hint: nodesHint,
	Language: selector.Language[*disk]{Name: func(d *disk) string { return strings.ToLower(d.label) }, Fields: diskFields,
		Text: func(d *disk) string {
			if d.text == "" {
				d.text = strings.ToLower(strings.Join([]string{d.label, d.Node.Name, diskWord(d), d.suspect, zone(d.Node)}, "\x00"))
			}
			return d.text
		},
		Expand: fleet.Expand},
}

var diskFields = []selector.Field[*disk]{
	{Name: "node", Values: func(d *disk) []string { return []string{d.Node.Label(), d.Node.Name} }},
	selector.NewField("disk", selector.Whole, func(d *disk) string { return d.Name }),
	{Name: "state", Kind: selector.State, Extras: []string{"odd"}, Values: func(d *disk) []string {
		if d.suspect != "" {
			return []string{diskWord(d), "odd"}
		}
		return []string{diskWord(d)}
	}},
	{Name: "zone", Kind: selector.Strict, Values: func(d *disk) []string { return spellZone(d.Node) }},
	{Name: "ring", Many: true, Values: func(d *disk) (values []string) {
		for _, m := range d.In {
			values = append(values, m.Ring)
		}
		return values
	}},
	selector.NewField("weight", selector.Strict, func(d *disk) string { return number(d.Weight) }),
	selector.NewField("why", selector.Search, func(d *disk) string { return d.suspect }),
}

// diskWord returns the disk's state as one word.
func diskWord(d *disk) string {
	switch {
	case d.stray:
		return "stray"
	case d.State == swift.DeviceOK && d.Draining:
		return "draining"
	case d.State == swift.DeviceOK && (d.Filling() || d.Data == swift.Down):
		return "filling"
	case d.State == swift.DeviceOK && full(d):
		return "full"
	}
	return string(d.State)
}

func full(d *disk) bool {
	used, known := d.Fullness()
	return known && used >= ringpush.FullLimit
}

func diskSign(d *disk) sign {
	switch {
	case d.stray:
		return warn
	case d.State == swift.NotKnown:
		return unsure
	case d.State != swift.DeviceOK:
		return warn
	case full(d):
		return bad
	case d.Draining, d.Filling(), d.Data == swift.Down:
		return busy
	case d.suspect != "":
		return warn
	}
	return good
}

// errorRank orders disks by severity, worst first.
func errorRank(d *disk) float64 {
	ranks := map[swift.DeviceState]float64{swift.Faulty: 0, swift.Absent: 1, swift.Unmounted: 2, swift.ReadOnly: 2.5, swift.DeviceOff: 3, swift.NotKnown: 4}
	if r, ok := ranks[d.State]; ok {
		return r
	}
	switch {
	case d.Leftover():
		return 5
	case d.stray:
		return 6
	case d.suspect != "":
		return 7
	}
	return 8
}

var diskOrders = []lists.Order[*disk]{
	{ID: "errors", Letter: "e", Title: "errors first", Number: errorRank},
	{ID: "disk", Letter: "n", Title: "node and disk", Number: func(d *disk) float64 { return float64(d.place) }},
	{ID: "used", Letter: "u", Title: "used space, fullest first", Number: func(d *disk) float64 {
		part, ok := d.Fullness()
		if !ok {
			return math.NaN()
		}
		return -part
	}},
	{ID: "full", Letter: "f", Title: "time until full, soonest first", Number: func(d *disk) float64 {
		in, ok := d.Full()
		if !ok {
			return math.NaN()
		}
		return in.Seconds()
	}},
	{ID: "share", Letter: "s", Title: "used space vs. weight, worst first", Number: func(d *disk) float64 { return -math.Abs(d.share()) }},
	{ID: "balance", Letter: "b", Title: "balance (replicas vs. weight), worst first", Number: func(d *disk) float64 { return -math.Abs(d.balance) }},
	{ID: "weight", Letter: "w", Title: "weight, highest first", Number: func(d *disk) float64 { return -d.Weight }},
	{ID: "parts", Letter: "p", Title: "replicas, most first", Number: func(d *disk) float64 { return -float64(d.Parts) }},
	{ID: "zone", Letter: "z", Title: "region and zone", Number: func(d *disk) float64 { return float64(d.Node.Region)*1e6 + float64(d.Node.Zone) }},
	{ID: "size", Letter: "c", Title: "size, largest first", Number: func(d *disk) float64 {
		if d.Usage == nil {
			return math.NaN()
		}
		return -float64(d.Usage.Size)
	}},
}

func countDisks(s *Screen, all []*disk) string {
	counts := map[swift.DeviceState]int{}
	strays, odd := 0, 0
	for _, d := range all {
		if d.stray {
			strays++
			continue
		}
		counts[d.State]++
		if d.State == swift.DeviceOK && d.suspect != "" {
			odd++
		}
	}
	list := []tally{{good, counts[swift.DeviceOK], "ok"}}
	for _, state := range []swift.DeviceState{swift.Faulty, swift.Absent, swift.Unmounted, swift.ReadOnly, swift.DeviceOff} {
		list = append(list, tally{warn, counts[state], string(state)})
	}
	list = append(list, tally{unsure, counts[swift.NotKnown], "unknown"}, tally{warn, odd, "suspect"}, tally{warn, strays, "stray"})
	return tallies(s.look.Theme, len(all)-strays, list)
}

func diskFoot(s *Screen, d *disk) (string, kit.Style) {
	t := s.look.Theme
	if d.suspect != "" {
		return d.label + ": " + d.suspect, t.Warn
	}
	parts := []string{d.Node.Name, zone(d.Node)}
	for _, m := range d.In {
		parts = append(parts, fmt.Sprintf("%s %d", m.Ring, m.Parts))
	}
	if d.Usage != nil {
		parts = append(parts, size(d.Usage.Avail)+" free, read "+screen.Since(d.UsedAt, s.snap.Now)+" ago")
	}
	return d.label + ": " + strings.Join(parts, " "+t.Glyph.Bullet+" "), t.Dim
}

var diskColumns = []lists.Column[*Screen, *disk]{
	{Column: kit.Column{Key: "errors", Title: "STATE", Min: 11, Want: 13}, Cell: func(s *Screen, d *disk) kit.Cell {
		glyph, style := diskSign(d).Look(s.look.Theme)
		if diskSign(d) == good {
			style = ""
		}
		return kit.Cell{Text: glyph + " " + diskWord(d), Style: style}
	}},
	{Column: kit.Column{Key: "disk", Title: "DISK", Min: 9, Want: 16, Flex: true}, Cell: func(s *Screen, d *disk) kit.Cell { return kit.Cell{Text: d.label} }},
	{Column: kit.Column{Key: "zone", Title: "ZONE", Min: 5, Want: 5, Priority: 2}, Cell: func(s *Screen, d *disk) kit.Cell { return kit.Cell{Text: zone(d.Node)} }},
	{Column: kit.Column{Key: "used", Title: "USED", Min: 5, Want: 5, Right: true}, Cell: func(s *Screen, d *disk) kit.Cell {
		part, ok := d.Fullness()
		if !ok {
			return s.unknown()
		}
		c := kit.Cell{Text: percent(part)}
		if part >= ringpush.FullLimit {
			c.Style = s.look.Theme.Warn
		}
		return c
	}},
	{Column: kit.Column{Title: "", Min: 10, Want: 12, Priority: 4}, Cell: func(s *Screen, d *disk) kit.Cell {
		part, ok := d.Fullness()
		if !ok {
			return kit.Cell{}
		}
		return kit.Cell{Text: s.look.Theme.Bar(part, 10)}
	}},
	{Column: kit.Column{Key: "share", Title: "SHARE", Min: 5, Want: 6, Right: true, Priority: 1}, Cell: func(s *Screen, d *disk) kit.Cell {
		return offCell(s, 100*d.share(), 20)
	}},
	{Column: kit.Column{Key: "full", Title: "FULL IN", Min: 7, Want: 7, Right: true, Priority: 1}, Cell: func(s *Screen, d *disk) kit.Cell {
		in, ok := d.Full()
		if !ok {
			return none
		}
		c := kit.Cell{Text: kit.Age(in)}
		if d.suspect != "" && in < ringpush.FullWithin {
			c.Style = s.look.Theme.Warn
		}
		return c
	}},
	{Column: kit.Column{Key: "size", Title: "SIZE", Min: 5, Want: 5, Right: true, Priority: 2}, Cell: func(s *Screen, d *disk) kit.Cell {
		if d.Usage == nil || d.Usage.Size == 0 {
			return s.unknown()
		}
		return kit.Cell{Text: size(d.Usage.Size)}
	}},
	{Column: kit.Column{Key: "weight", Title: "WEIGHT", Min: 6, Want: 7, Right: true, Priority: 1}, Cell: func(s *Screen, d *disk) kit.Cell {
		c := kit.Cell{Text: number(d.Weight)}
		if d.stray {
			c = none
		} else if d.Draining {
			c.Style = s.look.Theme.Busy
		}
		return c
	}},
	{Column: kit.Column{Key: "parts", Title: "PARTS", Min: 6, Want: 7, Right: true, Priority: 1}, Cell: func(s *Screen, d *disk) kit.Cell {
		return kit.Cell{Text: fmt.Sprint(d.Parts)}
	}},
	{Column: kit.Column{Key: "balance", Title: "BALANCE", Min: 7, Want: 8, Right: true, Priority: 3}, Cell: func(s *Screen, d *disk) kit.Cell {
		return offCell(s, d.balance, 10)
	}},
	{Column: kit.Column{Title: "READ", Min: 4, Want: 4, Right: true, Priority: 5}, Cell: func(s *Screen, d *disk) kit.Cell {
		if d.UsedAt.IsZero() {
			return none
		}
		age := s.snap.Now.Sub(d.UsedAt)
		if d.Node.State == swift.Up {
			return kit.Cell{Text: "<" + kit.Age(screen.Within(age))}
		}
		return kit.Cell{Text: kit.Age(age), Style: s.look.Theme.Warn}
	}},
	{Column: kit.Column{Title: "RINGS", Min: 14, Want: 30, Priority: 6}, Cell: func(s *Screen, d *disk) kit.Cell {
		names := make([]string, len(d.In))
		for i, m := range d.In {
			names[i] = m.Ring
		}
		return kit.Cell{Text: strings.Join(names, " "), Style: s.look.Theme.Dim}
	}},
	{Column: kit.Column{Title: "WHY", Min: 20, Want: 50, Priority: 7}, Cell: func(s *Screen, d *disk) kit.Cell {
		return kit.Cell{Text: d.suspect, Style: s.look.Theme.Warn}
	}},
}

// offCell renders a deviation in percent, as a warning once it reaches limit.
func offCell(s *Screen, v, limit float64) kit.Cell {
	if math.IsNaN(v) {
		return s.unknown()
	}
	c := kit.Cell{Text: fmt.Sprintf("%+.0f%%", v)}
	if math.Abs(v) < 9.5 {
		c.Text = fmt.Sprintf("%+.1f%%", v)
	}
	if math.Abs(v) >= limit {
		c.Style = s.look.Theme.Warn
	}
	return c
}
