// Package peers answers "who can stand in for this host?", and parts peers into waves. It reads nothing.
package peers

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Group is hosts that do the same job, in one environment or in one site of it. Runs store it.
type Group struct {
	Name  string   `json:"name"` // "role web in tokyo"
	Hosts []string `json:"hosts"`

	// A role has none of these.
	Service string `json:"service,omitempty"` // "nginx on port 80"
	Front   string `json:"front,omitempty"`
	Pool    string `json:"pool,omitempty"`

	Majority      int  `json:"majority,omitempty"`       // how many members a cluster such as etcd needs; 0 for any other group
	OnlySlows     bool `json:"only_slows,omitempty"`     // only a tag sets it apart, so it makes waves and no warning
	CountsBackups bool `json:"counts_backups,omitempty"` // the user has accepted a pool's backup servers as spares

	Out map[string]Absence `json:"-"` // the members that are no spare

	// daemons has those that run on its members. It is true for one that is seen to take requests.
	daemons map[string]bool

	site         string   // the name that its members serve; "*" for a default site
	possible     []string // the members that are down, and may or may not serve that site
	isLocal      bool     // it is only a part of the hosts with this job, such as those in one data centre
	unreadFronts []string
}

// Absence is why a host is no spare.
type Absence struct {
	Why     string   // "does not answer"
	Daemons []string // those that are down, if that is the reason
	Drained bool     // no restart ends that
	Backup  bool     // it works, but users may get only an apology from it
	BySite  bool     // only a page shows it, so the restart of any daemon may mend it
}

// IsRole reports whether the configuration names the group.
func (g Group) IsRole() bool { return g.Service == "" && g.Front == "" }

// Has reports whether a host is a member.
func (g Group) Has(host string) bool { return slices.Contains(g.Hosts, host) }

// IsOut reports whether a member is no spare.
func (g Group) IsOut(host string) bool { return g.Out[host].Why != "" }

// Working returns the members that can stand in for the others.
func (g Group) Working() []string { return slices.DeleteFunc(slices.Clone(g.Hosts), g.IsOut) }

// CountKept returns how many working members a wave should leave up: half of the group, and all but one of
// a cluster. It always lets one go.
func (g Group) CountKept(working int) int {
	if g.Majority > 0 {
		return max(0, working-1)
	}
	half := (len(g.Hosts) - len(g.ListBackups()) + 1) / 2
	return max(0, min(half, working-1))
}

// ListBackups returns the members that are no spare only because they are backup servers.
func (g Group) ListBackups() []string {
	return slices.DeleteFunc(slices.Clone(g.Hosts), func(host string) bool { return !g.Out[host].Backup })
}

// DescribeOut returns words such as "web[2-3]: app is down", or "".
func (g Group) DescribeOut() string {
	hosts := map[string][]string{}
	for host, absence := range g.Out {
		hosts[absence.Why] = append(hosts[absence.Why], host)
	}

	var parts []string
	for _, why := range slices.Sorted(maps.Keys(hosts)) {
		parts = append(parts, fleet.Fold(hosts[why])+": "+why)
	}
	return human.Few(parts, 3)
}

// Groups is the groups of a fleet. A host may be in several.
type Groups []Group

// Around returns the groups that have one of the hosts.
func (groups Groups) Around(hosts ...string) Groups {
	return slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return !slices.ContainsFunc(hosts, g.Has) })
}

// IsOut reports whether a host is no spare in one of its groups.
func (groups Groups) IsOut(host string) bool {
	return slices.ContainsFunc(groups, func(g Group) bool { return g.IsOut(host) })
}

// MarkOut adds what no reading shows.
func (groups Groups) MarkOut(host string, absence Absence) {
	for _, g := range groups {
		if g.Has(host) {
			g.Out[host] = absence
		}
	}
}

// FindEmptied returns a host's first group whose members are all among out, or nil.
func (groups Groups) FindEmptied(host string, out map[string]bool) *Group {
	for _, g := range groups {
		isEmptied := !slices.ContainsFunc(g.Hosts, func(name string) bool { return !out[name] })
		if g.Has(host) && isEmptied && !g.OnlySlows {
			return &g
		}
	}
	return nil
}

// View is what is known of a fleet's hosts.
type View struct {
	fleet  *fleet.Fleet
	state  *watch.State
	hostAt map[string]string
	hosts  map[string]*member
}

// NewView takes the readings of hosts, BMCs and fronts from state.
func NewView(f *fleet.Fleet, state *watch.State) *View {
	v := &View{fleet: f, state: state, hostAt: f.Addresses(), hosts: map[string]*member{}}
	for _, h := range f.Hosts {
		v.hosts[h.Name] = newMember(h, state)
	}
	v.notePools()
	return v
}

// Groups returns the hosts that share a pool of a front, a role, a daemon on the same port, or a quorum.
func (v *View) Groups() (groups Groups) {
	all := &gathering{position: map[job]int{}}
	v.gatherPools(all)
	for _, h := range v.fleet.Hosts {
		if h.Role != "" {
			all.join(h, Group{Name: "role " + h.Role})
		}
	}
	v.gatherDaemons(all)

	// A site or a tag may have all hosts of its daemon. Then only the first of those groups is kept.
	slices.SortStableFunc(all.groups, func(a, b Group) int { return a.rank() - b.rank() })
	seen := map[string]bool{}
	for _, g := range slices.Concat(all.groups, v.gatherQuorums()) {
		slices.Sort(g.Hosts)
		g.Hosts = slices.Compact(g.Hosts)
		v.addPossiblePeers(&g)

		key := fmt.Sprint(g.Service, g.Front, g.Pool, g.Hosts)
		if len(g.Hosts) > 1 && !seen[key] {
			seen[key] = true
			g.unreadFronts = v.listUnreadFronts(g)
			groups = append(groups, v.Assess(g))
		}
	}
	return groups
}

// rank puts first the groups whose names say most about users, since a plan warns once for the same hosts.
func (g Group) rank() int {
	switch {
	case g.OnlySlows:
		return 3
	case g.site != "":
		return 1
	case g.Service != "":
		return 2
	}
	return 0
}

func environmentOf(h fleet.Host) string { return fleet.EnvironmentNames(h.Environment)[0] }

// job is what the members of a group have in common.
type job struct{ name, service, role, environment, site string }

type gathering struct {
	groups   []Group
	position map[job]int
}

// join adds a host to a group in its environment, and to that in its site.
func (all *gathering) join(h fleet.Host, like Group) {
	for _, site := range slices.Compact([]string{"", h.Site}) {
		j := job{name: like.Name, service: like.Service, environment: environmentOf(h), site: site}
		if like.Service != "" { // the nginx of a load balancer cannot stand in for that of a web host
			j.role = h.Role
		}

		at, known := all.position[j]
		if !known {
			at = len(all.groups)
			all.position[j] = at
			all.groups = append(all.groups, like)
			all.groups[at].Name = strings.TrimSuffix(like.Name+" in "+site, " in ")
			all.groups[at].isLocal = like.isLocal || site != ""
		}
		all.groups[at].Hosts = append(all.groups[at].Hosts, h.Name)
	}
}

// gatherDaemons also adds the hosts on which such a daemon is down, and so has no port.
func (v *View) gatherDaemons(all *gathering) {
	v.dropCommonAgents()
	offers := map[string]offer{}
	for _, m := range v.hosts {
		maps.Copy(offers, m.offers)
	}

	for _, service := range slices.Sorted(maps.Keys(offers)) {
		o := offers[service]
		var members []*member
		for _, h := range v.fleet.Hosts {
			m := v.hosts[h.Name]
			isDown := o.daemon != "docker" && slices.Contains(m.down, o.daemon)
			if (m.isOffering(service) || isDown) && !slices.Contains(m.pooledPorts, o.port) {
				members = append(members, m)
			}
		}

		dividingTags := findDividingTags(members)
		for _, m := range members {
			all.join(m.Host, Group{Name: service, Service: service})
			all.joinParts(m, service, dividingTags)
		}
	}
}
