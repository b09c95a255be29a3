package containers

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions/containers/proxies"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
	"ringside/backends/docker/sharing"
)

// listeners are the TCP ports on which a container waits for others. They show an application that has died
// under its supervisor where no site can be asked: behind a path, a tunnel or a proxy on another machine.
type listeners []int

// firstRandomPort is where the ports begin that differ with each start.
const firstRandomPort = 32768

// readListeners connects to nothing. It needs "cat" in the image.
func readListeners(ctx context.Context, e *docker.Engine, container string) (ports listeners, known bool) {
	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()

	_, err := e.Exec(ctx, container, []string{"cat", "/proc/net/tcp", "/proc/net/tcp6"}, func(l docker.LogLine) {
		known = known || strings.Contains(l.Text, "local_address")
		if port := parseListener(l.Text); port > 0 && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	})
	return ports, known && err == nil
}

// parseListener returns the lasting port of a line of /proc/net/tcp that listens beyond loopback, or 0.
func parseListener(line string) int {
	const listening, loopback6 = "0A", "00000000000000000000000001000000"
	fields := strings.Fields(line)
	if len(fields) < 4 || fields[3] != listening {
		return 0
	}

	address, digits, _ := strings.Cut(fields[1], ":")
	port, _ := strconv.ParseUint(digits, 16, 16)
	if port >= firstRandomPort || address == loopback6 || strings.HasSuffix(address, "7F") {
		return 0
	}
	return int(port)
}

// findLost returns a port that c must still have, or 0. A release may well drop a port that nobody uses.
func (before listeners) findLost(now listeners, c *docker.Container, isProxied func(port int) bool) int {
	gone := slices.DeleteFunc(slices.Clone(before), func(port int) bool { return slices.Contains(now, port) })
	sharesNetwork := slices.Contains(c.Networks, "host") || c.Joins.Network != "" // the others' ports are listed too

	for _, port := range gone {
		isPublished := slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return int(p.Private) == port && p.Public != 0 })
		if isPublished || len(gone) == len(before) || (sharesNetwork && len(now) < len(before)) || isProxied(port) {
			return port
		}
	}
	return 0
}

func (g *groupGate) noteListeners(ctx context.Context) {
	g.listeners = map[string]listeners{}
	for _, m := range g.members {
		if m.staysUp() && (g.env.Fleet == nil || !g.env.Fleet.NoProbes) {
			g.listeners[m.target().Name], _ = readListeners(ctx, g.e, m.target().Name)
		}
	}
}

func (g *groupGate) compareListeners(ctx context.Context) error {
	for _, m := range g.members {
		name := m.target().Name
		if g.listeners[name] == nil {
			continue
		}
		c, err := g.e.Get(ctx, name)
		if err != nil {
			return err
		}

		now, known := readListeners(ctx, g.e, c.ID)
		isProxied := func(port int) bool { return isLabelledPort(c, port) || g.isUpstreamPort(ctx, c, port) }
		if port := g.listeners[name].findLost(now, c, isProxied); port > 0 && (known || c.State != docker.Running) {
			return memberError{name, fmt.Sprint("no longer listens on port ", port)}
		}
	}
	return nil
}

// isLabelledPort reports whether the container's labels send Traefik to a port.
func isLabelledPort(c *docker.Container, port int) bool {
	for key, value := range c.Labels {
		if strings.HasSuffix(strings.ToLower(key), ".loadbalancer.server.port") && value == strconv.Itoa(port) {
			return true
		}
	}
	return false
}

// isUpstreamPort reports whether a proxy's configuration names a port of c. In doubt, the gate asks again.
func (g *groupGate) isUpstreamPort(ctx context.Context, c *docker.Container, port int) bool {
	return g.mayHaveProxy(ctx, c, func(x proxies.Examination) bool { return x.UsesPort(c, port) })
}

// isPublishedApplication reports whether a container has a port on its host, and is no database.
func (g *groupGate) isPublishedApplication(ctx context.Context, name string) bool {
	c, err := g.e.Get(ctx, name)
	return err != nil || (sharing.ServerIn(c) == "" && slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return p.Public != 0 }))
}

// isBehindPath reports whether the sites' front pages may pass a container by.
func (g *groupGate) isBehindPath(ctx context.Context, name string) bool {
	c, err := g.e.Get(ctx, name)
	if err != nil {
		return true
	}

	hosts := slices.DeleteFunc(routes.Of(routes.Settings{Labels: c.Labels}), func(r routes.Route) bool { return r.Kind != routes.Host })
	if len(hosts) > 0 {
		return !slices.ContainsFunc(hosts, func(r routes.Route) bool { return r.Within == "" })
	}
	return g.mayHaveProxy(ctx, c, func(x proxies.Examination) bool { return x.HasOnlyPathsFor(c) })
}

func (g *groupGate) mayHaveProxy(ctx context.Context, c *docker.Container, matches func(proxies.Examination) bool) bool {
	all, err := sharing.Inspect(ctx, g.e)
	return err != nil || slices.ContainsFunc(proxies.Around(ctx, g.e, all, []*docker.Container{c}), func(p proxies.Proxy) bool {
		return matches(p.Examine(ctx))
	})
}
