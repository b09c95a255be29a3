package swiftrules

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func noTime(*swift.NodeView) time.Time { return time.Time{} }

// reporting returns the nodes that are up and meet a condition.
func (l *cluster) reporting(is func(*swift.NodeView) bool) (out []*swift.NodeView) {
	for _, n := range l.o.Nodes {
		if n.State == swift.Up && n.Facts != nil && is(n) {
			out = append(out, n)
		}
	}
	return out
}

// idleReplicators reports nodes that have never finished a pass for one of their rings.
func idleReplicators(l *cluster) {
	daemon := func(n *swift.NodeView) string {
		for _, p := range l.o.Policies {
			switch r := p.Ring; {
			case r.Quorum().Erasure() && n.Facts.Reconstruction.Null && n.InRing(r.Name):
				return "swift-object-reconstructor"
			case !r.Quorum().Erasure() && n.Facts.Replication.Of(r.Kind).Null && n.InRing(r.Name):
				return "swift-" + string(r.Kind) + "-replicator"
			}
		}
		return ""
	}
	l.each(l.reporting(func(n *swift.NodeView) bool { return daemon(n) != "" }), "no-pass", problem.Warning, noTime,
		func(n *swift.NodeView) string { return daemon(n) + " has never finished a pass" }, "have never finished a replication pass",
		func(n *swift.NodeView) string { return daemon(n) + " never ran, or its recon cache is broken" }, "check that the daemon is running, and read its log")
}

// skippingReplicators reports nodes whose passes finish without looking at their data.
func skippingReplicators(l *cluster) {
	l.each(l.reporting(func(n *swift.NodeView) bool { return n.Skipping != nil }), "empty-pass", problem.Warning, noTime,
		func(n *swift.NodeView) string {
			return "swift-" + string(n.Skipping[0]) + "-replicator replicates nothing"
		}, "replicate nothing",
		func(n *swift.NodeView) string {
			return "the last " + string(n.Skipping[0]) + " pass attempted nothing, although there is data"
		}, "check that the rings have the node's own replication address and port, and that handoffs_only is off")
}

// collisions is how many failures it takes when several nodes send the same database to its new
// place at once. The next pass mends that.
const collisions = 3

// failingReplication reports failed transfers that no other problem explains: a node that
// many of its transfers fail from, or that most other nodes fail to reach.
func failingReplication(l *cluster) {
	accusers := map[*swift.NodeView]int{}
	senders := l.reporting(func(n *swift.NodeView) bool {
		if ailing(n) { // a bad disk of its own fails every transfer
			return false
		}
		accused, failing := map[*swift.NodeView]bool{}, false
		for _, k := range swift.Kinds {
			pass := n.Facts.Replication.Of(k).Value
			failing = failing || k == swift.Object && pass.Stuck() && l.o.DeviceCount().Down == 0
			if pass.Failure == 0 { // recon may still list the victims of earlier passes
				continue
			}
			if k != swift.Object && pass.Failure <= collisions && pass.Synced > 0 {
				continue
			}
			unexplained := pass.Failure
			for address, devices := range pass.Failing {
				switch to := l.o.NodeAt(address); {
				case to == nil:
				case ailing(to):
					for _, count := range devices {
						unexplained -= count
					}
				default:
					accused[to] = true
				}
			}
			failing = failing || unexplained > 0 && unexplained >= pass.Attempted/10
		}
		for to := range accused {
			accusers[to]++
		}
		return failing
	})
	victims := l.reporting(func(n *swift.NodeView) bool { return accusers[n] > 1 && 2*accusers[n] >= len(l.o.Nodes) })
	const do = "check rsyncd and the replication network, and read the replicator's log"
	l.each(victims, "replication-to", problem.Warning, noTime, func(*swift.NodeView) string { return "replication to it fails" }, "cannot be replicated to",
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d nodes failed to reach it in their last pass", accusers[n])
		}, do)
	if len(victims) == 0 {
		l.each(senders, "replication", problem.Warning, noTime, func(*swift.NodeView) string { return "its replication fails" }, "fail to replicate",
			func(*swift.NodeView) string { return "transfers failed in the last pass, so copies may be missing" }, do)
	}
}

// ailing reports whether a node has a fault that is reported on its own.
func ailing(n *swift.NodeView) bool {
	return n.State != swift.Up || len(n.Dead()) > 0 || slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool {
		used, _ := d.Fullness()
		return d.State != swift.DeviceOK || d.Data == swift.Down || used >= ringpush.FullLimit
	})
}

func oldPasses(l *cluster) {
	for _, r := range l.o.Replication {
		if r.Known == 0 || r.Oldest == nil || l.o.Now.Sub(r.OldestAt) < ringpush.PassLimit {
			continue
		}
		what := string(r.Kind) + " replication"
		if r.Erasure {
			what = "reconstruction"
		}
		l.add("pass/"+what, problem.Warning, r.OldestAt.Add(ringpush.PassLimit), fmt.Sprintf("%s: %s finished its last pass %s ago", what, r.Oldest.Label(), human.About(l.o.Now.Sub(r.OldestAt))),
			fmt.Sprintf("%d of %d nodes reported; the limit is %s", r.Known, r.Nodes, human.About(ringpush.PassLimit)), "check that the daemon is running, and read its log")
	}
}

// unservedReplication reports replication addresses at which no server listens.
func unservedReplication(l *cluster) {
	l.each(l.reporting(func(n *swift.NodeView) bool { return len(n.Facts.Unserved) > 0 }), "replication-server", problem.Warning, noTime,
		func(*swift.NodeView) string { return "no server on its replication address" }, "have no server on their replication address",
		func(n *swift.NodeView) string { return "connection refused: " + human.Some(n.Facts.Unserved) },
		"start the replication servers, or correct the replication address and port in the rings")
}
