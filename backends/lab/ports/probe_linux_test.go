package ports

import (
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestALingeringProbeKeepsNoServerOut(t *testing.T) {
	var s Set
	defer s.Close()
	port, err := s.Free()
	if err != nil {
		t.Fatal(err)
	}
	lingering, err := bound(port)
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
