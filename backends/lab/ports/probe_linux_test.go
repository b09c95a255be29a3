package ports

import (
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestALingeringProbeKeepsNoServerOut(t *testing.T) {
	var s Set
	defer s.Close()
	port, err := s.Free()
	if err != nil {
		t.Fatal(err)
	}
	lingering, err := bound("tcp", loopback(port))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(lingering)
	ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if probe(port) == nil {
		t.Error("a port with a server counts as free")
	}
}

func TestAPortReopensOnceSettled(t *testing.T) {
	type socket interface {
		File() (*os.File, error)
		Close() error
	}
	for protocol, listen := range map[string]func(port int) (socket, error){
		"tcp": func(port int) (socket, error) { return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(loopback(port))) },
		"udp": func(port int) (socket, error) { return net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback(port))) },
	} {
		t.Run(protocol, func(t *testing.T) {
			var s Set
			defer s.Close()
			var server socket
			if err := s.Find(func(port int) (err error) { server, err = listen(port); return err }); err != nil {
				t.Fatal(err)
			}
			port := s.next

			inherited, err := server.File() // a copy, as a child has during its exec
			if err != nil {
				t.Fatal(err)
			}
			server.Close()
			if _, err := listen(port); err == nil {
				t.Fatal("the copy does not hold the port")
			}

			time.AfterFunc(50*time.Millisecond, func() { inherited.Close() })
			Settle(protocol, loopback(port).String())
			if server, err = listen(port); err != nil {
				t.Fatal(err)
			}
			server.Close()
		})
	}
}
