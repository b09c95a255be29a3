package sandbox

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Sandbox is a lease and everything that belongs to it, as reported by its engine or cloud.
type Sandbox struct {
	Lease
	RunsOn        fleet.Target // the engine or cloud
	Parts         []Part       // containers in start order, then volumes, networks and built images
	Shares        []Common
	OuterNetworks []string // on which it can reach other containers by name

	// Lost explains why there is no lease, for example after "docker container prune". In
	// that case only the name, ID, owner and job are known, and the sandbox is never reaped.
	Lost string

	Instance *cloud.Instance // nil on an engine

	outlets []docker.Outlet // what Shares is made from
	markers []marker        // on an engine: the containers that hold its lease, oldest first
}

// Kinds of parts, in removal order.
const (
	Container = "container"
	Instance  = "instance"
	Volume    = "volume"
	Network   = "network"
	Image     = "image"
)

// PartKinds lists the kinds of parts.
var PartKinds = []string{Container, Instance, Volume, Network, Image}

// Part is something that belongs to a sandbox and is deleted with it.
type Part struct {
	Kind      string    `json:"kind"`
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Running   bool      `json:"running"`
	Users     []string  `json:"used_by"` // containers outside the sandbox that depend on it
	Addresses []Address `json:"addresses"`

	service string
	order   int // of starting
	needs   []compose.Dependency
	always  bool // its restart policy is "always" while it is awake
	ran     bool // a container that has been started
	copier  bool // it is there only while files are copied in
}

// Address is where one of a sandbox's services can be reached.
type Address struct {
	Service  string `json:"service"`
	Inside   int    `json:"container_port"` // 0 for an instance; Port is then 0 too
	Protocol string `json:"protocol"`
	Host     string `json:"host"`
	Port     int    `json:"port"`
	Tunnel   string `json:"tunnel,omitempty"` // a command, if this machine cannot reach it directly
}

// Target returns the sandbox as a target. Its key is the name alone, so that one machine
// never creates the same sandbox in two places at once.
func (s *Sandbox) Target() fleet.Target {
	return fleet.Target{Kind: fleet.KindSandbox, Scope: s.RunsOn.Name, ID: s.Name, Name: s.Name, Site: s.RunsOn.Site, Environment: s.RunsOn.Environment}
}

// Running reports whether any part is running.
func (s *Sandbox) Running() bool {
	return slices.ContainsFunc(s.Parts, func(p Part) bool { return p.Running })
}

// Addresses returns the sandbox's current addresses.
func (s *Sandbox) Addresses() (out []Address) {
	for _, p := range s.Parts {
		out = append(out, p.Addresses...)
	}
	return out
}

// InUse describes the parts that others depend on: "volume eval_db is used by backup".
func (s *Sandbox) InUse() (out []string) {
	for _, p := range s.Parts {
		if len(p.Users) > 0 {
			out = append(out, fmt.Sprintf("%s %s is used by %s", p.Kind, p.Name, strings.Join(p.Users, ", ")))
		}
	}
	return out
}

// Missing returns the parts that are listed in the lease but were removed by someone else.
func (s *Sandbox) Missing() (out []string) {
	have := s.List()
	for _, name := range s.Listed {
		if !s.Deleting && !slices.Contains(have, name) {
			out = append(out, strings.Replace(name, ":", " ", 1))
		}
	}
	return out
}

// List returns the parts in the format used in the lease.
func (s *Sandbox) List() (out []string) {
	for _, p := range s.Parts {
		if !p.copier {
			out = append(out, p.Kind+":"+p.Name)
		}
	}
	return out
}

// Names returns the names of the parts of one kind, each with its size if that was
// measured.
func (s *Sandbox) Names(kind string, use Use) (out []string) {
	for _, p := range s.Parts {
		if size, known := use.Sizes[p.ID]; p.Kind == kind && known && kind == Volume {
			out = append(out, p.Name+" "+human.Size(size))
		} else if p.Kind == kind {
			out = append(out, p.Name)
		}
	}
	return out
}

// Use is a sandbox's measured resource usage. Values that could not be measured are nil or
// zero.
type Use struct {
	Memory, Disk *int64           // bytes
	Sizes        map[string]int64 // by part ID
	Last         time.Time        // when it last started or logged anything
}

// Sort sorts the sandboxes by expiry, soonest first.
func Sort(list []*Sandbox) {
	slices.SortFunc(list, func(a, b *Sandbox) int {
		return cmp.Or(a.Ends.Compare(b.Ends), strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
}
