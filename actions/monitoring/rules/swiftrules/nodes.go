package swiftrules

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

func checkNodesAnswer(c *cluster) {
	if c.overview.NobodyAnswers {
		c.add(problem.Problem{
			ID:       c.idOf(problem.NodeSilent),
			Severity: problem.Critical,
			Text:     fmt.Sprintf("none of the %d nodes answers", len(c.overview.Nodes)),
			Why:      "probably a network problem between here and the cluster",
			Do:       "try one by hand: curl http://NODE:PORT/healthcheck",
		})
		return
	}

	var list []*swift.NodeView
	for _, n := range c.overview.Nodes {
		if _, held := c.quiet[n.Host]; n.State == swift.Down && !(held && n.Host != "") {
			list = append(list, n)
		}
	}

	c.addForNodes(list, nodeProblem{
		symptom:    problem.NodeSilent,
		severity:   problem.Warning,
		since:      func(n *swift.NodeView) time.Time { return n.Since },
		text:       always("storage node does not answer"),
		textOfMany: "do not answer",
		why:        explainSilence,
		do:         "check its power; use what-if to see what else is safe to take down",
	})
}

func explainSilence(n *swift.NodeView) string {
	if n.IsDownForAnUnknownTime() {
		return n.Why + "; down for an unknown time"
	}
	return n.Why
}

// checkServersAnswer reports unreachable servers on nodes that are otherwise up.
func checkServersAnswer(c *cluster) {
	found := map[string][]*swift.NodeView{} // keyed by server kinds
	deadOn := map[*swift.NodeView]map[string]swift.Dead{}
	for _, n := range c.overview.Nodes {
		if _, held := c.quiet[n.Host]; held && n.Host != "" {
			continue
		}
		for _, d := range n.Dead() {
			k := fmt.Sprint(d.Kinds)
			if deadOn[n] == nil {
				deadOn[n] = map[string]swift.Dead{}
			}
			deadOn[n][k] = d
			found[k] = append(found[k], n)
		}
	}

	for _, k := range slices.Sorted(maps.Keys(found)) {
		d := deadOn[found[k][0]][k]
		name := swift.Dead{Kinds: d.Kinds}.String()
		do := "check the service and its log; until it answers, its data counts as unavailable"
		if d.WrongKind {
			do = "correct the port in the rings, or the server's bind_port; until then, its data counts as unavailable"
		}
		c.addForNodes(found[k], nodeProblem{
			symptom:    problem.Swift.Symptom("server"),
			details:    []string{name},
			severity:   problem.Warning,
			text:       func(n *swift.NodeView) string { return deadOn[n][k].Says() },
			textOfMany: "have " + name + "s that do not answer",
			why: func(n *swift.NodeView) string {
				return fmt.Sprintf("port %d: %s", deadOn[n][k].Ports[0], deadOn[n][k].Why)
			},
			do: do,
		})
	}
}

// checkNodesReport reports the nodes that were asked and are not down, but whose disks are unknown.
func checkNodesReport(c *cluster) {
	if c.overview.NobodyAnswers {
		return
	}

	var list, atWork []*swift.NodeView
	for _, n := range c.overview.Nodes {
		switch _, held := c.quiet[n.Host]; {
		case held && n.Host != "":
		case n.IsAtWork:
			atWork = append(atWork, n)
		case explainUnreported(n) != "":
			list = append(list, n)
		}
	}

	c.addForNodes(atWork, nodeProblem{
		symptom:    problem.Swift.Symptom("unreachable"),
		severity:   problem.Warning,
		text:       always("Ringside cannot reach its Swift ports, so its state is unknown"),
		textOfMany: "work, but Ringside cannot reach them",
		why:        explainUnreported,
		do:         "let this machine through the firewall to the ports in the rings",
	})
	c.addForNodes(list, nodeProblem{
		symptom:    problem.Swift.Symptom("unreported"),
		severity:   problem.Warning,
		text:       always("the state of its disks is unknown"),
		textOfMany: "do not report their disks",
		why:        explainUnreported,
		do:         "check recon and the kernel log there: a failing disk can stall or fail its answers",
	})
}

func explainUnreported(n *swift.NodeView) string {
	if n.State == swift.Unknown && n.Err != nil {
		return n.Why
	}
	if n.State != swift.Up {
		return ""
	}

	for _, d := range n.Devices {
		switch {
		case d.State == swift.NotKnown:
			return d.Why
		case d.IsUnmeasured():
			return "it has not reported their used space: " + fleet.Reason(n.Facts.Usage.Err)
		}
	}
	return ""
}

func checkClocks(c *cluster) {
	var list []*swift.NodeView
	for _, n := range c.overview.Nodes {
		if n.DriftKnown && n.Drift.Abs() > ringpush.DriftLimit {
			list = append(list, n)
		}
	}
	c.addForNodes(list, nodeProblem{
		symptom:    problem.Swift.Symptom("clock"),
		severity:   problem.Warning,
		text:       func(n *swift.NodeView) string { return "its clock is off by " + human.About(n.Drift.Abs()) },
		textOfMany: "have clock drift",
		why:        always("relative to most nodes; with clock drift, old data can overwrite new"),
		do:         "check its time sync (NTP)",
	})
}
