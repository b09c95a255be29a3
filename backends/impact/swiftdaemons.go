package impact

import (
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// failingDaemons reports sharder and relinker errors. The relinker's figures stay in a
// node's cache indefinitely, so they count only during a partition power change.
func failingDaemons(l *cluster) {
	relinking := slices.ContainsFunc(l.o.Policies, func(p *swift.PolicyView) bool { return p.Ring.NextPartPower() > 0 })
	var sharders, relinkers []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.Facts == nil {
			continue
		}
		if n.Facts.Sharding.Value.Failure > 0 {
			sharders = append(sharders, n)
		}
		if relinking && n.Facts.Relinker.Value.Errors > 0 {
			relinkers = append(relinkers, n)
		}
	}
	unknown := func(*swift.NodeView) time.Time { return time.Time{} }
	l.each(sharders, "sharder", Warning, unknown,
		func(n *swift.NodeView) string {
			return "the sharder failed on " + fleet.Count(int(n.Facts.Sharding.Value.Failure), "container")
		}, "have a failing sharder",
		func(*swift.NodeView) string {
			return "in its last cycle; large containers stay slow until they are sharded"
		},
		"check the log of swift-container-sharder")
	l.each(relinkers, "relinker", Warning, unknown,
		func(n *swift.NodeView) string {
			return "the relinker reports " + fleet.Count(int(n.Facts.Relinker.Value.Errors), "error")
		}, "have relinker errors",
		func(*swift.NodeView) string { return "objects that were not relinked become unreadable on this node" },
		"run swift-object-relinker again before the next step of the partition power change")
}
