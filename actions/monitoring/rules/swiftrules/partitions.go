package swiftrules

import (
	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
)

func checkPartitions(c *cluster) {
	var lost, weak, doubtful ringpush.PartitionCounts
	for _, p := range c.overview.Policies {
		surely := p.Figures.AtLeast
		doubtful.Add(p, p.Figures.AtMost.Unreadable-surely.Unreadable)
		lost.Add(p, surely.Unreadable)
		weak.Add(p, surely.BelowQuorum-surely.Unreadable)
	}

	why := "no node or disk is down"
	if off := ringpush.ListDown(c.overview); off != nil {
		why = "down: " + human.Some(off)
	}
	if lost.Total > 0 {
		c.add(problem.Problem{
			ID:       c.idOf(problem.PartitionsUnreadable),
			Severity: problem.Critical,
			Text:     "partitions are unreadable: " + lost.String(),
			Why:      "all their primaries are down; " + why,
			Do:       "bring back one of their nodes or disks",
		})
	}

	if empty := ringpush.ListBackfilling(c.overview); doubtful.Total > 0 && len(empty) > 0 && c.overview.NodeCount().Unknown == 0 {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("perhaps-unreadable")),
			Severity: problem.Critical,
			Text:     "partitions may be unreadable: up to " + doubtful.String(),
			Why:      "their last copies are on disks that are still backfilling: " + human.Some(ringpush.NameDisks(empty)) + "; " + why,
			Do:       "bring back a node or disk that has them",
		})
	}

	if weak.Total > 0 {
		c.add(problem.Problem{
			ID:       c.idOf(problem.BelowQuorum),
			Severity: problem.Critical,
			Text:     "below primary quorum: " + weak.String() + "; " + weak.DescribeWrites(),
			Why:      why,
			Do:       "take nothing else down, and bring back what is down",
		})
	}
}
