//go:build !linux

package ports

import (
	"net"
	"net/netip"
	"syscall"
)

// probe fails if a server could not listen on the port.
func probe(port int) error {
	defer awaitForks()
	ln, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return err
	}
	return ln.Close()
}

// isHeld only lets running forks finish. Here, asking would take a listener, which may linger too.
func isHeld(string, netip.AddrPort) bool {
	awaitForks()
	return false
}

func awaitForks() {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
}
