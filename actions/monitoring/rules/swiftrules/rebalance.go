package swiftrules

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
)

// stuckRebalances reports data that does not move, and data that has moved out of reach.
func stuckRebalances(l *cluster) {
	if l.o.Placement == nil {
		return
	}

	var disks []string
	var stuck, lost ringpush.PartitionCounts
	cause, remedy := "too few of their replicas have arrived on the disks that are up", "push no ring, and take nothing down, until replication has moved them"
	unblock := ringpush.CheckReplication
	for _, v := range l.o.Policies {
		if r := l.o.Placement.Rings[v.Ring.Name]; r == nil || r.Waiting+len(r.Stranded) == 0 {
			continue
		}
		p := ringpush.Push{Policy: v, Settling: l.o.Settling(v)}
		if names := p.StuckDisks(); names != nil {
			disks = append(disks, names...)
			stuck.Add(v, p.Waiting)
			unblock = p.ExplainWait(l.o)
		}
		if p.Stranded > 0 {
			cause, remedy = "their last copies may be on "+human.Some(ringpush.NameStrandedDisks(l.o, v)), ringpush.RecoverStranded
		}
		if v.Maybe.Len() == 0 {
			lost.Add(v, v.Figures.AtMost.Unreadable-v.Figures.AtLeast.Unreadable)
		}
	}

	if lost.Total > 0 && ringpush.ListBackfilling(l.o) == nil { // else lostPartitions reports it
		l.add("perhaps-unreadable", problem.Critical, time.Time{}, "partitions may be unreadable: up to "+lost.String(), cause, remedy)
	}
	if disks = slices.Compact(slices.Sorted(slices.Values(disks))); disks != nil {
		l.add("rebalance", problem.Warning, time.Time{}, "the rebalance makes no progress on "+human.Some(disks), "partitions still moving: "+stuck.String(), unblock)
		l.affecting(disks)
	}
}

// returnedNodes reports the former nodes that run Swift with an older ring.
func returnedNodes(l *cluster) {
	if l.o.Placement == nil {
		return
	}

	for _, node := range slices.Sorted(maps.Keys(l.o.Placement.Former)) {
		older := l.o.Placement.Former[node].Older
		if _, isMember := l.o.Node(node); older == nil || isMember {
			continue
		}

		label := cmp.Or(l.o.HostOfMember(node), node)
		l.add("returned/"+node, problem.Warning, time.Time{}, "deleted objects may come back: the removed "+label+" runs with old rings",
			"it serves an older version of "+strings.Join(older, ", "),
			"stop Swift on "+label+"; wipe its disks, unless they may hold the last copies of some objects")
	}
}
