package traffic

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
)

// server is an address in a proxy's configuration.
type server struct {
	host string
	ip   netip.Addr // invalid if host is a name
	port uint16
}

// serverAt parses host:port. The default port is 80.
func serverAt(address string) (s server, ok bool) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), "80"
	}
	n, err := strconv.ParseUint(port, 10, 16)
	ip, _ := netip.ParseAddr(host)
	return server{host, ip.Unmap(), uint16(n)}, err == nil && host != ""
}

// mayBe reports whether a connection to s may go to the given address.
func (s server) mayBe(at netip.AddrPort) bool {
	return s.port == at.Port() && (!s.ip.IsValid() || s.ip == at.Addr().Unmap())
}

// names maps what a proxy calls a server, in a header or a log, to its colour. nginx reports
// the IP address even if its configuration has a host name.
type names struct {
	fleet.Traffic
	on    machine
	hosts sync.Map // host name to resolved
}

// resolved holds the addresses of a host name.
type resolved struct {
	ips []netip.Addr
	at  time.Time
}

// colour returns the colour that a sign names: a colour, a backend or a server address. If
// several addresses were tried, the last one counts. foreign is set if the sign names a
// server that cannot belong to either colour. A sign that is neither proves nothing.
func (n *names) colour(ctx context.Context, sign string) (c fleet.Colour, foreign bool) {
	tried := strings.FieldsFunc(sign, func(r rune) bool { return r == ',' || r == ' ' })
	for _, last := range slices.Backward(tried) {
		for _, c := range fleet.Colours {
			if last == string(c) || slices.Contains(n.Names(c), last) {
				return c, false
			}
		}
		if at, err := netip.ParseAddrPort(last); err == nil {
			return n.at(ctx, at)
		}
		if n.Nginx == nil || last != n.Nginx.Upstream { // nginx ends with the upstream's name when it runs out of servers
			return "", strings.HasPrefix(last, "unix:")
		}
	}
	return "", false
}

// at returns the colour of an IP address and port. The port decides if it can, since a name
// may resolve differently for the proxy, or have changed since it was loaded.
func (n *names) at(ctx context.Context, at netip.AddrPort) (c fleet.Colour, foreign bool) {
	var fits []fleet.Colour
	var hosts []string
	ports := map[fleet.Colour]bool{}
	for _, c := range fleet.Colours {
		for _, address := range n.Names(c) {
			s, ok := serverAt(address)
			if ok && s.port == at.Port() {
				ports[c] = true
			}
			switch {
			case !ok || !s.mayBe(at):
			case s.ip.IsValid():
				return c, false
			default:
				fits, hosts = append(fits, c), append(hosts, s.host)
			}
		}
	}
	if len(fits) == 0 {
		return "", true
	}
	if len(ports) == 1 {
		return fits[0], false
	}
	for i, host := range hosts {
		if slices.ContainsFunc(n.resolve(ctx, host), func(ip netip.Addr) bool { return ip.Unmap() == at.Addr().Unmap() }) {
			if c != "" && c != fits[i] {
				return "", false
			}
			c = fits[i]
		}
	}
	return c, false
}

// resolveLimit is short, because the include file stands in for a name that is not resolved.
const resolveLimit = time.Second

// resolve returns a host's addresses as seen from the proxy's machine, or none. It keeps
// them for a minute.
func (n *names) resolve(ctx context.Context, host string) []netip.Addr {
	if r, ok := n.hosts.Load(host); ok && time.Since(r.(resolved).at) < time.Minute {
		return r.(resolved).ips
	}
	limited, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	ips, _ := n.on.resolve(limited, host)
	if ctx.Err() == nil {
		n.hosts.Store(host, resolved{ips, time.Now()})
	}
	return ips
}
