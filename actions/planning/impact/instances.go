package impact

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
)

// Instances returns a cloud's last known instances and the reading they came from.
func Instances(s *watch.State, name string) (cloud.List, watch.Entry) {
	e, _ := s.Entry(fleet.KindCloud + "/" + name)
	if f, ok := e.Facts.(*cloud.Facts); ok {
		return f.Instances, e
	}
	return cloud.List{}, e
}

// AddressIndex maps an instance's addresses and name to the corresponding hosts and engines.
type AddressIndex map[string][]fleet.Target

// IndexAddresses indexes a fleet. A host with a BMC is physical, so it is never an instance.
func IndexAddresses(f *fleet.Fleet) AddressIndex {
	p := AddressIndex{}
	add := func(t fleet.Target, addresses ...string) {
		for _, a := range addresses {
			if ip, err := netip.ParseAddr(a); err == nil {
				a = ip.String()
			} else {
				a, _, _ = strings.Cut(strings.ToLower(a), ".")
			}
			if a != "" {
				p[a] = append(p[a], t)
			}
		}
	}
	for _, h := range f.Hosts {
		if h.BMC == nil {
			if add(HostTarget(h), append([]string{h.Name}, h.IPs...)...); h.SSH != nil {
				add(HostTarget(h), h.SSH.Address)
			}
		}
	}
	for _, e := range f.Engines {
		if u, err := url.Parse(e.Address); err == nil && e.Host == "" {
			add(EngineTarget(e), u.Hostname())
		}
	}
	return p
}

// Of returns the hosts that correspond to an instance, and any engines on it that have no
// configured host. Private addresses are not unique across sites, so targets in other sites
// never match.
func (p AddressIndex) Of(in *cloud.Instance, site string) (out []fleet.Target) {
	name, _, _ := strings.Cut(strings.ToLower(in.Name), ".")
	for _, key := range append([]string{name}, in.Addresses...) {
		for _, t := range p[key] {
			if (site == "" || t.Site == "" || t.Site == site) && !slices.Contains(out, t) {
				out = append(out, t)
			}
		}
	}
	return out
}

// AsHosts returns a fleet in which the virtual machines affected by losing the targets
// appear as hosts. It also returns the names of those hosts. This lets all checks for host
// loss apply to instances too. A target is an instance or a hypervisor host.
func AsHosts(f *fleet.Fleet, s *watch.State, targets []fleet.Target) (*fleet.Fleet, []string) {
	var down []Guest
	hypervisors, isTarget := map[string]bool{}, map[string]bool{}
	for _, t := range targets {
		switch t.Kind {
		case fleet.KindHost:
			hypervisors[t.Name] = true
		case fleet.KindInstance:
			isTarget[t.ID] = true
		}
	}
	for _, c := range fleet.Clouds.Of(f) {
		list, _ := Instances(s, c.Name)
		for _, in := range list.Items {
			if isTarget[in.ID] {
				down = append(down, Guest{Instance: in, Cloud: c})
			}
		}
	}
	if down = append(down, findRunningGuests(f, s, hypervisors)...); len(down) == 0 {
		return f, nil
	}

	copied := *f
	copied.Hosts, copied.Engines = slices.Clone(f.Hosts), slices.Clone(f.Engines)
	places := IndexAddresses(f)

	var hosts []string
	for _, g := range down {
		if !g.Foreign || places.identifies(g) {
			hosts = append(hosts, adopt(&copied, g.Cloud.Name+"/"+g.Name, &g.Instance, places.Of(&g.Instance, g.Cloud.Site))...)
		}
	}
	return &copied, hosts
}

// identifies reports whether another project's guest is a machine of the fleet. Projects reuse names
// and private addresses, so it takes both, or a floating address.
func (p AddressIndex) identifies(g Guest) bool {
	byName := p.Of(&cloud.Instance{Name: g.Name}, g.Cloud.Site)
	return slices.ContainsFunc(g.Parts, func(part cloud.Part) bool {
		return slices.ContainsFunc(p[part.Name], func(t fleet.Target) bool { return part.Kept || slices.Contains(byName, t) })
	})
}

// adopt returns the hosts that correspond to an instance, adding a host to f if there is
// none. It assigns the instance's addresses and engines to those hosts.
func adopt(f *fleet.Fleet, name string, in *cloud.Instance, places []fleet.Target) (hosts []string) {
	for i := range f.Hosts {
		if h := &f.Hosts[i]; slices.Contains(places, HostTarget(*h)) {
			hosts, h.IPs = append(hosts, h.Name), slices.Concat(h.IPs, in.Addresses)
		}
	}
	if hosts == nil {
		hosts, f.Hosts = []string{name}, append(f.Hosts, fleet.Host{Name: name, IPs: in.Addresses})
	}
	for i := range f.Engines {
		if slices.Contains(places, EngineTarget(f.Engines[i])) {
			f.Engines[i].Host = hosts[0]
		}
	}
	return hosts
}

// withGuests adds the virtual machines of hypervisors to a list of hosts.
func withGuests(f *fleet.Fleet, s *watch.State, hosts []string) (*fleet.Fleet, []string) {
	targets := make([]fleet.Target, len(hosts))
	for i, h := range hosts {
		targets[i] = fleet.Target{Kind: fleet.KindHost, Name: h}
	}
	f, guests := AsHosts(f.WithEnginesPlaced(), s, targets)
	return f, slices.Concat(hosts, guests)
}

// SandboxOf returns the sandbox that corresponds to an instance in the latest listing, or
// nil.
func SandboxOf(s *watch.State, t fleet.Target) *sandbox.Sandbox {
	list, _ := Instances(s, t.Scope)
	if i := slices.IndexFunc(list.Items, func(in cloud.Instance) bool { return in.ID == t.ID }); i >= 0 {
		return sandbox.OfInstance(list.Items[i])
	}
	return nil
}

func namesOf(list []cloud.Instance, wanted func(cloud.Instance) bool) (names []string) {
	for _, in := range list {
		if wanted(in) {
			names = append(names, in.Name)
		}
	}
	return names
}

// Unowned reports whether an instance is known to have no owner.
func Unowned(in cloud.Instance) bool { return in.Owner == "" && in.State != cloud.Unknown }

// Overdue reports whether an instance is still running after its end date.
func Overdue(in cloud.Instance, now time.Time) bool {
	return in.State == cloud.Running && !in.Until.IsZero() && in.Until.Before(now)
}

// CloudProblems returns a few problems for each cloud and one for each dead compute node, regardless
// of how many instances are affected.
func CloudProblems(f *fleet.Fleet, s *watch.State, now time.Time) (out []Problem) {
	out = findDeadNodes(f, s)
	for _, c := range fleet.Clouds.Of(f) {
		list, e := Instances(s, c.Name)
		add := func(id, text, why string, since time.Time) *Problem {
			out = append(out, Problem{ID: "instances/" + c.Name + "/" + id, System: "instances", Severity: Warning, Text: text, Why: why, Since: since, Scope: e.Source,
				Subject: fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment}})
			return &out[len(out)-1]
		}
		if e.Err != nil {
			add("unread", "cannot list its instances", fleet.Reason(e.Err), e.Since).Advise("run: %s", advice.Command("check"))
			continue
		}
		if list.Missing != "" {
			add("partial", "its list of instances is incomplete", list.Missing, time.Time{}).Advise("see which are unknown: %s", advice.Command("instances list", "state:unknown"))
		}
		if p := PlacementOf(s, c.Name); p.Unread != "" && !p.Denied && list.Missing == "" {
			add("guests", "cannot list the guests of its compute nodes", p.Unread, time.Time{}).Advise("try again: %s", advice.Command("instances list").WithFlag("all-projects"))
		}
		if facts, _ := e.Facts.(*cloud.Facts); facts != nil && facts.ChecksUnread != "" {
			add("checks", "cannot read its status checks", facts.ChecksUnread, time.Time{}).Advise("run: %s", advice.Command("check"))
		}
		out = append(out, findEC2Trouble(c, list.Items, e.Source)...)

		for _, kind := range []struct {
			id, one, several, do string
			wanted               func(cloud.Instance) bool
		}{
			{"error", "has failed", "have failed", "see the fault on the Instances page", func(in cloud.Instance) bool { return in.State == cloud.Failed }},
			{"unowned", "has no owner", "have no owner", "set one", func(in cloud.Instance) bool { return Unowned(in) }},
			{"overdue", "runs past its end date", "run past their end date", "ask the owner, then stop it or extend the date", func(in cloud.Instance) bool { return Overdue(in, now) && sandbox.OfInstance(in) == nil }},
		} {
			if names := namesOf(list.Items, kind.wanted); names != nil {
				p := add(kind.id, many(len(names), "instance "+kind.one, "instances "+kind.several), some(names), time.Time{})
				p.Do, p.Affects = kind.do, names
				if kind.id == "unowned" {
					var all []fleet.Target
					for _, in := range list.Items {
						if Unowned(in) {
							all = append(all, cloud.TargetOf(c, in))
						}
					}
					p.Advise("%s: %s", kind.do, advice.Action("instance.assign", all...).Needing("owner"))
				}
			}
		}
	}
	return out
}
