package vms

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Instances returns a cloud's last known instances and the reading they came from.
func Instances(s *watch.State, name string) (cloud.List, watch.Entry) {
	f, e := cloud.Latest(s, name)
	if f != nil {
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
			add(h.Target(), h.Name)
			add(h.Target(), h.IPs...)
			if h.SSH != nil {
				add(h.Target(), h.SSH.Address)
			}
		}
	}

	for _, e := range f.Engines {
		if u, err := url.Parse(e.Address); err == nil && e.Host == "" {
			add(e.Target(), u.Hostname())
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
			mayBeSameSite := site == "" || t.Site == "" || t.Site == site
			if mayBeSameSite && !slices.Contains(out, t) {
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
	hypervisors := map[string]bool{}
	isTarget := map[string]bool{}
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

	down = append(down, FindRunningGuests(f, s, hypervisors)...)
	if len(down) == 0 {
		return f, nil
	}

	copied := *f
	copied.Hosts = slices.Clone(f.Hosts)
	copied.Engines = slices.Clone(f.Engines)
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
		if h := &f.Hosts[i]; slices.Contains(places, h.Target()) {
			hosts = append(hosts, h.Name)
			h.IPs = slices.Concat(h.IPs, in.Addresses)
		}
	}

	if hosts == nil {
		hosts = []string{name}
		f.Hosts = append(f.Hosts, fleet.Host{Name: name, IPs: in.Addresses})
	}

	for i := range f.Engines {
		if slices.Contains(places, f.Engines[i].Target()) {
			f.Engines[i].Host = hosts[0]
		}
	}
	return hosts
}

// WithGuests adds the virtual machines of hypervisors to a list of hosts.
func WithGuests(f *fleet.Fleet, s *watch.State, hosts []string) (*fleet.Fleet, []string) {
	targets := make([]fleet.Target, len(hosts))
	for i, h := range hosts {
		targets[i] = fleet.Target{Kind: fleet.KindHost, Name: h}
	}
	f, guests := AsHosts(f.WithEnginesPlaced(), s, targets)
	return f, slices.Concat(hosts, guests)
}
