package ring

import (
	"cmp"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Canonical normalizes an IP address, or lowercases a host name.
func Canonical(ip string) string {
	if a, err := netip.ParseAddr(ip); err == nil {
		return a.String()
	}
	return strings.ToLower(ip)
}

// compareIP orders IP addresses numerically, then host names alphabetically. Either may have
// a port.
func compareIP(a, b string) int {
	hostA, portA := splitPort(a)
	hostB, portB := splitPort(b)
	x, errX := netip.ParseAddr(hostA)
	y, errY := netip.ParseAddr(hostB)
	switch {
	case errX == nil && errY == nil:
		return cmp.Or(x.Compare(y), portA-portB)
	case errX == nil:
		return -1
	case errY == nil:
		return 1
	}
	return cmp.Or(strings.Compare(hostA, hostB), portA-portB)
}

// splitPort splits an address into host and port. The port is 0 if absent.
func splitPort(address string) (host string, port int) {
	h, p, err := net.SplitHostPort(address)
	n, errPort := strconv.Atoi(p)
	if err != nil || errPort != nil {
		return address, 0
	}
	return h, n
}
