package causes

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// GroupUnderPowerLoss attributes lost Swift partitions and services to the power loss that caused them.
// problems must already have been processed by problem.Sort and Explain.
func GroupUnderPowerLoss(f *fleet.Fleet, problems []problem.Problem, clusters []*swift.Overview, services []deployed.Service) []problem.Problem {
	var dark []string // newest outage first
	causes := map[string]problem.ID{}
	for _, p := range problems {
		for _, h := range p.DarkHosts {
			dark = append(dark, h)
			causes[h] = p.ID
		}
	}

	if dark == nil {
		return problems
	}

	for _, o := range clusters {
		if i := slices.IndexFunc(dark, func(h string) bool { return len(o.NodesOf(h)) > 0 }); i >= 0 {
			blamePartitions(problems, o, dark, causes[dark[i]])
			problems = addNodesWithoutPower(problems, o, dark, causes)
		}
	}

	for i := range services {
		if p, ok := describeServiceWithoutPower(f, &services[i], causes); ok {
			problems = append(problems, p)
		}
	}
	return problems
}

// blamePartitions groups lost partitions under their cause, but only if powering the hosts
// back on would restore all of the partitions. Otherwise they remain a separate problem.
func blamePartitions(problems []problem.Problem, o *swift.Overview, dark []string, cause problem.ID) {
	quorum := indexOf(problems, problem.BelowQuorum.Of(o.Cluster.Name))
	if quorum >= 0 && o.WithHosts(dark).BelowQuorum == 0 {
		problems[quorum].Cause = cause
	}

	unreadable := indexOf(problems, problem.PartitionsUnreadable.Of(o.Cluster.Name))
	if unreadable >= 0 && o.WithHosts(dark).Unreadable == 0 {
		problems[unreadable].Cause = cause
	}
}

// addNodesWithoutPower adds a problem for each storage node on a powered-off host. Otherwise, when
// many nodes are down, they would share one cluster-wide problem, which cannot be listed
// under a single host.
func addNodesWithoutPower(problems []problem.Problem, o *swift.Overview, dark []string, causes map[string]problem.ID) []problem.Problem {
	for _, h := range dark {
		for _, n := range o.NodesOf(h) {
			id := problem.NodeSilent.Of(o.Cluster.Name, n.Name)
			if n.State == swift.Down && indexOf(problems, id) < 0 {
				problems = append(problems, problem.Problem{
					ID:       id,
					Severity: problem.Warning,
					System:   "swift",
					Subject:  o.Target(n),
					Text:     "storage node is down",
					Why:      n.Why,
					Since:    n.Since,
					Cause:    causes[h],
				})
			}
		}
	}
	return problems
}

// describeServiceWithoutPower reports how the powered-off hosts affect a service.
func describeServiceWithoutPower(f *fleet.Fleet, svc *deployed.Service, causes map[string]problem.ID) (p problem.Problem, ok bool) {
	lost := 0
	engines := svc.EnginesOf(svc.Live)
	for _, name := range engines {
		if e, _ := f.Engine(name); causes[e.Host] != "" {
			lost = lost + 1
			p.Cause = causes[e.Host]
		}
	}

	p.ID = problem.ServiceWithoutPower.Of(svc.Name)
	p.System = "services"
	p.Subject = svc.Target()
	p.Why = "it runs on " + strings.Join(engines, ", ")
	p.Do = "power the host on"
	p.Severity = problem.Warning
	p.Text = fmt.Sprintf("has lost %d of its %d engines", lost, len(engines))
	if lost == len(engines) {
		p.Severity = problem.Critical
		p.Text = "is down"
	}
	return p, lost > 0
}
