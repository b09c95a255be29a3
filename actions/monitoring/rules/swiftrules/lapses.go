package swiftrules

import (
	"fmt"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// checkLapses reports the members whose disks may bring deleted objects back, also if they are on hold.
func checkLapses(c *cluster) {
	o := c.overview
	symptom := problem.Swift.Symptom("lapsed")

	var names []string
	for _, n := range o.Nodes {
		lapse := ringpush.FindLapse(n.Devices)
		if lapse == nil {
			continue
		}

		p := problem.Problem{
			ID:       c.idOf(symptom, n.Name),
			Severity: problem.Warning,
			Subject:  o.Target(n),
			Since:    lapse.Began(),
			Text:     lapse.Describe(o.Now),
			Why:      lapse.DescribeReclaimAge() + "; a disk that returns later restores what was deleted",
			Do:       lapse.Advise(o),
		}
		p.Subject.Kind = problem.KindMember
		c.add(p)
		names = append(names, n.Label())
	}

	if len(names) > fewNodes {
		group := c.problems[len(c.problems)-1]
		group.ID = c.idOf(symptom)
		group.Subject.Name = fleet.Fold(names)
		group.Text = fmt.Sprintf("deleted objects may come back: %d of %d nodes have disks that are away for too long", len(names), len(o.Nodes))
		group.Do = "before you bring one back, read the advice for its node"
		c.add(group)
		c.groupLast(len(names))
	}
}

// checkLateReturns says once that old contents are back. Nothing can mend that, so the problem ends by itself.
func checkLateReturns(c *cluster) {
	o := c.overview
	for _, n := range o.Nodes {
		for _, d := range n.Devices {
			if !d.Return.HasOldContents() || !d.Return.IsNews(o.Now, o.ReclaimAge(swift.Object, n)) {
				continue
			}

			p := problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("returned-late"), n.Name),
				Severity: problem.Warning,
				Subject:  o.Target(n),
				Since:    d.Return.LateAt,
				Text:     "deleted objects may have come back: " + ringpush.DescribeLateReturn(d),
				Why:      "that is longer than Swift remembers deletions (reclaim_age)",
				Do:       "delete again what was deleted while it was away",
			}
			p.Subject.Kind = problem.KindMember
			c.add(p)
			break
		}
	}
}
