package webserver

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Front is the pools of the proxies on one host.
type Front struct {
	Pools   []Pool
	Sockets []string
	States  PoolStates // zero if they cannot be read

	options map[string]Member // see Setup.ServerOptions
}

// FindFront reads the configuration of a host's proxies, and asks its HAProxy. It leaves out what this
// login may not read.
func FindFront(ctx context.Context, h Shell) Front {
	f := Front{options: map[string]Member{}}
	servers, _ := ServersOn(ctx, h)
	for _, server := range servers {
		setup, _ := server.ReadSetup(ctx)
		f.Pools = append(f.Pools, setup.Pools...)
		f.Sockets = append(f.Sockets, setup.Sockets...)
		maps.Copy(f.options, setup.ServerOptions)
	}
	return f.AskHAProxy(ctx, h)
}

// AskHAProxy returns the front with the servers that HAProxy has now. Its configuration may name them by
// an alias, a variable or a template, and servers can be added and moved at run time.
func (f Front) AskHAProxy(ctx context.Context, h Shell) Front {
	if len(f.options) == 0 {
		return f
	}
	f.States, _ = ReadPoolStates(ctx, h, f.Sockets) // without them, the configuration stands
	return f.withServers(f.States.Servers)
}

func (f Front) withServers(servers map[string]BalancedServer) Front {
	members := map[string][]Member{} // by pool
	for _, name := range slices.Sorted(maps.Keys(servers)) {
		pool, _, _ := strings.Cut(name, "/")
		members[pool] = append(members[pool], f.describeServer(name, servers[name]))
	}

	f.Pools = slices.DeleteFunc(slices.Clone(f.Pools), func(p Pool) bool { return p.IsOfHAProxy() && members[p.Name] != nil })
	for _, pool := range slices.Sorted(maps.Keys(members)) {
		isEmptySlot := func(m Member) bool { return m.Host == "" }
		if filled := slices.DeleteFunc(members[pool], isEmptySlot); len(filled) > 0 {
			f.Pools = append(f.Pools, Pool{Name: pool, Members: filled})
		}
	}
	return f
}

// describeServer returns a member without a Host for an empty slot.
func (f Front) describeServer(name string, now BalancedServer) Member {
	pool, _, _ := strings.Cut(name, "/")
	m, isConfigured := f.options[name]
	if !isConfigured {
		m = f.options[pool]
	}

	m.Name = name
	m.Port = now.Port
	m.Backup = now.IsBackup
	m.Address = now.Address
	switch {
	case now.Address == "" && m.Host != "0.0.0.0": // its own line may have a name that does not resolve now
	case now.Address == "", fleet.IsLocalhost(now.Address), fleet.IsLocalhost(now.HostName):
		m.Host = now.Address
	default:
		m.Host = cmp.Or(now.HostName, now.Address)
	}
	if now.IsChecked {
		m.Interval = cmp.Or(m.Interval, 2*time.Second)
	}
	return m
}

// HasStates reports whether one of the proxies is an HAProxy with servers.
func (f Front) HasStates() bool { return slices.ContainsFunc(f.Pools, Pool.IsOfHAProxy) }

// IsOfHAProxy reports whether the pool's members have names, by which to ask about them.
func (p Pool) IsOfHAProxy() bool { return p.Members[0].Name != "" }

// HostIn returns the server's host, given the result of Fleet.Addresses, or "".
func (m Member) HostIn(hostAt map[string]string) string {
	if fleet.IsLocalhost(m.Host) {
		return ""
	}
	short, _, _ := strings.Cut(m.Host, ".")
	return cmp.Or(hostAt[cmp.Or(m.Address, m.Host)], hostAt[m.Host], hostAt[short])
}

// IsHAProxyStopped reports whether a host is seen to run no HAProxy outside containers.
func IsHAProxyStopped(ctx context.Context, h Shell) bool {
	servers, err := ServersOn(ctx, h)
	return err == nil && !slices.ContainsFunc(servers, func(s Server) bool { return s.Program == "haproxy" })
}
