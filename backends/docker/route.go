package docker

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
)

// Route is a route to one TCP address on an engine's host, such as a container's published
// port.
type Route struct {
	Dial  func(context.Context) (net.Conn, error)
	Close func() // releases anything that Dial started

	Distant bool // each Dial takes a round trip over SSH
}

// RouteTo returns a route to an address as seen from the engine's host. Without ssh,
// a remote loopback address is unreachable.
func (e *Engine) RouteTo(address netip.AddrPort) (Route, error) {
	const op = "reach a published port"
	if _, err := e.open(); err != nil {
		return Route{}, err
	}
	e.mu.Lock()
	l := e.link
	e.mu.Unlock()
	if l == nil {
		return Route{}, e.fail(op, errClosed)
	}
	to, everywhere := address.Addr().String(), address.Addr().IsUnspecified()
	if everywhere {
		to = "127.0.0.1"
	}
	switch far := l.host != "" && !isLoopback(l.host); {
	case far && everywhere:
		to = l.host
	case far && address.Addr().IsLoopback():
		return Route{}, e.fail(op, &reason{why: address.String() + " is reachable only from its own host", hint: "publish it on a network address, or connect to the engine over ssh"})
	}
	to = net.JoinHostPort(to, strconv.Itoa(int(address.Port())))
	if l.ssh != nil {
		host := l.ssh.host.Branch()
		dial := func(ctx context.Context) (net.Conn, error) {
			c, err := host.Dial(ctx, "tcp", to)
			return c, l.ssh.explain(err)
		}
		return Route{Dial: dial, Close: host.Close, Distant: e.isDistant()}, nil
	}
	return Route{Dial: netDial("tcp", to), Close: func() {}}, nil
}

// CanReachInside reports whether RouteTo leads to a container's own address. Without ssh, that takes a
// network of this machine: elsewhere the address may be a stranger's.
func (e *Engine) CanReachInside(address netip.Addr) bool {
	u, err := url.Parse(Address(e.spec))
	switch {
	case err != nil:
		return false
	case u.Scheme == "ssh":
		return true
	case u.Scheme != "unix" && !isLoopback(u.Hostname()):
		return false
	}

	own, _ := net.InterfaceAddrs() // then none is known
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, err := netip.ParsePrefix(a.String())
		return err == nil && network.Contains(address)
	})
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
