package lab

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/lab/ports"
	"ringside/backends/lab/sim"
)

// Release describes the behaviour of one tag of a service's image.
type Release struct {
	Ill        bool              // never becomes healthy
	Flaky      bool              // every fourth health request fails
	Dies       bool              // exits right after starting
	JobFails   bool              // its jobs exit with code 1
	JobTakes   time.Duration     // default 50 ms
	WorkerDies bool              // its workers exit right after starting
	Recycles   time.Duration     // its workers exit with 0 after this long
	Errors     int               // percentage of requests that return 500
	GoodFor    int               // Errors begin after this many requests, so that a test of its home page passes
	Login      bool              // its pages return 401
	SickAfter  int               // becomes unhealthy after this many user requests; 0 means never
	Slow       time.Duration     // delay before every response
	NoHTTP2    bool              // no HTTP/2; applies only if its proxy passes TLS through
	AltSvc     string            // an Alt-Svc header that it sends
	Labels     map[string]string // image labels
}

// previewHeader marks test requests, as opposed to user traffic.
const previewHeader = "X-Ops-Preview"

// An app is a real HTTP server on a loopback address that runs along with its container:
//
//	/healthz     200 while it is healthy, else 503
//	/slow?ms=N   after N milliseconds
//	/stream      upgrades, then writes a byte every 20 ms
//	other        its name and version
type app struct {
	engine  *Engine
	c       *instance
	name    string
	version string
	release Release
	server  *http.Server
	port    net.Listener
	ctx     context.Context // cancelled when the app stops
	cancel  context.CancelFunc
	served  atomic.Int64 // user requests
	probed  atomic.Int64 // health requests

	mu      sync.Mutex
	streams map[net.Conn]bool
}

// bind starts a container's app, if it has a loopback address and is not already serving.
// The engine's lock must be held.
func (e *Engine) bind(c *instance) error {
	if c.serves == "" || c.app != nil {
		return nil
	}
	ln, err := network.Listen("tcp", c.serves)
	if err != nil {
		return fmt.Errorf("driver failed programming external connectivity on endpoint %s: Bind for %s failed: port is already allocated", c.name, c.serves)
	}
	repo, tag, dig := split(c.image)
	if tag == "" {
		tag = e.lab.tagOf(repo, dig)
	}
	a := &app{engine: e, c: c, name: c.name, version: tag, release: e.lab.releaseOf(repo, tag), streams: map[net.Conn]bool{}}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	ln = e.lab.secured(ln, a.release)
	a.server, a.port = &http.Server{Handler: a, ErrorLog: nobody}, ln
	c.app = a
	e.lab.apps.Go("lab app "+c.name, func() {
		_ = a.server.Serve(ln) // returns ErrServerClosed after unbind
	})
	return nil
}

// unbind stops a container's app and closes its connections. The engine's lock must be held.
func (e *Engine) unbind(c *instance) {
	a := c.app
	if a == nil {
		return
	}
	c.app = nil
	a.cancel()
	a.server.Close()
	a.port.Close() // the server tracks the listener only after Serve starts
	ports.Settle("tcp", c.serves)
	a.mu.Lock()
	defer a.mu.Unlock()
	for conn := range a.streams {
		conn.Close()
	}
}

// ServeHTTP implements http.Handler.
func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !a.awake(r.Context()) {
		return
	}
	w.Header().Set("X-Served-By", a.name)
	w.Header().Set("X-Version", a.version)
	if a.release.AltSvc != "" {
		w.Header().Set("Alt-Svc", a.release.AltSvc)
	}
	if r.URL.Path == "/healthz" {
		a.engine.mu.Lock()
		well := a.c.health == "" || a.c.health == healthy
		if !well && a.c.lacksDatabase {
			a.engine.write(a.c, stderr, lostDatabase)
		}
		a.engine.mu.Unlock()
		if !well || a.release.Flaky && a.probed.Add(1)%4 == 0 {
			http.Error(w, "not healthy", http.StatusServiceUnavailable)
		}
		return
	}
	n := int64(0)
	if r.Header.Get(previewHeader) == "" {
		n = a.served.Add(1)
	}
	if after := int64(a.release.SickAfter); after > 0 && n == after {
		a.engine.mu.Lock()
		a.engine.setHealth(a.c, unhealthy)
		a.engine.mu.Unlock()
	}
	if !a.wait(a.release.Slow) {
		return
	}
	switch {
	case r.URL.Path == "/stream":
		a.stream(w, r)
	case a.release.Login:
		http.Error(w, "log in first", http.StatusUnauthorized)
	case a.version != "" && a.engine.lab.failing.Load() == a.version:
		a.engine.mu.Lock()
		a.engine.write(a.c, stderr, fmt.Sprintf("ERROR timeout after 5s calling payments order=%d\n", 8800+n))
		a.engine.mu.Unlock()
		http.Error(w, "something went wrong", http.StatusInternalServerError)
	case n > 0 && n <= int64(a.release.GoodFor):
		fmt.Fprintln(w, a.name, a.version)
	case int(sim.Mix(a.c.seed, uint64(n+time.Now().UnixNano()))%100) < a.release.Errors:
		http.Error(w, "something went wrong", http.StatusInternalServerError)
	case r.URL.Path == "/slow":
		ms, _ := strconv.Atoi(r.URL.Query().Get("ms"))
		if a.wait(time.Duration(min(ms, 10_000)) * time.Millisecond) {
			fmt.Fprintln(w, a.name, a.version)
		}
	default:
		fmt.Fprintln(w, a.name, a.version)
	}
}

// FailUsers makes the apps of one release fail their pages, and log why. Their health checks pass. "" mends them.
func (l *Lab) FailUsers(tag string) { l.failing.Store(tag) }

// awake blocks while the container is paused and reports whether to continue.
func (a *app) awake(ctx context.Context) bool {
	for {
		a.engine.mu.Lock()
		frozen := a.c.state == paused
		changed := a.c.change()
		a.engine.mu.Unlock()
		if !frozen {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		case <-a.ctx.Done():
			return false
		}
	}
}

func (a *app) wait(d time.Duration) bool { return d <= 0 || retry.Rest(a.ctx, d, nil) }

// stream hijacks the connection and writes to it until either side closes.
func (a *app) stream(w http.ResponseWriter, r *http.Request) {
	protocol := r.Header.Get("Upgrade")
	if protocol == "" {
		http.Error(w, "upgrade required", http.StatusUpgradeRequired)
		return
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	a.mu.Lock()
	if a.ctx.Err() != nil {
		conn.Close()
	}
	a.streams[conn] = true
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		delete(a.streams, conn)
		a.mu.Unlock()
		conn.Close()
	}()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\nX-Served-By: %s\r\n\r\n", strings.ReplaceAll(protocol, "\n", ""), a.name)
	gone := make(chan struct{})
	safe.Go("lab stream", func() {
		defer close(gone)
		_, _ = bufio.NewReader(rw).ReadByte()
	})
	defer func() { conn.Close(); <-gone }()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-gone:
			return
		case <-a.ctx.Done():
			return
		case <-tick.C:
			if _, err := conn.Write([]byte(".")); err != nil {
				return
			}
		}
	}
}

// labelsOf returns an image's labels.
func (l *Lab) labelsOf(img *image) map[string]string {
	if img.labels != nil {
		return img.labels
	}
	return l.releaseOf(img.repo, cmp.Or(l.tagOf(img.repo, img.digest), "latest")).Labels
}
