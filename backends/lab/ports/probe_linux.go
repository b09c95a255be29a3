package ports

import (
	"net/netip"
	"syscall"
)

// probe fails if a server could not listen on the port. It binds without listening: a closed socket
// lives on while a forked child or a poll in the kernel refers to it, and only one that listens would
// keep the port from its owner meanwhile.
func probe(port int) error {
	fd, err := bound("tcp", loopback(port))
	if err != nil {
		return err
	}
	return syscall.Close(fd)
}

// isHeld reports whether a socket keeps servers from an address.
func isHeld(protocol string, at netip.AddrPort) bool {
	syscall.ForkLock.RLock() // a child's copy of this socket would hold a UDP port in turn
	defer syscall.ForkLock.RUnlock()

	fd, err := bound(protocol, at)
	if err == nil {
		syscall.Close(fd)
	}
	return err == syscall.EADDRINUSE
}

func bound(protocol string, at netip.AddrPort) (fd int, err error) {
	family, kind := syscall.AF_INET6, syscall.SOCK_STREAM
	var address syscall.Sockaddr = &syscall.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())}
	if at.Addr().Is4() {
		family, address = syscall.AF_INET, &syscall.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}
	}
	if protocol == "udp" {
		kind = syscall.SOCK_DGRAM
	}

	if fd, err = syscall.Socket(family, kind|syscall.SOCK_CLOEXEC, 0); err != nil {
		return 0, err
	}
	if err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err == nil {
		err = syscall.Bind(fd, address)
	}
	if err != nil {
		syscall.Close(fd)
	}
	return fd, err
}
