package lab

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/moby/moby/api/types/build"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/lab/ports"
)

// Engine is a simulated Docker Engine. Like a real one, it keeps its state across Stop and
// Start.
type Engine struct {
	roleStarts []*RoleStart // guarded by mu
	hostDisk   *HostDisk    // likewise

	lab     *Lab
	opts    EngineOptions
	id      string
	api     int // newest supported API minor version: 41 for 1.41
	network string
	socket  string // socket path; "" for TCP
	address string // listen address
	mux     *http.ServeMux
	booted  time.Time

	follows sync.Mutex // serializes reactions to host power changes
	power   sync.Mutex // serializes Stop and Start
	serving *serving   // nil while stopped; guarded by power
	died    bool       // has been stopped at least once; guarded by power

	wrong trouble // active faults

	mu         sync.Mutex // guards everything below
	containers map[string]*instance
	names      map[string]*instance
	order      []*instance // oldest first
	images     imageStore
	cache      []build.CacheRecord
	volumes    map[string]*storedVolume
	networks   []madeNetwork
	execs      map[string]*execution
	events     eventLog
	agenda     agenda
	serial     int    // counter for generating IDs
	free       *int64 // bytes free for images; nil if not reported
}

// serving holds the state between a Start and a Stop.
type serving struct {
	server *http.Server
	ctx    context.Context // done when the engine is stopped
	cancel context.CancelFunc
	wg     safe.Group // the accept loop, the task loop and every request

	mu       sync.Mutex
	hijacked map[net.Conn]bool
}

func newEngine(l *Lab, n int, o EngineOptions) *Engine {
	o.Version = cmp.Or(o.Version, "28.5.1")
	o.API = cmp.Or(o.API, "1.51")
	o.CPUs = cmp.Or(o.CPUs, 8)
	o.Memory = cmp.Or(o.Memory, 32<<30)
	o.PullTakes = cmp.Or(o.PullTakes, 3*time.Second)
	e := &Engine{
		lab: l, opts: o, api: minor(o.API), booted: l.opts.Now(),
		network:    "unix",
		containers: map[string]*instance{}, names: map[string]*instance{}, execs: map[string]*execution{},
		agenda: agenda{poke: make(chan struct{}, 1)},
	}
	e.id = uuidOf(e.hash("engine"))
	if runtime.GOOS == "windows" {
		e.network, e.address = "tcp", "127.0.0.1:0"
	} else {
		e.socket = filepath.Join(l.opts.Dir, fileName(o.Name, n)+".sock")
		e.address = e.socket
	}
	e.mux = e.routes()
	e.images = newImageStore(e)
	for _, ref := range o.Images {
		e.images.add(ref)
	}
	for i := range o.Containers {
		e.adopt(&o.Containers[i])
	}
	return e
}

// enter registers a request. It returns false if the engine is stopping.
func (s *serving) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.wg.Add(1)
	return true
}

// Address returns the engine's address: unix:///… or tcp://127.0.0.1:….
func (e *Engine) Address() string { return e.network + "://" + e.address }

// Name returns the engine's name in the fleet.
func (e *Engine) Name() string { return e.opts.Name }

// Start restarts a stopped engine; it does nothing if the engine is running. Without
// LiveRestore, containers restart according to their policy. Start panics if the socket
// cannot be reopened, since a test cannot recover from that.
func (e *Engine) Start() {
	if err := e.serve(); err != nil {
		panic("lab: " + err.Error())
	}
}

func (e *Engine) serve() error {
	e.power.Lock()
	defer e.power.Unlock()
	if e.serving != nil {
		return nil
	}
	if e.socket != "" {
		os.Remove(e.socket)
	}
	ln, err := network.Listen(e.network, e.address)
	if err != nil {
		return err
	}
	if e.died {
		e.mu.Lock()
		e.recover()
		e.mu.Unlock()
	}
	if got := ln.Addr().String(); got != e.address {
		e.address = got // keep the assigned port for restarts
	}
	s := &serving{hijacked: map[net.Conn]bool{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.server = &http.Server{
		Handler:     http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { e.handle(s, w, r) }),
		BaseContext: func(net.Listener) context.Context { return s.ctx },
	}
	e.serving = s
	s.wg.Go("lab "+e.opts.Name, func() {
		_ = s.server.Serve(ln) // returns ErrServerClosed after Stop
	})
	s.wg.Go("lab life "+e.opts.Name, func() { e.live(s.ctx) })
	return nil
}

// Stop kills the engine, closing all connections and the socket. It does nothing if the
// engine is already stopped.
func (e *Engine) Stop() {
	e.power.Lock()
	defer e.power.Unlock()
	s := e.serving
	if s == nil {
		return
	}
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.server.Close()
	s.mu.Lock()
	for conn := range s.hijacked {
		conn.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
	ports.Settle(e.network, e.address)
	e.serving = nil
	e.died = true
}

// Running reports whether the engine is running.
func (e *Engine) Running() bool {
	e.power.Lock()
	defer e.power.Unlock()
	return e.serving != nil
}

// fileName derives a socket name from an engine's name. The result is short because the
// whole path must fit in 107 bytes.
func fileName(name string, n int) string {
	s := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return -1
	}, strings.ToLower(name))
	if len(s) > 20 || s == "" || s != name {
		s = s[:min(len(s), 16)] + "-" + base36(n)
	}
	return s
}
