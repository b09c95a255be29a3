package impact

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/vms"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Outage is what some effects take down at the same time.
type Outage struct {
	Hosts       []string
	DaemonHosts []string // hosts with a daemon down, which may be one of Swift's
	EngineHosts []string // hosts whose Docker daemon is down
	Instances   []fleet.Target
	Containers  []fleet.Target

	drained map[string]bool // the containers that leave their proxies first, by ID
}

// Drained is the Detail of an effect on a container whose users move to other replicas before it goes down.
type Drained struct{}

// OutageOf returns what is down while all the effects are in place.
func OutageOf(effects []actions.Effect) (o Outage) {
	o.drained = map[string]bool{}
	for _, e := range effects {
		if _, isDrained := e.Detail.(Drained); isDrained {
			o.drained[e.Target.ID] = true
		}
	}

	for _, t := range actions.TargetsOf(effects, actions.Effect.Interrupts) {
		switch t.Kind {
		case fleet.KindHost:
			o.Hosts = append(o.Hosts, t.Name)
		case fleet.KindInstance:
			o.Instances = append(o.Instances, t)
		case fleet.KindContainer:
			o.Containers = append(o.Containers, t)
		case fleet.KindUnit:
			o.DaemonHosts = append(o.DaemonHosts, t.Scope)
			if survey.IsEngineUnit(t.Name) {
				o.EngineHosts = append(o.EngineHosts, t.Scope)
			}
		}
	}
	return o
}

func setOf(lists ...[]string) map[string]bool {
	set := map[string]bool{}
	for _, name := range slices.Concat(lists...) {
		set[name] = true
	}
	return set
}

// MachineLoss returns what goes down with the outage's hosts and instances, and what is spared.
func (o Outage) MachineLoss(f *fleet.Fleet, s *watch.State, now time.Time) ([]Loss, []Spared) {
	losses := o.groupLosses(f, s)
	f, guests := vms.AsHosts(f, s, o.Instances)
	hosts := slices.Concat(o.Hosts, guests)
	if len(hosts) == 0 {
		return nil, nil
	}

	losses = append(losses, findLosses(f, s, hosts, now)...)
	for _, t := range o.Instances {
		if box := SandboxOf(s, t); box != nil {
			losses = append(losses, loss("sandboxes/down", "warn", box.Name, "this sandbox goes down: ask "+cmp.Or(box.Owner, "its owner")+" first"))
		}
	}
	return losses, HostSpared(f, s, hosts, losses, now)
}

// DaemonLoss returns the warnings and blocks for the outage's daemons. Ringside cannot tell which
// daemons a storage node needs, so any of them counts as the whole node.
func (o Outage) DaemonLoss(f *fleet.Fleet, s *watch.State, now time.Time) (losses []Loss) {
	if len(o.DaemonHosts) == 0 {
		return nil
	}
	for _, l := range partitionsOn(f, s, setOf(o.DaemonHosts), now) {
		if !l.Unchecked() {
			l.Text = "with daemons down on " + fleet.Fold(o.DaemonHosts) + ", " + l.Text
		}
		losses = append(losses, l)
	}

	if hosts := setOf(o.EngineHosts); len(hosts) > 0 {
		losses = slices.Concat(losses, containersOn(f, s, hosts, now), servicesOn(f, s, hosts, now), sandboxesOn(f, s, hosts, now))
	}
	return slices.DeleteFunc(losses, func(l Loss) bool { return l.Level == "note" })
}

// ServiceLoss returns what services lose by the outage, whether with containers, machines or their hosts.
func (o Outage) ServiceLoss(f *fleet.Fleet, s *watch.State, effect string) []Loss {
	ofMachines := o.groupLosses(f, s)
	f, hosts := o.allHosts(f, s)
	down := setOf(hosts, o.EngineHosts)
	containers := map[string]bool{}
	for _, t := range o.Containers {
		containers[t.ID] = true
	}

	for _, e := range f.Engines {
		facts, _ := docker.Latest(s, e.Name)
		if facts != nil && down[e.Host] {
			for _, c := range facts.Containers {
				containers[c.ID] = true
			}
		}
	}
	return append(LiveLoss(deployed.Services(f, s), containers, o.drained, effect), ofMachines...)
}

// Harms returns the losses that users would notice.
func (o Outage) Harms(f *fleet.Fleet, s *watch.State, now time.Time) []Loss {
	losses := o.ServiceLoss(f, s, "goes down")

	f, hosts := o.allHosts(f, s)
	if nodes := setOf(hosts, o.DaemonHosts); len(nodes) > 0 {
		losses = append(losses, partitionsOn(f, s, nodes, now)...)
	}
	return slices.DeleteFunc(losses, func(l Loss) bool { return !l.HarmsUsers() })
}

// allHosts returns the hosts that are down, with instances and the guests of hypervisors; see AsHosts.
func (o Outage) allHosts(f *fleet.Fleet, s *watch.State) (*fleet.Fleet, []string) {
	f, guests := vms.AsHosts(f, s, o.Instances)
	return vms.WithGuests(f, s, slices.Concat(o.Hosts, guests))
}

// HarmsUsers reports whether a service goes down, or Swift may lose more than a spare replica.
func (l Loss) HarmsUsers() bool { return l.HarmsPartitions() || l.ID == "services/outage" }

// MannerText says how a container goes down, for the text of a finding.
func MannerText(m actions.Manner) string {
	switch m {
	case actions.ByPause:
		return "is paused"
	case actions.ByRestart, actions.ByReplacement:
		return "restarts"
	}
	return "goes down"
}
