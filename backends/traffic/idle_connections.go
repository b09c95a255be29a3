package traffic

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"ringside/backends/fleet"
)

// connectionsScript counts the established connections to the addresses $1, a pattern in hexadecimal (proc(5)).
// It looks in the networks of the processes named $2, or in its own, and fails if it can read none.
const connectionsScript = `found=/proc/self/comm
[ -z "$2" ] || found=$(grep -lsx "$2" /proc/[0-9]*/comm)
[ -n "$found" ] || exit
tables=$(for f in $found; do cat "${f%/*}"/net/tcp* || exit; done) || exit
printf '%s\n' "$tables" | grep -cE " [0-9A-F]*($1) 01 "; true`

// isUnused reports whether a proxy that cannot count sessions has no connection to a colour's
// ports. More than none is no count: proxies keep unused connections open.
func (p *Proxy) isUnused(ctx context.Context, idle fleet.Colour) bool {
	var addresses []string
	switch t := p.spec.Traefik; {
	case t != nil && (t.Create || p.fromInit):
		for _, server := range t.Values(idle) {
			addresses = append(addresses, hostOf(server))
		}
	case p.spec.Caddy != nil && p.fromInit:
		addresses = p.spec.Caddy.Upstreams(idle)
	default:
		return false
	}

	return p.hasNoConnection(ctx, addresses...)
}

// hasNoConnection reports whether the proxy is seen to have no connection to any of the addresses.
func (p *Proxy) hasNoConnection(ctx context.Context, addresses ...string) bool {
	var patterns []string
	program := p.spec.Kind()
	for _, address := range addresses {
		host, text, _ := net.SplitHostPort(address)
		port, err := strconv.Atoi(text)
		if err != nil {
			return false
		}
		if host == "127.0.0.1" { // the proxy is in the host's network, and its process need not be visible
			program = ""
		}
		patterns = append(patterns, fmt.Sprintf("%s:%04X", patternOfHost(host), port))
	}

	if host, isRemote := p.on.(remote); isRemote {
		lines, err := host.lines(ctx, connectionsScript, strings.Join(patterns, "|"), program)
		return err == nil && lines[0] == "0"
	}
	out, err := p.on.run(ctx, []string{"sh", "-c", connectionsScript, "sh", strings.Join(patterns, "|"), program})
	return err == nil && out == "0\n"
}

// patternOfHost matches an IPv4 address in either byte order. For any other host, it matches all addresses.
func patternOfHost(host string) string {
	ip, err := netip.ParseAddr(host)
	if err != nil || !ip.Is4() || ip.IsUnspecified() {
		return ""
	}
	b := ip.As4()
	return fmt.Sprintf("(%X|%X)", b[:], []byte{b[3], b[2], b[1], b[0]})
}
