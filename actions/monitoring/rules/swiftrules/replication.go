package swiftrules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// selectNodes returns the nodes that are up and meet a condition.
func (c *cluster) selectNodes(is func(*swift.NodeView) bool) (out []*swift.NodeView) {
	for _, n := range c.overview.Nodes {
		if n.State == swift.Up && n.Facts != nil && is(n) {
			out = append(out, n)
		}
	}
	return out
}

// checkReplicatorsRun reports nodes that have never finished a pass for one of their rings.
func checkReplicatorsRun(c *cluster) {
	daemon := func(n *swift.NodeView) string {
		for _, p := range c.overview.Policies {
			switch r := p.Ring; {
			case r.Quorum().Erasure() && n.Facts.Reconstruction.Null && n.InRing(r.Name):
				return "swift-object-reconstructor"
			case !r.Quorum().Erasure() && n.Facts.Replication.Of(r.Kind).Null && n.InRing(r.Name):
				return "swift-" + string(r.Kind) + "-replicator"
			}
		}
		return ""
	}

	nodes := c.selectNodes(func(n *swift.NodeView) bool { return daemon(n) != "" })
	c.addForNodes(nodes, nodeProblem{
		symptom:    problem.Swift.Symptom("no-pass"),
		severity:   problem.Warning,
		text:       func(n *swift.NodeView) string { return daemon(n) + " has never finished a pass" },
		textOfMany: "have never finished a replication pass",
		why:        func(n *swift.NodeView) string { return daemon(n) + " never ran, or its recon cache is broken" },
		do:         "check that the daemon is running, and read its log",
	})
}

// checkEmptyPasses reports nodes whose passes finish without looking at their data. If all disks of
// a node are still backfilling, its data may have arrived after the pass.
func checkEmptyPasses(c *cluster) {
	hasFilled := func(d *swift.DeviceView) bool { return d.Data != swift.Down }
	nodes := c.selectNodes(func(n *swift.NodeView) bool { return n.Skipping != nil && slices.ContainsFunc(n.Devices, hasFilled) })
	c.addForNodes(nodes, nodeProblem{
		symptom:  problem.Swift.Symptom("empty-pass"),
		severity: problem.Warning,
		text: func(n *swift.NodeView) string {
			return "swift-" + string(n.Skipping[0]) + "-replicator replicates nothing"
		},
		textOfMany: "replicate nothing",
		why: func(n *swift.NodeView) string {
			return "the last " + string(n.Skipping[0]) + " pass attempted nothing, although there is data"
		},
		do: "check that the rings have the node's own replication address and port, and that handoffs_only is off",
	})
}

// checkTransfers reports failed transfers that no other problem explains: a node that
// many of its transfers fail from, or that most other nodes fail to reach.
func checkTransfers(c *cluster) {
	accusers := map[*swift.NodeView]int{}
	senders := c.selectNodes(func(n *swift.NodeView) bool {
		if hasOwnFault(n) { // a bad disk of its own fails every transfer
			return false
		}

		isExcused := func(to *swift.NodeView) bool {
			return hasOwnFault(to) || to.HasReturnedSince(findEarliestFailingPass(n))
		}
		accused := map[*swift.NodeView]bool{}
		for _, k := range swift.Kinds {
			pass := n.Facts.Replication.Of(k).Value
			if pass.Failure == 0 || pass.HasCollisions(k) { // recon may still list the victims of earlier passes
				continue
			}
			for address := range pass.Failing {
				if to := c.overview.NodeAt(address); to != nil && !isExcused(to) {
					accused[to] = true
				}
			}
		}

		for to := range accused {
			accusers[to]++
		}

		isStuck := n.Facts.Replication.Object.Value.Stuck() && c.overview.DeviceCount().Down == 0
		return isStuck || c.overview.FailsToReplicate(n, isExcused)
	})

	victims := c.selectNodes(func(n *swift.NodeView) bool { return accusers[n] > 1 && 2*accusers[n] >= len(c.overview.Nodes) })
	const do = "check rsyncd and the replication network, and read the replicator's log"
	c.addForNodes(victims, nodeProblem{
		symptom:    problem.Swift.Symptom("replication-to"),
		severity:   problem.Warning,
		text:       always("replication to it fails"),
		textOfMany: "cannot be replicated to",
		why: func(n *swift.NodeView) string {
			return fmt.Sprintf("%d nodes failed to reach %s in their last pass", accusers[n], nameFailingDisks(c.overview, n))
		},
		do: "check those disks, then rsyncd and the replication network; read the replicator's log",
	})

	if len(victims) == 0 {
		c.addForNodes(senders, nodeProblem{
			symptom:    problem.Swift.Symptom("replication"),
			severity:   problem.Warning,
			text:       always("its replication fails"),
			textOfMany: "fail to replicate",
			why: func(n *swift.NodeView) string {
				return "transfers" + nameTargets(c.overview, n) + " failed in the last pass, so copies may be missing"
			},
			do: do,
		})
	}
}

// findEarliestFailingPass returns when the first of a node's last passes with failures began.
func findEarliestFailingPass(n *swift.NodeView) time.Time {
	earliest := n.At
	for _, k := range swift.Kinds {
		pass := n.Facts.Replication.Of(k).Value
		if began := pass.Last.Add(-pass.Took); pass.Failure > 0 && began.Before(earliest) {
			earliest = began
		}
	}
	return earliest
}

// hasOwnFault reports whether a node has a fault that is reported on its own.
func hasOwnFault(n *swift.NodeView) bool {
	return n.IsAway() || slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool {
		used, _ := d.Fullness()
		return d.State != swift.DeviceOK || d.Data == swift.Down || used >= ringpush.FullLimit
	})
}

func checkAgeOfPasses(c *cluster) {
	for _, r := range c.overview.Replication {
		if r.Known == 0 || r.Oldest == nil {
			continue
		}
		if r.Oldest.State != swift.Up && ringpush.FindLapse(r.Oldest.Devices) != nil { // its daemon must not be started
			continue
		}

		limit := ringpush.PassLimit
		do := "check that the daemon is running, and read its log"
		if reclaimAge := c.overview.ReclaimAge(r.Kind, r.Oldest); c.mayHaveMissedDeletions(r, reclaimAge) {
			limit = min(limit, reclaimAge)
			do += "; if the node was down that long, deleted objects may come back"
		}
		if c.overview.Now.Sub(r.OldestAt) < limit {
			continue
		}

		what := string(r.Kind) + " replication"
		if r.Erasure {
			what = "reconstruction"
		}

		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("pass"), what),
			Severity: problem.Warning,
			Since:    r.OldestAt.Add(limit),
			Text:     fmt.Sprintf("%s: %s finished its last pass %s ago", what, r.Oldest.Label(), human.About(c.overview.Now.Sub(r.OldestAt))),
			Why:      fmt.Sprintf("%d of %d nodes reported; the limit is %s", r.Known, r.Nodes, human.About(limit)),
			Do:       do,
		})
	}
}

// mayHaveMissedDeletions reports whether the node with the oldest pass answers, has data, and has not
// replicated for reclaim_age.
func (c *cluster) mayHaveMissedDeletions(r swift.ReplicationView, reclaimAge time.Duration) bool {
	o := c.overview
	hasOtherCopies := slices.ContainsFunc(o.Policies, func(v *swift.PolicyView) bool { return v.Ring.Kind == r.Kind && v.Ring.Replicas() > 1 })
	answersWithData := r.Oldest.State == swift.Up && o.MayHaveData(r.Oldest)
	return hasOtherCopies && answersWithData && o.Now.Sub(r.OldestAt) >= reclaimAge
}

// checkReplicationServers reports replication addresses at which no server listens.
func checkReplicationServers(c *cluster) {
	nodes := c.selectNodes(func(n *swift.NodeView) bool { return len(n.Facts.Unserved) > 0 })
	c.addForNodes(nodes, nodeProblem{
		symptom:    problem.Swift.Symptom("replication-server"),
		severity:   problem.Warning,
		text:       always("no server on its replication address"),
		textOfMany: "have no server on their replication address",
		why:        func(n *swift.NodeView) string { return "connection refused: " + human.Some(n.Facts.Unserved) },
		do:         "start the replication servers, or correct the replication address and port in the rings",
	})
}

// nameFailingDisks returns the disks of a node that other nodes name in their failures.
func nameFailingDisks(o *swift.Overview, n *swift.NodeView) string {
	var names []string
	for _, v := range o.Victims {
		if v.Node == n {
			names = append(names, n.Label()+"/"+v.Device)
		}
	}
	slices.Sort(names)
	return cmp.Or(human.Some(names), "it")
}

// nameTargets returns " to sw2/d1", for the disks that a node's last passes have failed to reach, or "".
func nameTargets(o *swift.Overview, n *swift.NodeView) string {
	var names []string
	for _, k := range swift.Kinds {
		pass := n.Facts.Replication.Of(k).Value
		for address, disks := range pass.Failing {
			if to := o.NodeAt(address); to != nil && pass.Failure > 0 {
				for disk := range disks {
					names = append(names, to.Label()+"/"+disk)
				}
			}
		}
	}
	if names == nil {
		return ""
	}
	slices.Sort(names)
	return " to " + human.Some(slices.Compact(names))
}
