package swift

import (
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/lab/ports"
	"ringside/backends/lab/sim"
)

// server is an HTTP server that can be stopped, hung and restarted.
type server struct {
	address  string       // listen address
	accepted atomic.Int64 // connections accepted
	hung     sim.Hang

	mu       sync.Mutex
	listener net.Listener // opened but not yet serving
	http     *http.Server // nil while stopped
	done     chan struct{}
}

// open starts listening. It records the address so that a restart can reuse it.
func (s *server) open(address string) error {
	ln, err := network.Listen("tcp", address)
	if err != nil {
		return err
	}
	s.address, s.listener = ln.Addr().String(), ln
	return nil
}

func (s *server) serve(h http.Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.http = &http.Server{Handler: s.gate(h), ConnState: func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			s.accepted.Add(1)
		}
	}}
	s.done = make(chan struct{})
	server, ln, done := s.http, s.listener, s.done
	s.listener = nil
	safe.Go("lab swift "+s.address, func() {
		defer close(done)
		_ = server.Serve(ln) // always returns ErrServerClosed
	})
}

// gate blocks requests while the server is hung.
func (s *server) gate(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.hung.Wait(r.Context()) == nil {
			h.ServeHTTP(w, r)
		}
	})
}

func (s *server) running() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.http != nil
}

// close stops the server, closing its listener and all connections.
func (s *server) close() {
	s.mu.Lock()
	server, ln, done := s.http, s.listener, s.done
	s.http, s.listener = nil, nil
	s.mu.Unlock()
	if ln != nil {
		ln.Close()
	}
	if server != nil {
		server.Close()
		<-done
	}
	if ln != nil || server != nil {
		ports.Settle("tcp", s.address)
	}
}
