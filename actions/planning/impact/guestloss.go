package impact

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// guestsOn returns the virtual machines that go down with hypervisors.
func guestsOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, _ time.Time) (out []Loss) {
	owner := func(g vms.Guest) string {
		if g.Foreign {
			return "other projects"
		}
		return g.Cloud.Name
	}

	for _, guests := range fleet.GroupBy(vms.FindRunningGuests(f, s, hosts), func(g vms.Guest) string { return g.On }) {
		var owners []string
		for _, g := range guests {
			if !slices.Contains(owners, owner(g)) {
				owners = append(owners, owner(g))
			}
		}
		names := vms.NameGuests(guests)
		text := fmt.Sprintf("runs %s of %s: %s", human.Count(len(names), "instance"), strings.Join(owners, " and "), human.Some(names))
		if manual := slices.DeleteFunc(slices.Clone(guests), func(g vms.Guest) bool { return !g.StaysOff }); len(manual) > 0 {
			text += "; autostart is off for " + human.Some(vms.NameGuests(manual))
		}
		out = append(out, loss("instances/running", "warn", guests[0].On, text).affecting(names))
	}
	return append(out, UnseenGuests(f, s, slices.Sorted(maps.Keys(hosts))...)...)
}

// UnseenGuests reports the hypervisors among hosts whose guests are not all known.
func UnseenGuests(f *fleet.Fleet, s *watch.State, hosts ...string) (out []Loss) {
	for _, c := range fleet.Clouds.Of(f) {
		list, e := vms.Instances(s, c.Name)
		isUnread := e.Facts == nil || e.Err != nil || list.Missing != ""
		if isUnread && slices.Contains(hosts, c.Host) {
			out = append(out, loss("instances/unread", "warn", c.Host, "is the hypervisor "+c.Name+", which does not answer: its instances are unknown"))
		}
	}

	facts := map[string]*survey.Facts{}
	for _, host := range hosts {
		facts[host], _ = survey.Latest(s, host)
	}
	return append(out, UnseenComputeNodes(f, s, facts)...)
}

// UnseenComputeNodes is like UnseenGuests, for OpenStack alone. A host's facts may be nil.
func UnseenComputeNodes(f *fleet.Fleet, s *watch.State, hosts map[string]*survey.Facts) (out []Loss) {
	level := "note"
	why := "no OpenStack is configured under clouds:"
	placements := map[string]cloud.Placement{}
	for _, c := range fleet.Clouds.Of(f) {
		if c.OpenStack == "" {
			continue
		}
		level = "warn"
		why = "nova lists no compute node with its name or SSH address"

		p := vms.PlacementOf(s, c.Name)
		p.Unread = c.Name + ": " + cmp.Or(p.Unread, "not read yet")
		nodes := vms.IndexNodes(f, func(host string) bool { _, wanted := hosts[host]; return wanted })
		for _, node := range p.Nodes {
			if host := nodes.HostOf(node); !placements[host].Whole {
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
		if p := vms.PlacementOf(s, c.Name); p.Whole {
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
