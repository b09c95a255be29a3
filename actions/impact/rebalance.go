package impact

import (
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// Progress describes a rebalance in one line. It returns "" if no partition is known to be on its way.
func (p Push) Progress() string {
	if p.Waiting == 0 {
		return ""
	}

	text := fmt.Sprintf("%d of %s arrived", p.Moved-p.Waiting, human.Count(p.Moved, "partition"))
	if p.PerHour >= 1 {
		text += fmt.Sprintf(", %.0f an hour", p.PerHour)
	}
	if left, known := p.Rebalance.Left(); known {
		text += ", about " + about(left) + " left"
	}

	if stuck := p.StuckDisks(); stuck != nil {
		return text + "; stuck: " + human.Few(stuck, 4)
	}
	return text + "; waiting for " + human.Few(p.AwaitedDisks(), 4)
}

// AwaitedDisks names the disks that have yet to receive partitions, or else those that have yet to
// hand some over. The largest backlog comes first.
func (p Push) AwaitedDisks() []string {
	return p.nameBacklogs(func(swift.Backlog) bool { return true })
}

// StuckDisks is like AwaitedDisks, for those that make no progress.
func (p Push) StuckDisks() []string {
	return p.nameBacklogs(func(b swift.Backlog) bool { return b.Stuck })
}

func (p Push) nameBacklogs(counts func(swift.Backlog) bool) []string {
	var receivers, senders []*swift.DeviceView
	for _, d := range p.Policy.At {
		if d == nil {
			continue
		}
		switch b := p.Backlogs[d.ID()]; {
		case !counts(b):
		case b.Missing > 0:
			receivers = append(receivers, d)
		case b.Misplaced > 0:
			senders = append(senders, d)
		}
	}

	slices.SortStableFunc(receivers, func(a, b *swift.DeviceView) int { return p.Backlogs[b.ID()].Missing - p.Backlogs[a.ID()].Missing })
	switch {
	case receivers != nil:
		return diskNames(receivers)
	case senders != nil:
		return diskNames(senders)
	}
	return nil
}

// stuckRebalances reports data that does not move, and data that has moved out of reach.
func stuckRebalances(l *cluster) {
	if l.o.Placement == nil {
		return
	}

	var disks []string
	var stuck, lost figures
	for _, v := range l.o.Policies {
		if r := l.o.Placement.Rings[v.Ring.Name]; r == nil || r.Waiting == 0 {
			continue
		}
		p := Push{Policy: v, Settling: l.o.Settling(v)}
		if names := p.StuckDisks(); names != nil {
			disks = append(disks, names...)
			stuck.add(v, p.Waiting)
		}
		if v.Maybe.Len() == 0 {
			lost.add(v, v.Figures.AtMost.Unreadable-v.Figures.AtLeast.Unreadable)
		}
	}

	if lost.total > 0 && lacking(l.o) == nil { // else lostPartitions reports it
		l.add("perhaps-unreadable", Critical, time.Time{}, "partitions may be unreadable: up to "+lost.String(),
			"too few of their replicas have arrived on the disks that are up", "push no ring, and take nothing down, until replication has moved them")
	}
	if disks = slices.Compact(slices.Sorted(slices.Values(disks))); disks != nil {
		l.add("rebalance", Warning, time.Time{}, "the rebalance makes no progress on "+some(disks), "partitions on their way: "+stuck.String(),
			"check that Swift can write to these disks, and that rsyncd and the replication daemons run")
		l.affecting(disks)
	}
}

// Drain is a node to which no ring assigns a partition.
type Drain struct {
	Node    string   `json:"node"`
	Empty   Answer   `json:"empty"`
	Remains []string `json:"remains"` // "d1/async_pending"
}

// Drains calls a node empty only if all its disks were seen without objects, databases and pending updates.
func Drains(o *swift.Overview) (out []Drain) {
	for _, n := range o.Nodes {
		if slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool { return d.Parts > 0 || !d.Draining }) {
			continue
		}

		drain := Drain{Node: n.Label(), Empty: Yes, Remains: []string{}}
		for _, d := range n.Devices {
			if !d.RemainsKnown {
				drain.Empty = Uncertain
			}
			for _, dir := range d.Remains {
				drain.Remains = append(drain.Remains, d.Name+"/"+dir)
			}
		}
		if len(drain.Remains) > 0 {
			drain.Empty = No
		}
		out = append(out, drain)
	}
	return out
}

func (d Drain) String() string {
	switch d.Empty {
	case Yes:
		return d.Node + " is empty: no objects, databases or pending updates"
	case No:
		return d.Node + " still holds data: " + some(d.Remains)
	}
	return d.Node + " may still hold data: not all its disks could be read over SSH"
}
