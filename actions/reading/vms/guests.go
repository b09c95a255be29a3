// Package vms places the instances of clouds on their hypervisors, and finds the fleet's hosts among them.
package vms

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Guest is a virtual machine, as its hypervisor sees it.
type Guest struct {
	cloud.Instance
	Cloud   fleet.Cloud
	On      string // the host of the fleet
	Foreign bool   // its project is not among the fleet's clouds
}

// Target identifies the guest in holds.
func (g Guest) Target() fleet.Target { return cloud.TargetOf(g.Cloud, g.Instance) }

// PlacementOf returns what was last known of a cloud's compute nodes.
func PlacementOf(s *watch.State, name string) (p cloud.Placement) {
	facts, e := cloud.Latest(s, name)
	if facts != nil {
		p = facts.Placement
	}
	if e.Err != nil {
		p.Whole = false
		p.Down = nil
		p.Unread = fleet.Reason(e.Err)
	}
	return p
}

// NodeIndex finds hosts by the names that nova may have for them. Either side may lack the domain.
type NodeIndex struct{ byName, byShortName map[string]string }

// IndexNodes indexes the included hosts.
func IndexNodes(f *fleet.Fleet, includes func(host string) bool) NodeIndex {
	x := NodeIndex{map[string]string{}, map[string]string{}}
	for _, h := range f.Hosts {
		if !includes(h.Name) {
			continue
		}
		names := append([]string{h.Name}, h.IPs...)
		if h.SSH != nil {
			names = append(names, h.SSH.Address)
		}

		for _, name := range names {
			name = strings.ToLower(name)
			short, _, _ := strings.Cut(name, ".")
			x.byName[name] = h.Name
			x.byShortName[short] = h.Name
		}
	}
	return x
}

// HostOf returns the host that a compute node is, or "".
func (x NodeIndex) HostOf(node string) string {
	if node == "" {
		return ""
	}
	node = strings.ToLower(node)
	short, _, _ := strings.Cut(node, ".")
	return cmp.Or(x.byName[node], x.byName[short], x.byShortName[node])
}

// MatchNodes returns a test for whether a compute node is one of the included hosts.
func MatchNodes(f *fleet.Fleet, includes func(host string) bool) func(node string) bool {
	x := IndexNodes(f, includes)
	return func(node string) bool { return x.HostOf(node) != "" }
}

// ListGuests returns the guests for which place names a host. Several of the fleet's clouds may be
// projects of one OpenStack, so each guest comes once, from its own project if possible.
func ListGuests(f *fleet.Fleet, s *watch.State, place func(c fleet.Cloud, node string) string) (guests []Guest) {
	position := map[string]int{}
	for _, c := range fleet.Clouds.Of(f) {
		own, _ := Instances(s, c.Name)
		for _, list := range [][]cloud.Instance{own.Items, PlacementOf(s, c.Name).Others} {
			for _, in := range list {
				_, listed := position[c.Host+in.ID]
				if host := place(c, in.Host); host != "" && !listed {
					position[c.Host+in.ID] = len(guests)
					guests = append(guests, Guest{Instance: in, Cloud: c, On: host, Foreign: true})
				}
			}
		}
	}

	for _, c := range fleet.Clouds.Of(f) {
		own, _ := Instances(s, c.Name)
		for _, in := range own.Items {
			if i, listed := position[c.Host+in.ID]; listed {
				guests[i].Cloud, guests[i].Foreign = c, false
			}
		}
	}
	return guests
}

func findGuests(f *fleet.Fleet, s *watch.State, hosts map[string]bool) []Guest {
	if len(hosts) == 0 || len(fleet.Clouds.Of(f)) == 0 {
		return nil
	}

	return ListGuests(f, s, PlaceGuests(f, func(host string) bool { return hosts[host] }))
}

// PlaceGuests returns a function that names the included host on which a cloud's guest runs, or "".
func PlaceGuests(f *fleet.Fleet, includes func(host string) bool) func(c fleet.Cloud, node string) string {
	nodes := sync.OnceValue(func() NodeIndex { return IndexNodes(f, includes) })
	return func(c fleet.Cloud, node string) string {
		switch {
		case c.Host != "" && includes(c.Host):
			return c.Host
		case node == "":
			return ""
		}
		return nodes().HostOf(node)
	}
}

// FindRunningGuests returns the guests on the hosts, apart from stopped ones.
func FindRunningGuests(f *fleet.Fleet, s *watch.State, hosts map[string]bool) []Guest {
	return slices.DeleteFunc(findGuests(f, s, hosts), func(g Guest) bool { return g.State == cloud.Stopped })
}

// GuestsOf returns the virtual machines on hosts, in any state.
func GuestsOf(f *fleet.Fleet, s *watch.State, hosts ...string) []Guest {
	isWanted := map[string]bool{}
	for _, host := range hosts {
		isWanted[host] = true
	}
	return findGuests(f, s, isWanted)
}

// NameGuests returns their names, with the project of each foreign one.
func NameGuests(guests []Guest) (names []string) {
	for _, g := range guests {
		if g.Foreign {
			g.Name += " (" + g.Project + ")"
		}
		names = append(names, g.Name)
	}
	return names
}
