package swift

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
)

// node is a row in the node list.
type node struct {
	*swift.NodeView
	place int // index in address order
	label string
	word  string // state: up, silent, refused or unknown
	ok    int    // number of healthy disks
	files fileState
	site  string

	pass    time.Time // oldest end time among its latest replication passes
	passed  bool
	suspect string // why it needs attention despite being up; "" if healthy

	text   string // the text that filters search, built lazily
	loss   loss   // effect of losing it, on top of what is down or marked
	judged bool   // whether loss is valid
}

// Key implements lists.Keyed.
func (n *node) Key() string { return n.Name }

func views(list []*node) []*swift.NodeView {
	out := make([]*swift.NodeView, len(list))
	for i, n := range list {
		out[i] = n.NodeView
	}
	return out
}

// fileState describes how a node's rings and swift.conf compare with the majority's.
type fileState struct {
	known   bool
	behind  int // versions behind, for its oldest ring; 0 if none or unknown
	odd     int // rings that differ from the majority
	missing int // rings that are missing or unreadable
	conf    bool
}

// word returns a summary such as "ok", "2 behind" or "1 missing", or "" if unknown.
func (f fileState) word() string {
	switch {
	case f.missing > 0:
		return fmt.Sprintf("%d missing", f.missing)
	case f.behind > 0:
		return fmt.Sprintf("%d behind", f.behind)
	case f.odd > 0:
		return fmt.Sprintf("%d differ", f.odd)
	case f.conf:
		return "conf"
	case f.known:
		return "ok"
	}
	return ""
}

// nodesOf returns a cluster's storage nodes in address order.
func nodesOf(o *swift.Overview) []*node {
	files := filesOf(o)
	out := make([]*node, len(o.Nodes))
	all := make([]node, len(o.Nodes))
	for i, v := range o.Nodes {
		n := &all[i]
		*n = node{NodeView: v, place: i, label: v.Label(), word: nodeWord(v), files: files[v.Name], site: o.Cluster.Site}
		for _, d := range v.Devices {
			if d.State == swift.DeviceOK {
				n.ok++
			}
		}
		n.pass, n.passed = oldestPass(v.Facts)
		n.suspect = suspicion(n, o.Now)
		out[i] = n
	}
	return out
}

// nodeWord returns the node's state as one word.
func nodeWord(n *swift.NodeView) string {
	if n.State == swift.Up {
		return "up"
	}
	word := string(swift.TroubleOf(n.Err))
	if word == "" || word == string(swift.Other) {
		word = string(n.State)
	}
	return word
}

// filesOf compares each node's files with the majority's.
func filesOf(o *swift.Overview) map[string]fileState {
	out := make(map[string]fileState, len(o.Nodes))
	change := func(name string, f func(*fileState)) {
		s := out[name]
		f(&s)
		out[name] = s
	}
	for _, a := range o.Files {
		for i, g := range a.Groups {
			for _, m := range g.Members {
				change(m, func(s *fileState) {
					s.known = true
					switch {
					case i == a.Right:
					case a.Name == confName:
						s.conf = true
					default:
						s.odd++
						s.behind = max(s.behind, g.Behind)
					}
				})
			}
		}
		for _, m := range slices.Concat(a.Missing, a.Unreadable) {
			change(m, func(s *fileState) { s.missing++ })
		}
	}
	return out
}

const confName = "swift.conf"

// oldestPass returns the earliest of the times at which a node's replicators and
// reconstructor last finished a pass.
func oldestPass(f *swift.Node) (at time.Time, ok bool) {
	if f == nil {
		return at, false
	}
	take := func(last time.Time, known bool) {
		if known && !last.IsZero() && (!ok || last.Before(at)) {
			at, ok = last, true
		}
	}
	for _, k := range swift.Kinds {
		r := f.Replication.Of(k)
		take(r.Value.Last, swift.IsKnown(*r))
	}
	take(f.Reconstruction.Value.Last, swift.IsKnown(f.Reconstruction))
	return at, ok
}

// suspicion returns the reasons a reachable node needs attention, or "".
func suspicion(n *node, now time.Time) string {
	var parts []string
	add := func(when bool, format string, args ...any) {
		if when {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	if n.State != swift.Up || n.Facts == nil {
		return ""
	}
	f := n.Facts
	for _, d := range n.Dead() {
		add(true, "%s", d.Says())
	}
	q := f.Quarantined
	add(n.ConfDiffers && swift.IsKnown(q) && q.Value.New() > 0, "stop its auditors: swift.conf differs and quarantine is growing")
	add(n.ok < len(n.Devices), "%s", badDisks(n))
	add(n.files.missing > 0 || n.files.odd > 0, "%s", ringTrouble(n))
	add(n.ConfDiffers && !(swift.IsKnown(q) && q.Value.New() > 0), "swift.conf differs")
	add(n.passed && now.Sub(n.pass) > ringpush.PassLimit, "last replication pass ended %s ago", screen.Since(n.pass, now))
	add(swift.IsKnown(q) && q.Value.New() > 0 && !n.ConfDiffers, "%d newly quarantined", q.Value.New())
	add(n.DriftKnown && n.Drift.Abs() > ringpush.DriftLimit, "clock is off by %s", drift(n.Drift))
	add(n.Accuser, "cannot replicate to most nodes: check its own disks")
	return strings.Join(parts, "; ")
}

// ringTrouble describes what is wrong with the node's rings.
func ringTrouble(n *node) string {
	names := "ring " + strings.Join(n.StaleRings, ", ")
	switch f := n.files; {
	case f.missing > 0:
		return names + " missing or unreadable"
	case f.behind > 0:
		return names + " " + human.Count(f.behind, "version") + " behind"
	}
	return names + " differs from the majority"
}

func kinds(list []swift.Kind) string {
	words := make([]string, len(list))
	for i, k := range list {
		words[i] = string(k)
	}
	return strings.Join(words, ", ")
}

// badDisks lists the unhealthy disks, as in "d3 unmounted".
func badDisks(n *node) string {
	var parts []string
	for _, d := range n.Devices {
		if d.State != swift.DeviceOK {
			parts = append(parts, d.Name+" "+string(d.State))
		}
	}
	return strings.Join(parts, ", ")
}

// drift formats a signed clock offset: +4.0s, -12ms.
func drift(d time.Duration) string {
	sign := "+"
	if d < 0 {
		sign, d = "-", -d
	}
	switch {
	case d < time.Second:
		return fmt.Sprintf("%s%dms", sign, d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%s%.1fs", sign, d.Seconds())
	}
	return sign + kit.Age(d)
}

// zone formats a node's region and zone: "r1z2".
func zone(n *swift.NodeView) string { return fmt.Sprintf("r%dz%d", n.Region, n.Zone) }

// nodeRank orders nodes by urgency, most urgent first.
func nodeRank(n *node) int {
	switch {
	case n.ConfDiffers && n.Facts != nil && n.Facts.Quarantined.Value.New() > 0:
		return 0
	case n.State == swift.Down:
		return 1
	case n.State == swift.Unknown:
		return 2
	case n.ok < len(n.Devices) || n.Dead() != nil:
		return 3
	case n.suspect != "":
		return 4
	}
	return 5
}

// tally is a count with its sign.
type tally struct {
	sign sign
	n    int
	word string
}

// tallies formats counts as "● 118 up · ✗ 2 down of 120". It omits zero counts, but always
// shows the first count.
func tallies(t *kit.Theme, total int, list []tally) string {
	var parts []string
	for i, c := range list {
		if c.n > 0 || i == 0 && !slices.ContainsFunc(list, func(c tally) bool { return c.sign == unsure && c.n == total }) {
			glyph, style := c.sign.Look(t)
			parts = append(parts, style.Paint(glyph)+fmt.Sprintf(" %d %s", c.n, c.word))
		}
	}
	return strings.Join(parts, " "+t.Glyph.Bullet+" ") + t.Dim.Paint(fmt.Sprintf(" of %d", total))
}

func nodeSign(n *node) sign {
	switch {
	case n.files.missing > 0, n.State == swift.Up && n.ConfDiffers && swift.IsKnown(n.Facts.Quarantined) && n.Facts.Quarantined.Value.New() > 0:
		return bad
	case n.State == swift.Down:
		return warn
	case n.State == swift.Unknown:
		return unsure
	case n.suspect != "":
		return warn
	}
	return good
}
