package swiftrules

import (
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
)

func lostPartitions(l *cluster) {
	var lost, weak, doubtful ringpush.PartitionCounts
	for _, p := range l.o.Policies {
		c := p.Figures.AtLeast
		doubtful.Add(p, p.Figures.AtMost.Unreadable-c.Unreadable)
		lost.Add(p, c.Unreadable)
		weak.Add(p, c.BelowQuorum-c.Unreadable)
	}
	why := "no node or disk is down"
	if off := ringpush.ListDown(l.o); off != nil {
		why = "down: " + human.Some(off)
	}
	if lost.Total > 0 {
		l.add("unreadable", problem.Critical, time.Time{}, "partitions are unreadable: "+lost.String(), "all their primaries are down; "+why, "bring back one of their nodes or disks; press 4 to see which are down")
	}
	if empty := ringpush.ListBackfilling(l.o); doubtful.Total > 0 && len(empty) > 0 && l.o.NodeCount().Unknown == 0 {
		l.add("perhaps-unreadable", problem.Critical, time.Time{}, "partitions may be unreadable: up to "+doubtful.String(), "their last copies are on disks that are still backfilling: "+human.Some(ringpush.NameDisks(empty))+"; "+why,
			"bring back a node or disk that has them")
	}
	if weak.Total > 0 {
		l.add("quorum", problem.Critical, time.Time{}, "below primary quorum: "+weak.String()+"; "+weak.DescribeWrites(), why, "take nothing else down; press 4 to see what is down")
	}
}
