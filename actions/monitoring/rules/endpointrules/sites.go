package endpointrules

import (
	"net/url"
	"slices"
	"strings"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// ServiceBehind returns the service that an endpoint names, or else the only one with its host name.
func ServiceBehind(f *fleet.Fleet, t endpoint.Target) (fleet.Service, bool) {
	own, err := url.Parse(t.URL)
	if t.Service != "" || err != nil {
		return f.Service(t.Service)
	}

	isSameSite := func(text string) bool { u, err := url.Parse(text); return err == nil && u.Host == own.Host }
	leadsThere := func(x fleet.Traffic) bool { return x.Host == own.Host || (x.Host == "" && isSameSite(x.URL)) }

	var found []fleet.Service
	for _, s := range f.Services {
		if isSameSite(s.OwnProxy.URL) || slices.ContainsFunc(s.Traffic, leadsThere) {
			found = append(found, s)
		}
	}

	if len(found) != 1 {
		return fleet.Service{}, false
	}
	return found[0], true
}

// SitesOf returns the endpoints that a service is behind.
func SitesOf(f *fleet.Fleet, service string) []endpoint.Target {
	return slices.DeleteFunc(slices.Clone(endpoint.Of(f)), func(site endpoint.Target) bool {
		behind, _ := ServiceBehind(f, site)
		return behind.Name != service
	})
}

// HostsOf returns the hosts of a service's engines and proxies, with "" for one that is unknown.
func HostsOf(f *fleet.Fleet, service fleet.Service) (hosts []string) {
	for _, name := range service.Engines {
		engine, _ := f.Engine(name)
		hosts = append(hosts, engine.Host)
	}
	for _, proxy := range service.Traffic {
		hosts = append(hosts, proxy.SSH)
	}
	return hosts
}

// HostsByAddress is the result of Fleet.Addresses.
type HostsByAddress map[string]string

// Serving returns the host at each of an endpoint's addresses, with "" for one that is unknown.
func (index HostsByAddress) Serving(t endpoint.Target, s *watch.State) (hosts []string) {
	report, _ := endpoint.Latest(s, t)
	if report == nil {
		return nil
	}

	for _, a := range report.Addresses {
		host := index[a.At.Addr().String()]
		if host == "" {
			host = index[strings.ToLower(report.Host)]
		}
		hosts = append(hosts, host)
	}
	return hosts
}
