// Package traffictest provides what swap tests need on both sides of a proxy: an application
// with injectable faults, real proxies, and a load generator that records every failure.
package traffictest

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// App simulates one release of a service:
//
//	/healthz     200, or 503 while it is sick
//	/slow?ms=N   after N milliseconds
//	/stream      upgrades and then writes a byte every 20 ms until the client leaves
//	else         its name
//
// Every response has the name in its X-Served-By header.
type App struct {
	Name    string
	Address string // host:port

	Sick  atomic.Bool  // /healthz returns 503
	Fails atomic.Int64 // percentage of other requests that return 500
	Delay atomic.Int64 // milliseconds before each response

	Served  atomic.Int64
	server  *http.Server
	mu      sync.Mutex
	streams map[net.Conn]bool
}

// StartApp serves on address until Stop is called or the test ends.
func StartApp(t testing.TB, name, address string) *App {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	for end := time.Now().Add(5 * time.Second); err != nil && time.Now().Before(end); ln, err = net.Listen("tcp", address) {
		time.Sleep(10 * time.Millisecond) // the previous listener is still closing
	}
	if err != nil {
		t.Fatal(err)
	}
	a := &App{Name: name, Address: ln.Addr().String(), streams: map[net.Conn]bool{}}
	a.server = &http.Server{Handler: a}
	go a.server.Serve(ln)
	t.Cleanup(a.Stop)
	return a
}

// Stop kills the app, closing every connection.
func (a *App) Stop() {
	a.server.Close()
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.streams {
		c.Close()
	}
}

func (a *App) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Served-By", a.Name)
	time.Sleep(time.Duration(a.Delay.Load()) * time.Millisecond)
	n := a.Served.Add(1)
	switch {
	case r.URL.Path == "/healthz":
		if a.Sick.Load() {
			http.Error(w, "sick", http.StatusServiceUnavailable)
			return
		}
	case r.URL.Path == "/stream":
		a.stream(w, r)
		return
	case n%100 < a.Fails.Load():
		http.Error(w, "this one fails", http.StatusInternalServerError)
		return
	case r.URL.Path == "/slow":
		ms, _ := strconv.Atoi(r.URL.Query().Get("ms"))
		time.Sleep(time.Duration(ms) * time.Millisecond)
	}
	fmt.Fprintln(w, a.Name)
}

func (a *App) stream(w http.ResponseWriter, r *http.Request) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), "ticks") {
		http.Error(w, "upgrade to ticks", http.StatusUpgradeRequired)
		return
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	a.mu.Lock()
	a.streams[conn] = true
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		delete(a.streams, conn)
		a.mu.Unlock()
		conn.Close()
	}()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ticks\r\nX-Served-By: %s\r\n\r\n", a.Name)
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		_, _ = bufio.NewReader(rw).ReadByte() // the client sends nothing until it disconnects
	}()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-gone:
			return
		case <-tick.C:
			if _, err := conn.Write([]byte(".")); err != nil {
				return
			}
		}
	}
}

// Streams returns the number of upgraded connections.
func (a *App) Streams() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.streams)
}
