// Package swiftrules finds the problems of a Swift cluster.
package swiftrules

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

// Problems returns a cluster's problems, worst first. Hosts in the quiet map are on hold and
// are not reported as unreachable.
func Problems(o *swift.Overview, quiet map[string]string) []problem.Problem {
	l := &cluster{o: o, quiet: quiet}
	for _, look := range clusterLooks {
		look(l)
	}
	problem.Sort(l.out)
	return l.out
}

// cluster collects the problems found in an overview.
type cluster struct {
	o     *swift.Overview
	quiet map[string]string
	out   []problem.Problem
}

// clusterLooks lists the checks, one for each kind of problem.
var clusterLooks = []func(*cluster){
	unreadRings, unmatchedNodes, lostPartitions, silentNodes, deadServers, badDisks, damagedDisks, emptyDisks, stuckRebalances, fullDisks, driftingConf, staleRings, returnedNodes, oldPasses, wrongClocks,
	waitingUpdates, absentCounts, staleCounts, failingDaemons, idleReplicators, skippingReplicators, unservedReplication, failingReplication, driveErrors, oddProxies, deafProxies, openLinks,
}

// add records a cluster-wide problem. id must be unique within the cluster.
func (l *cluster) add(id string, s problem.Severity, since time.Time, text, why, do string) {
	l.out = append(l.out, problem.Problem{ID: "swift/" + l.o.Cluster.Name + "/" + id, Severity: s, System: "swift",
		Subject: l.o.Cluster.Target(), Text: text, Why: why, Do: do, Since: since})
}

// adviseCheck ends the Do of the newest problem with the command that tests the connections.
func (l *cluster) adviseCheck() {
	p := &l.out[len(l.out)-1]
	p.Advise("%s %s", p.Do, advice.Command("check"))
}

// affecting sets the Affects of the newest problem.
func (l *cluster) affecting(names []string) { l.out[len(l.out)-1].Affects = names }

// on records a problem on one node.
func (l *cluster) on(n *swift.NodeView, id string, s problem.Severity, since time.Time, text, why, do string) {
	l.add(id+"/"+n.Name, s, since, text, why, do)
	l.out[len(l.out)-1].Subject = l.o.Target(n)
}

// each records a problem shared by several nodes: once per node if there are only a few,
// and otherwise once for the cluster.
func (l *cluster) each(list []*swift.NodeView, id string, s problem.Severity, since func(*swift.NodeView) time.Time,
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

// offer makes a command the Do of the newest problem, unless that is nil.
func (l *cluster) offer(lead string, command *advice.Advice) {
	if command != nil {
		l.out[len(l.out)-1].Advise("%s: %s", lead, command)
	}
}
