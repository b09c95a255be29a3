package cli

import (
	"net"
	"net/http"
	"testing"

	"ringside/backends/fleet"
)

func TestAReloadMovesTheListenerOrLeavesIt(t *testing.T) {
	l := &listener{web: &http.Server{Handler: http.NotFoundHandler()}}
	defer l.web.Close()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.follow(&fleet.Fleet{Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	first := l.addr().String()

	next := &fleet.Fleet{Listen: other.Addr().String()}
	if _, err := l.follow(next); err == nil || l.addr().String() != first {
		t.Errorf("a port in use: got %s (%v), want an error and %s", l.addr(), err, first)
	}
	other.Close()
	if _, err := l.follow(next); err != nil || l.addr().String() != next.Listen {
		t.Errorf("a free port: got %s (%v), want %s", l.addr(), err, next.Listen)
	}
}
