package replicas

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

const resolveLimit = 3 * time.Second

// resolver is net.Resolver.LookupNetIP.
type resolver func(ctx context.Context, network, host string) ([]netip.Addr, error)

// findEngine is like services.EngineOf, but also matches a server's IP address to an engine's DNS name.
func findEngine(ctx context.Context, resolve resolver, f *fleet.Fleet, s fleet.Service, c fleet.Colour, server traffic.Server) string {
	if engine := services.EngineOf(f, s, c, server); engine != "" {
		return engine
	}
	at, err := netip.ParseAddrPort(server.Address)
	if err != nil || at.Addr().IsLoopback() { // the proxy's loopback need not be this machine's
		return ""
	}

	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	engines := s.EnginesOf(c)
	matches := make([]string, len(engines))
	safe.Each("resolve an engine's name", engines, safe.AllAtOnce, func(i int, engine string) {
		for _, name := range listHostNames(f, engine) {
			ips, _ := resolve(ctx, "ip", name) // without a match, the plan gives advice
			if slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap() == at.Addr().Unmap() }) {
				matches[i] = engine
				return
			}
		}
	})

	matches = slices.DeleteFunc(matches, func(engine string) bool { return engine == "" })
	if len(matches) != 1 {
		return ""
	}
	return matches[0]
}

// listHostNames returns the names by which this machine reaches an engine or its host.
func listHostNames(f *fleet.Fleet, engine string) (names []string) {
	e, _ := f.Engine(engine)
	if u, err := url.Parse(e.Address); err == nil && u.Hostname() != "" {
		names = append(names, u.Hostname())
	}
	if h, _ := f.Host(e.Host); h.SSH != nil {
		names = append(names, h.SSH.Address)
	}
	return slices.Compact(names)
}

// adviseAddress gives the whole entry, since one without its ports is an error.
func adviseAddress(s fleet.Service, engine string) string {
	ports := s.Ports.On(engine)
	return fmt.Sprintf("set under ports.engines in ringside.yaml, with the address that the proxy uses:  %s: {ip: ADDRESS, blue: %d, green: %d}", engine, ports.Blue, ports.Green)
}
