package docker

import (
	"net/url"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/docker/routes"
)

// IsReachedThrough reports whether this process would lose the engine if c stopped: c is a proxy for the
// engine's socket, or the container in which this process runs. A VPN does not show.
func (e *Engine) IsReachedThrough(c *Container) bool {
	u, err := url.Parse(Address(e.spec))
	if err != nil || c.State != Running {
		return false
	}
	if own, _ := os.Hostname(); len(own) == 12 && strings.HasPrefix(c.ID, own) {
		return true
	}

	switch {
	case u.Scheme == "unix":
		return c.servesSocket(u.Path)
	case u.Scheme == "ssh": // without a port in the address, ssh's configuration may name any
		return c.publishes(u.Port())
	case c.isCalled(u.Hostname()), c.isSocketProxyOnHostNetwork():
		return true
	case u.Port() == "":
		return c.publishes("2375") || c.publishes("2376")
	}
	return c.publishes(u.Port())
}

func (c *Container) publishes(port string) bool {
	return slices.ContainsFunc(c.Ports, func(p Port) bool { return p.Protocol == "tcp" && strconv.Itoa(int(p.Public)) == port })
}

// isCalled leaves out the names of those that cannot pass a request on: a host may be named after its application.
func (c *Container) isCalled(host string) bool {
	all := slices.Concat(c.Routes, routes.Of(routes.Settings{Labels: c.Labels}))
	hasName := c.Name == host || slices.ContainsFunc(all, func(r routes.Route) bool { return r.Name == host })
	return slices.Contains(c.Addresses, host) || (hasName && c.mountedSocket() != "")
}

// mountedSocket returns the host's path of the engine's socket, if the container has that.
func (c *Container) mountedSocket() string {
	for _, m := range c.Storage {
		if path.Base(m.Path) == "docker.sock" || path.Base(m.OnHost) == "docker.sock" {
			return m.OnHost
		}
	}
	return ""
}

func (c *Container) isSocketProxyOnHostNetwork() bool {
	program := c.Image + " " + c.Command
	isProxy := strings.Contains(program, "proxy") || strings.Contains(program, "socat")
	return isProxy && slices.Contains(c.Networks, "host") && c.mountedSocket() != ""
}

func (c *Container) servesSocket(socket string) bool {
	directory := func(file string) string { return strings.TrimPrefix(path.Dir(file), "/var") } // /var/run is /run
	hasAnother := c.mountedSocket() != "" && directory(c.mountedSocket()) != directory(socket)
	return hasAnother && slices.ContainsFunc(c.Storage, func(m Storage) bool { return m.Written && m.OnHost == path.Dir(socket) })
}
