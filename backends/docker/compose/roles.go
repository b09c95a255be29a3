package compose

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/network"

	"ringside/backends/fleet"
)

// adapt changes a converted colour into the kind of role that the source asks for.
func (c *conversion) adapt() {
	drop := func(keys ...string) {
		c.out.Notes = slices.DeleteFunc(c.out.Notes, func(n Note) bool { return slices.Contains(keys, n.Key) })
	}
	c.siblings()
	if c.out.Scale = c.s.GetScale(); c.Role == "" {
		return
	}
	drop("scale", "port", "port-chosen", "port-closed")
	if c.Role == fleet.Job && c.out.Build != nil {
		c.out.Image = c.imageNameOf(c.s)
	}
	switch {
	case c.Role == fleet.LongLived:
		drop("name", "image", "restart", "mount")
		if c.out.Build != nil {
			c.out.Image = c.imageNameOf(c.s)
		} else if isBuilt(c.s) && c.s.Image != "" {
			c.note("image", Noticeable, "build is not run: unless the engine has %s, it is pulled; to build it, use docker compose up", c.s.Image)
		}
		c.standing()
	case slices.ContainsFunc(c.s.Ports, fixedPort) && !c.out.HostNetwork():
		c.note("port-closed", Noticeable, "its ports are not published: only the web role has a port")
	}
	if c.Role == fleet.Job && c.out.Host.RestartPolicy.IsOnFailure() {
		c.note("job-restart", Harmless, "restart: on-failure does not apply: a job that fails ends the deploy, and is not tried again")
	}
	switch n := c.out.Scale; {
	case c.Role == fleet.Worker && n > maxScale:
		c.bad("scale", "a worker has at most %d containers per engine, but the file asks for %d", maxScale, n)
	case c.Role != fleet.Worker && n != 1:
		c.note("scale", Noticeable, "a %s role has one container, but the file asks for %d", c.Role, n)
		c.out.Scale = 1
	}
}

// standing gives a long-lived part the name, aliases, ports and labels that it has after
// "docker compose up".
func (c *conversion) standing() {
	out := c.out
	out.Called, out.Config.Image = out.Name, out.Image
	for key := range c.s.Networks {
		if ep := out.Networks[c.project.Networks[key].Name]; ep != nil {
			ep.Aliases = slices.Concat(ep.Aliases, names(c.s, key))
		}
	}
	for _, p := range c.s.Ports {
		port, ok := network.PortFrom(uint16(p.Target), network.IPProtocol(strings.ToLower(p.Protocol)))
		if !ok || out.HostNetwork() {
			continue
		}
		if out.Host.PortBindings == nil {
			out.Host.PortBindings = network.PortMap{}
		}
		ip, _ := netip.ParseAddr(p.HostIP) // the zero value means every address
		out.Host.PortBindings[port] = append(out.Host.PortBindings[port], network.PortBinding{HostIP: ip, HostPort: p.Published})
	}
	// Compose does not see a container without a hash.
	for k, v := range map[string]string{"project": c.project.Name, "service": c.Service, "container-number": "1", "oneoff": "False", "config-hash": "ringside"} {
		out.SetLabel("com.docker.compose."+k, v)
	}
}
