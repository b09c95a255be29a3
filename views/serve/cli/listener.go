package cli

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"sync"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// listener serves HTTP at the address that --listen or the configuration names.
type listener struct {
	web  *http.Server
	flag string // "" without --listen

	mu      sync.Mutex
	socket  net.Listener
	address string // as it was asked for
}

// follow moves to a configuration's address, and reports whether it has moved. If that fails, the old address stays.
func (l *listener) follow(f *fleet.Fleet) (hasMoved bool, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	address := cmp.Or(l.flag, f.Listen, fleet.DefaultListen)
	if address == l.address {
		return false, nil
	}

	old := l.socket
	if old != nil {
		old.Close() // 0.0.0.0 cannot get a port that 127.0.0.1 has
	}
	err := l.open(address)
	if err == nil {
		return true, nil
	}

	if old != nil && l.open(old.Addr().String()) != nil {
		l.address = "" // so that the next reload tries again
	}
	return false, fmt.Errorf("cannot listen: %w", err)
}

func (l *listener) open(address string) error {
	socket, err := network.Listen("tcp", address)
	if err != nil {
		return err
	}
	l.socket = socket
	l.address = address
	safe.Go("http", func() { _ = l.web.Serve(socket) }) // it returns when the socket is closed
	return nil
}

func (l *listener) addr() net.Addr {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.socket.Addr()
}
