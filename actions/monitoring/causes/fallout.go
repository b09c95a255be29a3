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
// problems must already have been processed by Sort and Explain.
func GroupUnderPowerLoss(f *fleet.Fleet, problems []problem.Problem, clusters []*swift.Overview, services []deployed.Service) []problem.Problem {
	var dark []string // newest outage first
	causes := map[string]string{}
	for _, p := range problems {
		for _, h := range p.DarkHosts {
			dark, causes[h] = append(dark, h), p.ID
		}
	}
	if dark == nil {
		return problems
	}
	for _, o := range clusters {
		if i := slices.IndexFunc(dark, func(h string) bool { return len(o.NodesOf(h)) > 0 }); i >= 0 {
			blamePartitions(problems, o, dark, causes[dark[i]])
			problems = darkNodes(problems, o, dark, causes)
		}
	}
	for i := range services {
		if p, ok := stranded(f, &services[i], causes); ok {
			problems = append(problems, p)
		}
	}
	return problems
}

// blamePartitions groups lost partitions under their cause, but only if powering the hosts
// back on would restore all of the partitions. Otherwise they remain a separate problem.
func blamePartitions(problems []problem.Problem, o *swift.Overview, dark []string, cause string) {
	prefix := "swift/" + o.Cluster.Name + "/"
	for i := range problems {
		p := &problems[i]
		if p.ID != prefix+"quorum" && p.ID != prefix+"unreadable" {
			continue
		}
		if left := o.WithHosts(dark); p.ID == prefix+"quorum" && left.BelowQuorum == 0 || p.ID == prefix+"unreadable" && left.Unreadable == 0 {
			p.Cause = cause
		}
	}
}

// darkNodes adds a problem for each storage node on a powered-off host. Otherwise, when
// many nodes are down, they would share one cluster-wide problem, which cannot be listed
// under a single host.
func darkNodes(problems []problem.Problem, o *swift.Overview, dark []string, causes map[string]string) []problem.Problem {
	for _, h := range dark {
		for _, n := range o.NodesOf(h) {
			id := "swift/" + o.Cluster.Name + "/silent/" + n.Name
			if n.State == swift.Down && !slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.ID == id }) {
				problems = append(problems, problem.Problem{ID: id, Severity: problem.Warning, System: "swift", Subject: o.Target(n), Text: "storage node is down", Why: n.Why, Since: n.Since, Cause: causes[h]})
			}
		}
	}
	return problems
}

// stranded reports how the powered-off hosts affect a service.
func stranded(f *fleet.Fleet, svc *deployed.Service, causes map[string]string) (p problem.Problem, ok bool) {
	lost, engines := 0, svc.EnginesOf(svc.Live)
	for _, name := range engines {
		if e, _ := f.Engine(name); causes[e.Host] != "" {
			lost, p.Cause = lost+1, causes[e.Host]
		}
	}
	p.ID, p.System, p.Subject = "service/dark/"+svc.Name, "services", svc.Target()
	p.Why, p.Do = "it runs on "+strings.Join(engines, ", "), "power the host on"
	p.Severity, p.Text = problem.Warning, fmt.Sprintf("has lost %d of its %d engines", lost, len(engines))
	if lost == len(engines) {
		p.Severity, p.Text = problem.Critical, "is down"
	}
	return p, lost > 0
}
