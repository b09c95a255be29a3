package swap

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"syscall"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/sitecheck"
)

// answering asks a colour at its own ports, for when its engines cannot be read: containers
// keep serving while their engine hangs. It tries each address from its engine's host, and
// from each proxy's machine, and returns those that serve. dead is set only if there is
// proof that none does; a port that cannot be reached proves nothing.
func answering(ctx context.Context, w services.World, st services.Present, c *deployed.ColourState) (up []string, dead bool) {
	type port struct {
		name  string
		ask   func(context.Context, string) (sitecheck.Response, error)
		users bool // users take this route
	}
	var ports []port
	for _, p := range c.Engines {
		e, ok := w.Engine(p.Engine)
		at, err := netip.ParseAddrPort(st.Ports.On(p.Engine).Address(c.Colour))
		if !ok || err != nil || p.Err == nil {
			continue
		}
		if route, err := e.RouteTo(at); err == nil {
			defer route.Close()
			ports = append(ports, port{p.Engine, sitecheck.Direct(route.Dial, at.String(), nil), false})
		}
	}
	engines := len(ports)
	for _, x := range w.Proxies(st.Name) {
		i := slices.IndexFunc(st.Proxies, func(p deployed.ProxyState) bool { return p.Name == x.Spec().Name && p.View != nil })
		if i < 0 {
			continue
		}
		for _, address := range x.Addresses(st.Proxies[i].View, c.Colour) {
			ports = append(ports, port{address, x.Direct(address), true})
		}
	}
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()
	serves, fails := make([]bool, len(ports)), make([]bool, len(ports))
	safe.Each("probe a service", ports, safe.AllAtOnce, func(i int, p port) {
		a, err := p.ask(ctx, st.Gate.Path)
		serves[i] = !sitecheck.Serving.Fails(a, err)
		fails[i] = err == nil && !serves[i] || errors.Is(err, syscall.ECONNREFUSED)
	})
	named := slices.Contains(serves[:engines], true) // the engines' names say more than addresses
	dead = len(ports) > engines
	for i, p := range ports {
		if serves[i] && p.users != named && !slices.Contains(up, p.name) {
			up = append(up, p.name)
		}
		dead = dead && !serves[i] && (fails[i] || !p.users)
	}
	return up, dead
}
