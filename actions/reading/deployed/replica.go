package deployed

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Replica is one of the things that serve a colour's users: a web container, or a machine. It has what the gate,
// the swap and the watch judge, so that they need not know its kind.
type Replica struct {
	Target  fleet.Target // without an environment. Its Scope is the engine or the cloud
	Release Release
	Order   string // sorts replicas by when they were deployed
	Nth     int    // in its location, from 1
	Address string // of a machine, as host:port, if it has one; the configuration has that of a container

	Status   string // in its own system's words: "running", "exited"
	Runs     bool
	IsActive bool   // it runs, is paused, or is about to run
	Ending   string // how it has ended: "exited with code 1"; "" if it has not
	Trouble  string // why it does not do its work, or ""

	// A machine has no health check, and nothing restarts it.
	IsUnhealthy, IsStarting bool
	Restarts                int
	Started                 time.Time
}

// String returns "tokyo-1/web-blue-1ma19wa4wxwbr".
func (r Replica) String() string { return r.Target.Scope + "/" + r.Target.Name }

// TargetIn returns the replica as the target of one of a service's steps.
func (r Replica) TargetIn(s fleet.Service) fleet.Target {
	t := r.Target
	t.Environment = s.Environment
	return t
}

// ContainerReplica returns a container on an engine as a replica.
func ContainerReplica(engine string, c *docker.Container) Replica {
	r := Replica{
		Target:      fleet.Target{Kind: fleet.KindContainer, Scope: engine, ID: c.ID, Name: c.Name},
		Release:     ReleaseOf(c),
		Order:       cmp.Or(c.Labels[fleet.LabelOrder], c.Labels[fleet.LabelRun]),
		Nth:         NumberOf(c),
		Status:      string(c.State),
		Runs:        c.State == docker.Running,
		IsActive:    Role{c}.Active(),
		Trouble:     Role{c}.Trouble(),
		IsUnhealthy: c.Health == docker.Unhealthy,
		IsStarting:  c.Health == docker.Starting,
		Restarts:    c.Restarts,
		Started:     c.Started,
	}
	if c.State == docker.Exited || c.State == docker.Dead {
		r.Ending = fmt.Sprintf("exited with code %d", c.ExitCode)
	}
	return r
}

// GroupReplicas returns the machines of a group, which may be nil.
func GroupReplicas(cloudName string, g *record.Group) (all []Replica) {
	for _, m := range cmp.Or(g, &record.Group{}).Machines {
		r := Replica{
			Target:   fleet.Target{Kind: fleet.KindInstance, Scope: cloudName, ID: m.ID, Name: m.Name},
			Release:  Recorded(g.Release),
			Order:    g.Run,
			Nth:      m.Nth,
			Address:  m.Address(),
			Status:   m.Status(),
			Runs:     m.State == cloud.Running && m.Requested != cloud.Stopped && m.Requested != cloud.Deleted,
			IsActive: m.State != cloud.Stopped && m.State != cloud.Failed,
			Started:  m.Created,
		}
		if !r.Runs {
			r.Trouble = "is " + r.Status
		}
		if !r.IsActive {
			r.Ending = r.Trouble
		}
		all = append(all, r)
	}
	return all
}

// Replicas returns those of the colour's release in this location.
func (p EngineColour) Replicas() []Replica {
	all := GroupReplicas(p.Engine, p.Group)
	for _, c := range p.Web() {
		all = append(all, ContainerReplica(p.Engine, c))
	}
	return all
}

// LeadReplica is Lead for any kind of replica.
func (p EngineColour) LeadReplica() *Replica {
	if p.Group != nil {
		return &GroupReplicas(p.Engine, p.Group)[0]
	}
	if lead := p.Lead(); lead != nil {
		return new(ContainerReplica(p.Engine, lead))
	}
	return nil
}

// Replicas returns those of the colour's release in all its locations.
func (c *ColourState) Replicas() (all []Replica) {
	for _, p := range c.Engines {
		all = append(all, p.Replicas()...)
	}
	return all
}

// Has reports whether a target, such as that of a hold, is one of the colour's replicas.
func (c *ColourState) Has(t fleet.Target) bool {
	return slices.ContainsFunc(c.Replicas(), func(r Replica) bool { return r.Target.Kind == t.Kind && r.Target.ID == t.ID })
}
