package data

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/actions/services"
	"ringside/backends/docker"
)

// ownership says whether an address leads to one of the service's own containers.
type ownership int

const (
	notOwn ownership = iota
	perhapsOwn
	certainlyOwn
)

// productPorts has the default ports, by a word in a URL's scheme or a variable's name.
var productPorts = []struct{ word, port string }{
	{"postg", "5432"}, {"pg", "5432"}, {"mysql", "3306"}, {"maria", "3306"},
	{"redis", "6379"}, {"valkey", "6379"}, {"mongo", "27017"}, {"amqp", "5672"},
}

// findUsualPort returns "" for a variable such as DB_HOST, which does not say what it connects to.
func findUsualPort(name, value string) string {
	if scheme, _, isURL := strings.Cut(value, "://"); isURL {
		name = scheme
	}
	for _, product := range productPorts {
		if strings.Contains(strings.ToLower(name), product.word) {
			return product.port
		}
	}
	return ""
}

// findOwnership judges a database that a container on one of the engines names.
func (l *List) findOwnership(ctx context.Context, o Outside, caller services.EngineEstate) ownership {
	found := notOwn
	if l.Silent != nil {
		found = perhapsOwn
	}

	for _, on := range l.Engines {
		if on.LongLived == nil {
			continue
		}
		hosts := l.listHostsOf(ctx, on.Engine)
		if on.Engine == caller.Engine {
			hosts = append(hosts, OwnServer...)
		}
		for _, c := range on.LongLived {
			found = max(found, matchContainer(o, c, hosts))
		}
	}
	return found
}

// listHostsOf returns the names and addresses that a server is known to have. It may have more.
func (l *List) listHostsOf(ctx context.Context, e *docker.Engine) []string {
	hosts := []string{l.Ports.On(e.Spec().Name).IP}
	if address, err := url.Parse(docker.Address(e.Spec())); err == nil {
		hosts = append(hosts, strings.ToLower(address.Hostname()))
	}
	if login := e.SSHHost(); login != nil {
		hosts = append(hosts, login.LookUpAddresses(ctx)...)
	}
	return hosts
}

// matchContainer compares a database's address with what a container publishes on a server with the given hosts.
func matchContainer(o Outside, c *docker.Container, hosts []string) (found ownership) {
	host := strings.Trim(o.Host, "[]")
	isItsServer := slices.Contains(hosts, host)
	if listsNoPorts := !services.IsActive(c) || slices.Contains(c.Networks, "host"); listsNoPorts && isItsServer {
		return perhapsOwn
	}

	address, notAnAddress := netip.ParseAddr(host)
	for _, p := range c.Ports {
		port := strconv.Itoa(int(p.Public))
		mayBeItsPort := port == o.dialledPort || (o.dialledPort == "" && slices.Contains(usualPorts, port))
		if !mayBeItsPort || p.IP.IsLoopback() {
			continue
		}

		isEverywhere := !p.IP.IsValid() || p.IP.IsUnspecified()
		isItsAddress := (isEverywhere && isItsServer) || (notAnAddress == nil && address == p.IP)
		switch {
		case isItsAddress && o.dialledPort != "":
			return certainlyOwn
		case isItsAddress, isEverywhere, isItsServer, notAnAddress != nil:
			found = perhapsOwn
		}
	}
	return found
}
