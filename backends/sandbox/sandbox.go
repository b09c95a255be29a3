package sandbox

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/go-units"

	"ringside/backends/fleet"
)

// Sandbox is a lease and everything that belongs to it, as a place reported them.
type Sandbox struct {
	Lease
	Place fleet.Target // the engine or cloud
	Parts []Part       // containers in the order in which they start, then volumes and networks

	// Lost says why there is no lease, as after "docker container prune". Only the name, ID,
	// owner and job are known then, and the sandbox is never reaped.
	Lost string

	markers []marker          // on an engine: the containers that hold its lease, oldest first
	tags    map[string]string // in a cloud: those of its instance
}

// Kinds of parts, in the order in which they are removed.
const (
	Container = "container"
	Instance  = "instance"
	Volume    = "volume"
	Network   = "network"
)

// PartKinds lists the kinds of parts.
var PartKinds = []string{Container, Instance, Volume, Network}

// Part is something that belongs to a sandbox and is deleted with it.
type Part struct {
	Kind      string    `json:"kind"`
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Running   bool      `json:"running"`
	Users     []string  `json:"used_by"` // containers of others that depend on it
	Addresses []Address `json:"addresses"`

	service string
	order   int      // of starting
	needs   []string // "db:service_healthy:false"
}

// Address is where a service of a sandbox can be reached.
type Address struct {
	Service  string `json:"service"`
	Inside   int    `json:"container_port"` // 0 for an instance, as is Port
	Protocol string `json:"protocol"`
	Host     string `json:"host"`
	Port     int    `json:"port"`
}

// Target returns the sandbox as a target. Its key is the name alone, so that one machine never
// creates a sandbox in two places at once.
func (s *Sandbox) Target() fleet.Target {
	return fleet.Target{Kind: fleet.KindSandbox, Scope: s.Place.Name, ID: s.Name, Name: s.Name, Site: s.Place.Site, Environment: s.Place.Environment}
}

// Running reports whether any part runs.
func (s *Sandbox) Running() bool {
	return slices.ContainsFunc(s.Parts, func(p Part) bool { return p.Running })
}

// Addresses returns where it can be reached now.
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

// Missing returns the parts that the lease lists and that somebody else has removed.
func (s *Sandbox) Missing() (out []string) {
	have := s.List()
	for _, name := range s.Listed {
		if !s.Deleting && !slices.Contains(have, name) {
			out = append(out, strings.Replace(name, ":", " ", 1))
		}
	}
	return out
}

// List returns the parts as the lease lists them.
func (s *Sandbox) List() (out []string) {
	for _, p := range s.Parts {
		out = append(out, p.Kind+":"+p.Name)
	}
	return out
}

// Names returns the names of the parts of a kind, each with its size if use knows it.
func (s *Sandbox) Names(kind string, use Use) (out []string) {
	for _, p := range s.Parts {
		if size, known := use.Sizes[p.ID]; p.Kind == kind && known && kind == Volume {
			out = append(out, p.Name+" "+Size(size))
		} else if p.Kind == kind {
			out = append(out, p.Name)
		}
	}
	return out
}

// Use is what a sandbox was measured to use. What could not be measured is nil or zero.
type Use struct {
	Memory, Disk *int64           // bytes
	Sizes        map[string]int64 // by the ID of a part
	Last         time.Time        // when it last started or logged anything
}

// Size formats bytes in decimal units: "9.0 GB".
func Size(n int64) string {
	if n < 1000 {
		return fmt.Sprintf("%d B", n)
	}
	return units.CustomSize("%.1f %s", float64(n), 1000, []string{"B", "kB", "MB", "GB", "TB", "PB"})
}

// Sort puts the sandboxes that end first at the top.
func Sort(list []*Sandbox) {
	slices.SortFunc(list, func(a, b *Sandbox) int {
		return cmp.Or(a.Ends.Compare(b.Ends), strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
}
