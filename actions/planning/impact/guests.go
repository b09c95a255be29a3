package impact

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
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
	_, e := Instances(s, name)
	if facts, ok := e.Facts.(*cloud.Facts); ok {
		p = facts.Placement
	}
	if e.Err != nil {
		p.Whole, p.Down, p.Unread = false, nil, fleet.Reason(e.Err)
	}
	return p
}

// nodeIndex finds hosts by the names that nova may have for them. Either side may lack the domain.
type nodeIndex struct{ byName, byShortName map[string]string }

func indexNodes(f *fleet.Fleet, includes func(host string) bool) nodeIndex {
	x := nodeIndex{map[string]string{}, map[string]string{}}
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

// hostOf returns the host that a compute node is, or "".
func (x nodeIndex) hostOf(node string) string {
	if node == "" {
		return ""
	}
	node = strings.ToLower(node)
	short, _, _ := strings.Cut(node, ".")
	return cmp.Or(x.byName[node], x.byName[short], x.byShortName[node])
}

// MatchNodes returns a test for whether a compute node is one of the included hosts.
func MatchNodes(f *fleet.Fleet, includes func(host string) bool) func(node string) bool {
	x := indexNodes(f, includes)
	return func(node string) bool { return x.hostOf(node) != "" }
}

// listGuests returns the guests for which place names a host. Several of the fleet's clouds may be
// projects of one OpenStack, so each guest comes once, from its own project if possible.
func listGuests(f *fleet.Fleet, s *watch.State, place func(c fleet.Cloud, node string) string) (guests []Guest) {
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

	return listGuests(f, s, PlaceGuests(f, func(host string) bool { return hosts[host] }))
}

// PlaceGuests returns a function that names the included host on which a cloud's guest runs, or "".
func PlaceGuests(f *fleet.Fleet, includes func(host string) bool) func(c fleet.Cloud, node string) string {
	nodes := sync.OnceValue(func() nodeIndex { return indexNodes(f, includes) })
	return func(c fleet.Cloud, node string) string {
		switch {
		case c.Host != "" && includes(c.Host):
			return c.Host
		case node == "":
			return ""
		}
		return nodes().hostOf(node)
	}
}

func findRunningGuests(f *fleet.Fleet, s *watch.State, hosts map[string]bool) []Guest {
	return slices.DeleteFunc(findGuests(f, s, hosts), func(g Guest) bool { return g.State == cloud.Stopped })
}

// GuestsOf returns the virtual machines on hosts, in any state.
func GuestsOf(f *fleet.Fleet, s *watch.State, hosts ...string) []Guest {
	return findGuests(f, s, setOf(hosts))
}

// guestsOn returns the virtual machines that go down with hypervisors.
func guestsOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, _ time.Time) (out []Loss) {
	owner := func(g Guest) string {
		if g.Foreign {
			return "other projects"
		}
		return g.Cloud.Name
	}

	for _, guests := range fleet.GroupBy(findRunningGuests(f, s, hosts), func(g Guest) string { return g.On }) {
		var owners []string
		for _, g := range guests {
			if !slices.Contains(owners, owner(g)) {
				owners = append(owners, owner(g))
			}
		}
		names := nameGuests(guests)
		text := fmt.Sprintf("runs %s of %s: %s", human.Count(len(names), "instance"), strings.Join(owners, " and "), some(names))
		if manual := slices.DeleteFunc(slices.Clone(guests), func(g Guest) bool { return !g.StaysOff }); len(manual) > 0 {
			text += "; autostart is off for " + some(nameGuests(manual))
		}
		out = append(out, loss("instances/running", "warn", guests[0].On, text).affecting(names))
	}
	return append(out, UnseenGuests(f, s, slices.Sorted(maps.Keys(hosts))...)...)
}

func nameGuests(guests []Guest) (names []string) {
	for _, g := range guests {
		if g.Foreign {
			g.Name += " (" + g.Project + ")"
		}
		names = append(names, g.Name)
	}
	return names
}

// UnseenGuests reports the hypervisors among hosts whose guests are not all known.
func UnseenGuests(f *fleet.Fleet, s *watch.State, hosts ...string) (out []Loss) {
	for _, c := range fleet.Clouds.Of(f) {
		list, e := Instances(s, c.Name)
		isUnread := e.Facts == nil || e.Err != nil || list.Missing != ""
		if isUnread && slices.Contains(hosts, c.Host) {
			out = append(out, loss("instances/unread", "warn", c.Host, "is the hypervisor "+c.Name+", which does not answer: its instances are unknown"))
		}
	}

	facts := map[string]*survey.Facts{}
	for _, host := range hosts {
		e, _ := s.Entry(survey.Name + "/" + host)
		facts[host], _ = e.Facts.(*survey.Facts)
	}
	return append(out, UnseenComputeNodes(f, s, facts)...)
}

// UnseenComputeNodes is like UnseenGuests, for OpenStack alone. A host's facts may be nil.
func UnseenComputeNodes(f *fleet.Fleet, s *watch.State, hosts map[string]*survey.Facts) (out []Loss) {
	level, why := "note", "no OpenStack is configured under clouds:"
	placements := map[string]cloud.Placement{}
	for _, c := range fleet.Clouds.Of(f) {
		if c.OpenStack == "" {
			continue
		}
		level, why = "warn", "nova lists no compute node with its name or SSH address"

		p := PlacementOf(s, c.Name)
		p.Unread = c.Name + ": " + cmp.Or(p.Unread, "not read yet")
		nodes := indexNodes(f, func(host string) bool { _, wanted := hosts[host]; return wanted })
		for _, node := range p.Nodes {
			if host := nodes.hostOf(node); !placements[host].Whole {
				placements[host] = p
			}
		}
	}
	why = cmp.Or(ExplainHiddenGuests(f, s), why)

	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		switch p, isNode := placements[host]; {
		case p.Whole:
		case isNode && !p.Denied:
			out = append(out, loss("instances/unread", "warn", host, "is a compute node whose guests are unknown: "+p.Unread))
		case isNode, runsNovaCompute(hosts[host]):
			out = append(out, loss("instances/unknown", level, host, "runs nova-compute, but its guests are unknown: "+why))
		}
	}
	return out
}

// ExplainHiddenGuests says why none of the fleet's OpenStack logins shows all guests. It returns ""
// if one does, or if there is none.
func ExplainHiddenGuests(f *fleet.Fleet, s *watch.State) (why string) {
	for _, c := range fleet.Clouds.Of(f) {
		if p := PlacementOf(s, c.Name); p.Whole {
			return ""
		} else if c.OpenStack != "" {
			why = c.Name + ": " + cmp.Or(p.Unread, "not read yet")
		}
	}
	return why
}

// novaCompute matches the units and containers of packages, Kolla and DevStack.
var novaCompute = lazyregexp.New(`nova[-_]compute|^devstack@n-cpu`)

func runsNovaCompute(facts *survey.Facts) bool {
	if facts == nil {
		return false
	}

	var names []string // in any state, since guests outlive the daemon
	for _, service := range facts.Services.Items {
		names = append(names, service.Name)
	}
	for _, container := range facts.Containers.Items {
		names = append(names, container.Name)
	}
	for _, unit := range facts.Units {
		names = append(names, unit.Name)
	}
	return slices.ContainsFunc(names, func(name string) bool { return novaCompute.MatchString(name) && !strings.Contains(name, "ironic") })
}

// findDeadNodes returns one problem for each compute node that nova calls down.
func findDeadNodes(f *fleet.Fleet, s *watch.State) (out []Problem) {
	isDown := map[string]bool{}
	for _, c := range fleet.Clouds.Of(f) {
		for _, node := range PlacementOf(s, c.Name).Down {
			if !isDown[node] {
				out = append(out, describeDeadNode(f, s, c, node))
			}
			isDown[node] = true
		}
	}
	return out
}

func describeDeadNode(f *fleet.Fleet, s *watch.State, c fleet.Cloud, node string) Problem {
	p := Problem{ID: "instances/node-down/" + node, System: "instances", Severity: Warning, Scope: fleet.KindCloud + "/" + c.Name,
		Subject: fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment},
		Text:    "compute node " + node + " is down", Why: "nova reports its service as down", Do: "check the host and its nova-compute"}
	if h, configured := f.Host(indexNodes(f, func(string) bool { return true }).hostOf(node)); configured {
		p.Subject = HostTarget(h)
	}

	guests := listGuests(f, s, func(_ fleet.Cloud, on string) string {
		if on != node {
			return ""
		}
		return on
	})
	if p.Affects = nameGuests(slices.DeleteFunc(guests, func(g Guest) bool { return g.State == cloud.Stopped })); p.Affects != nil {
		p.Severity = Critical
		p.Text += ", with " + human.Count(len(p.Affects), "instance")
		p.Why += "; state unknown: " + some(p.Affects)
	}
	return p
}
