package impact

import (
	"fmt"
	"strings"
	"time"

	"ringside/backends/swift"
)

func lostPartitions(l *cluster) {
	var lost, weak, doubtful figures
	for _, p := range l.o.Policies {
		c := p.Figures.AtLeast
		doubtful.add(p, p.Figures.AtMost.Unreadable-c.Unreadable)
		lost.add(p, c.Unreadable)
		weak.add(p, c.BelowQuorum-c.Unreadable)
	}
	why := "no node or disk is down"
	if off := offNow(l.o); off != nil {
		why = "down: " + some(off)
	}
	if lost.total > 0 {
		l.add("unreadable", Critical, time.Time{}, "partitions are unreadable: "+lost.String(), "all their primaries are down; "+why, "bring back one of their nodes or disks; press 4 to see which are down")
	}
	if empty := lacking(l.o); doubtful.total > 0 && len(empty) > 0 && l.o.NodeCount().Unknown == 0 {
		l.add("perhaps-unreadable", Critical, time.Time{}, "partitions may be unreadable: up to "+doubtful.String(), "their last copies are on disks that are still backfilling: "+some(diskNames(empty))+"; "+why,
			"bring back a node or disk that has them")
	}
	if weak.total > 0 {
		l.add("quorum", Critical, time.Time{}, "below primary quorum: "+weak.String()+"; "+weak.writes(), why, "take nothing else down; press 4 to see what is down")
	}
}

// offNow lists everything that is down: nodes, servers on reachable nodes, and disks.
func offNow(o *swift.Overview) (out []string) {
	for _, n := range o.Nodes {
		if n.State == swift.Down {
			out = append(out, n.Label())
		}
		for _, d := range n.Dead() {
			out = append(out, d.String()+" of "+n.Label())
		}
	}
	for _, d := range o.Devices {
		if d.Node.State == swift.Up && d.State != swift.DeviceOK && d.State != swift.NotKnown {
			out = append(out, d.Label())
		}
	}
	return out
}

// figures holds partition counts by ring.
type figures struct {
	total    int
	parts    []string
	erasure  []string // the erasure-coded rings
	replicas bool     // whether any ring is replicated
}

func (f *figures) add(p *swift.PolicyView, n int) {
	if n <= 0 {
		return
	}
	f.total += n
	f.parts = append(f.parts, fmt.Sprintf("%d of %s", n, p.Ring.Title()))
	if p.Ring.Quorum().Erasure() {
		f.erasure = append(f.erasure, p.Ring.Title())
	} else {
		f.replicas = true
	}
}

func (f *figures) String() string { return strings.Join(f.parts, ", ") }

// writes describes how losing primary quorum affects writes. Swift falls back to handoffs;
// only an erasure-coded policy can run out of nodes.
func (f *figures) writes() string {
	var out []string
	if f.replicas {
		out = append(out, "writes rely on handoffs")
	}
	if len(f.erasure) > 0 {
		out = append(out, "writes to "+strings.Join(f.erasure, ", ")+" may be refused")
	}
	return strings.Join(out, ", ")
}
