// Package peers answers "who can stand in for this host?", and parts peers into waves. It reads nothing.
package peers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/answers"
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

	Out map[string]Absence `json:"-"` // the members that are no spare

	// daemons has those that run on its members. It is true for one that is seen to take requests.
	daemons map[string]bool

	unreadFronts []string
}

// Absence is why a host is no spare.
type Absence struct {
	Why     string   // "does not answer"
	Daemons []string // those that are down, if that is the reason
	Drained bool     // no restart ends that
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
		if g.Has(host) && !slices.ContainsFunc(g.Hosts, func(name string) bool { return !out[name] }) {
			return &g
		}
	}
	return nil
}

// FrontSource names the reading of a host's pools, whose facts are an *answers.Front.
func FrontSource(host string) string { return "front/" + host }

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
	return v
}

func (v *View) frontOn(host string) *answers.Front {
	front, _ := watch.Get[*answers.Front](v.state, FrontSource(host))
	return cmp.Or(front, &answers.Front{})
}

// Groups returns the hosts that share a pool of a front, a role, or else a daemon on the same port.
func (v *View) Groups() (groups Groups) {
	all := &gathering{position: map[job]int{}}
	pooled := v.gatherPools(all)
	for _, h := range v.fleet.Hosts {
		if h.Role != "" {
			all.join(h, Group{Name: "role " + h.Role})
		}
	}
	v.gatherDaemons(all, pooled)

	seen := map[string]bool{} // a site may have all of a group
	for _, g := range all.groups {
		slices.Sort(g.Hosts)
		g.Hosts = slices.Compact(g.Hosts)
		key := fmt.Sprint(g.Service, g.Front, g.Pool, g.Hosts)
		if len(g.Hosts) > 1 && !seen[key] {
			seen[key] = true
			g.unreadFronts = v.listUnreadFronts(g, pooled)
			groups = append(groups, v.Assess(g))
		}
	}
	return groups
}

// job is what the members of a group have in common.
type job struct{ name, role, environment, site string }

type gathering struct {
	groups   []Group
	position map[job]int
}

// join adds a host to a group in its environment, and to that in its site.
func (all *gathering) join(h fleet.Host, like Group) {
	for _, site := range slices.Compact([]string{"", h.Site}) {
		j := job{name: like.Name, environment: fleet.EnvironmentNames(h.Environment)[0], site: site}
		if like.Service != "" { // the nginx of a load balancer cannot stand in for that of a web host
			j.role = h.Role
		}

		at, known := all.position[j]
		if !known {
			at = len(all.groups)
			all.position[j] = at
			all.groups = append(all.groups, like)
			all.groups[at].Name = strings.TrimSuffix(like.Name+" in "+site, " in ")
		}
		all.groups[at].Hosts = append(all.groups[at].Hosts, h.Name)
	}
}

// gatherPools returns, by host, the ports whose peers a pool has settled.
func (v *View) gatherPools(all *gathering) (pooled map[string][]int) {
	pooled = map[string][]int{}
	for _, front := range v.fleet.Hosts {
		for _, pool := range v.frontOn(front.Name).Pools {
			for _, m := range pool.Members {
				if host := v.hostOf(m, front.Name); host != nil {
					all.join(host.Host, Group{Name: "pool " + pool.Name + " on " + front.Name, Front: front.Name, Pool: pool.Name})
					if host.Name != front.Name {
						pooled[host.Name] = append(pooled[host.Name], cmp.Or(m.Port, 80))
					}
				}
			}
		}
	}
	return pooled
}

func (v *View) hostOf(m answers.Member, front string) *member {
	if fleet.IsLocalhost(m.Host) {
		return v.hosts[front]
	}
	return v.hosts[m.HostIn(v.hostAt)]
}

// gatherDaemons also adds the hosts on which such a daemon is down, and so has no port.
func (v *View) gatherDaemons(all *gathering, pooled map[string][]int) {
	v.dropCommonAgents()
	offers := map[string]offer{}
	for _, m := range v.hosts {
		maps.Copy(offers, m.offers)
	}

	for _, service := range slices.Sorted(maps.Keys(offers)) {
		o := offers[service]
		for _, h := range v.fleet.Hosts {
			m := v.hosts[h.Name]
			belongs := m.isOffering(service) || (o.daemon != "docker" && slices.Contains(m.down, o.daemon))
			if belongs && !slices.Contains(pooled[h.Name], o.port) {
				all.join(h, Group{Name: service, Service: service})
			}
		}
	}
}
