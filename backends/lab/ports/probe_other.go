//go:build !linux

package ports

import "net"

// probe fails if a server could not listen on the port.
func probe(port int) error {
	defer Settle()
	ln, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return err
	}
	return ln.Close()
}
