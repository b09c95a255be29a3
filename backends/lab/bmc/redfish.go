package bmc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"ringside/backends/base/network"
)

// web is a BMC's Redfish service on a TCP port.
type web struct {
	bmc      *BMC
	listener net.Listener
	server   *http.Server

	mu     sync.Mutex
	closed bool
	conns  map[*stalling]bool // open connections
}

// webIdle is the idle timeout for connections.
const webIdle = 2 * time.Minute

func listenRedfish(b *BMC, port int) (*web, error) {
	inner, err := network.Listen("tcp4", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return nil, err
	}
	w := &web{bmc: b, conns: map[*stalling]bool{}}
	w.listener = tls.NewListener(accepting{inner, w}, &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return b.bmcs.tlsConfig(b.wrong.has(UnknownCA)) },
	})
	if b.spec.Plain {
		w.listener = accepting{inner, w}
	}
	w.server = &http.Server{
		Handler:     http.HandlerFunc(b.serveRedfish),
		IdleTimeout: webIdle,
		ErrorLog:    log.New(io.Discard, "", 0), // TLS handshake errors are expected
		BaseContext: func(net.Listener) context.Context { return b.bmcs.ctx },
	}
	b.bmcs.wg.Go("lab BMC", func() {
		_ = w.server.Serve(w.listener) // always returns ErrServerClosed after close
	})
	return w, nil
}

// close closes the connections and then the port. Otherwise the server would block sending
// close_notify on a stalled connection.
func (w *web) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.cut()
	w.server.Close()
	w.listener.Close() // the server tracks the listener only after Serve starts
}

// cut closes the open connections but keeps listening.
func (w *web) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.conns {
		_ = c.end()
	}
	clear(w.conns)
}

// accepting is a listener that counts connections and lets them stall.
type accepting struct {
	net.Listener
	web *web
}

func (a accepting) Accept() (net.Conn, error) {
	inner, err := a.Listener.Accept()
	if err != nil {
		return nil, err
	}
	a.web.bmc.count.connections.Add(1)
	c := &stalling{Conn: inner, web: a.web, done: make(chan struct{})}
	a.web.mu.Lock()
	defer a.web.mu.Unlock()
	if a.web.conns[c] = true; a.web.closed {
		_ = c.end()
	}
	return c, nil
}

// stalling is a connection that blocks while the BMC is silent.
type stalling struct {
	net.Conn
	web  *web
	once sync.Once
	done chan struct{} // closed when the connection closes
}

var errEnded = errors.New("connection closed")

// pass blocks while the BMC is silent.
func (c *stalling) pass() error {
	for {
		changed := c.web.bmc.wrong.change()
		if !c.web.bmc.wrong.has(Silent) {
			return nil
		}
		select {
		case <-changed:
		case <-c.done:
			return errEnded
		}
	}
}

func (c *stalling) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == nil {
		err = c.pass()
	}
	return n, err
}

func (c *stalling) Write(p []byte) (int, error) {
	if err := c.pass(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *stalling) Close() error {
	c.web.mu.Lock()
	delete(c.web.conns, c)
	c.web.mu.Unlock()
	return c.end()
}

func (c *stalling) end() (err error) {
	c.once.Do(func() {
		close(c.done)
		err = c.Conn.Close()
	})
	return err
}
