package impact

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// ClusterTarget returns the target that identifies c in actions and screens.
func ClusterTarget(c fleet.Cluster) fleet.Target {
	return fleet.Target{Kind: fleet.KindCluster, Name: c.Name, Site: c.Site, Environment: c.Environment}
}

// Alert thresholds for a Swift cluster. The replication and clock limits match the alert
// rules published for large clusters.
const (
	PassLimit  = 3 * time.Hour      // age of the oldest completed replication pass
	FullWithin = 3 * 24 * time.Hour // projected time until a disk is full
	FullLimit  = swift.FullLimit    // fraction of a disk's size
	DriftLimit = 5 * time.Second    // clock drift on a node; Swift orders writes by timestamp
	asyncLimit = 100                // threshold for async pendings that are not draining
	asyncLeast = 10                 // likewise, on a node that had almost none
)

// Swift returns a cluster's problems, worst first. Hosts in the quiet map are on hold and
// are not reported as unreachable.
func Swift(o *swift.Overview, quiet map[string]string) []Problem {
	l := &cluster{o: o, quiet: quiet}
	for _, look := range clusterLooks {
		look(l)
	}
	Sort(l.out)
	return l.out
}

// cluster collects the problems found in an overview.
type cluster struct {
	o     *swift.Overview
	quiet map[string]string
	out   []Problem
}

// clusterLooks lists the checks, one for each kind of problem.
var clusterLooks = []func(*cluster){
	unreadRings, unmatchedNodes, lostPartitions, silentNodes, deadServers, badDisks, damagedDisks, emptyDisks, stuckRebalances, fullDisks, driftingConf, staleRings, returnedNodes, oldPasses, wrongClocks,
	waitingUpdates, absentCounts, staleCounts, failingDaemons, idleReplicators, skippingReplicators, unservedReplication, failingReplication, driveErrors, oddProxies, deafProxies, openLinks,
}

// add records a cluster-wide problem. id must be unique within the cluster.
func (l *cluster) add(id string, s Severity, since time.Time, text, why, do string) {
	l.out = append(l.out, Problem{ID: "swift/" + l.o.Cluster.Name + "/" + id, Severity: s, System: "swift",
		Subject: ClusterTarget(l.o.Cluster), Text: text, Why: why, Do: do, Since: since})
}

// adviseCheck ends the Do of the newest problem with the command that tests the connections.
func (l *cluster) adviseCheck() {
	p := &l.out[len(l.out)-1]
	p.Advise("%s %s", p.Do, checkConnections)
}

// affecting sets the Affects of the newest problem.
func (l *cluster) affecting(names []string) { l.out[len(l.out)-1].Affects = names }

// on records a problem on one node.
func (l *cluster) on(n *swift.NodeView, id string, s Severity, since time.Time, text, why, do string) {
	l.add(id+"/"+n.Name, s, since, text, why, do)
	l.out[len(l.out)-1].Subject = l.o.Target(n)
}

// each records a problem shared by several nodes: once per node if there are only a few,
// and otherwise once for the cluster.
func (l *cluster) each(list []*swift.NodeView, id string, s Severity, since func(*swift.NodeView) time.Time,
	one func(*swift.NodeView) string, many string, why func(*swift.NodeView) string, do string) {
	const few = 2
	for _, n := range list {
		l.on(n, id, s, since(n), one(n), why(n), do)
	}
	if len(list) <= few {
		return
	}

	names := make([]string, len(list))
	first := since(list[0])
	for i, n := range list {
		names[i] = n.Label()
		if at := since(n); at.Before(first) {
			first = at
		}
	}
	l.add(id, s, first, fmt.Sprintf("%d of %d nodes %s", len(list), len(l.o.Nodes), many), fleet.Fold(names)+"; "+why(list[0]), do)
	l.group(len(list))
}

// group makes the newest problem the group of the count problems before it.
func (l *cluster) group(count int) {
	last := len(l.out) - 1
	l.out[last].Members = slices.Clone(l.out[last-count : last])
	l.out = slices.Delete(l.out, last-count, last)
}

// names maps addresses to node labels.
func (l *cluster) names(members []string) []string {
	out := make([]string, len(members))
	for i, m := range members {
		if out[i] = m; !strings.HasPrefix(m, swift.ProxyMember) {
			if n, ok := l.o.Node(m); ok {
				out[i] = n.Label()
			}
		}
	}
	return out
}

// about formats d rounded to a single unit.
func about(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}
