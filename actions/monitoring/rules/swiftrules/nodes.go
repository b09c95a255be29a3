package swiftrules

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func silentNodes(l *cluster) {
	if l.o.NobodyAnswers {
		l.add("silent", problem.Critical, time.Time{}, fmt.Sprintf("none of the %d nodes answers", len(l.o.Nodes)),
			"probably a network problem between here and the cluster", "try one by hand: curl http://NODE:PORT/healthcheck")
		return
	}
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if _, held := l.quiet[n.Host]; n.State == swift.Down && !(held && n.Host != "") {
			list = append(list, n)
		}
	}
	l.each(list, "silent", problem.Warning, func(n *swift.NodeView) time.Time { return n.Since },
		func(*swift.NodeView) string { return "storage node does not answer" }, "do not answer",
		func(n *swift.NodeView) string { return n.Why }, "check its power; use what-if to see what else is safe to take down")
}

// deadServers reports unreachable servers on nodes that are otherwise up.
func deadServers(l *cluster) {
	found := map[string][]*swift.NodeView{} // keyed by server kinds
	said := map[*swift.NodeView]map[string]swift.Dead{}
	for _, n := range l.o.Nodes {
		if _, held := l.quiet[n.Host]; held && n.Host != "" {
			continue
		}
		for _, d := range n.Dead() {
			k := fmt.Sprint(d.Kinds)
			if said[n] == nil {
				said[n] = map[string]swift.Dead{}
			}
			said[n][k], found[k] = d, append(found[k], n)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(found)) {
		d := said[found[k][0]][k]
		name := swift.Dead{Kinds: d.Kinds}.String()
		l.each(found[k], "server/"+name, problem.Warning, func(*swift.NodeView) time.Time { return time.Time{} },
			func(n *swift.NodeView) string { return said[n][k].Says() }, "have "+name+"s that do not answer",
			func(n *swift.NodeView) string { return fmt.Sprintf("port %d: %s", said[n][k].Ports[0], said[n][k].Why) },
			"check the service and its log; until it answers, its data counts as unavailable")
	}
}

func wrongClocks(l *cluster) {
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.DriftKnown && n.Drift.Abs() > ringpush.DriftLimit {
			list = append(list, n)
		}
	}
	l.each(list, "clock", problem.Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(n *swift.NodeView) string { return "its clock is off by " + human.About(n.Drift.Abs()) }, "have clock drift",
		func(n *swift.NodeView) string {
			return "relative to most nodes; with clock drift, old data can overwrite new"
		}, "check its time sync (NTP)")
}
