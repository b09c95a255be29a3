package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/lab/ports"
	"ringside/backends/lab/sim"
)

// Proxy simulates HAProxy in front of a service. It routes requests using a map of hosts to
// backends, lets a header select a colour for test requests, and is controlled through
// HAProxy's runtime API. It reads the map file on start and on reload.
type Proxy struct {
	lab     *Lab
	name    string
	mapFile string
	network string // network of the runtime socket
	socket  string
	address string // frontend address: 127.0.0.1:…
	hung    sim.Hang
	blind   atomic.Bool // it reports no health checks

	mu       sim.Mutex         // held during health checks
	colours  map[string]string // maps host to backend
	canaries map[string]canary // by host
	backends map[string]*backend
	refusal  string // if set, the error returned for every change
	deaf     bool   // accepts changes but ignores them
	closed   bool   // ignores the preview header
	pid      int    // PID of the new process after TakeOver, not visible locally; 0 if none
	running  *proxying
	slots    map[string][]slot // by backend, for a service of machines
}

// proxying holds the state between a start and a stop.
type proxying struct {
	front *http.Server
	admin net.Listener
	ctx   context.Context
	stop  context.CancelFunc
	wg    safe.Group
}

// A backend holds the servers and counters of one colour.
type backend struct {
	name    string
	servers []string
	names   []string // of the servers, if they are slots
	turn    atomic.Int64
	out     sync.Map        // DRAIN or MAINT, by address
	open    atomic.Int64    // current sessions
	classes [6]atomic.Int64 // responses by status class; 0 is other

	mu      sim.Mutex // held during health checks
	checked time.Time
	up      []bool
}

// checkEvery is how long a health check result is cached. Checks run on demand, so an idle
// lab does no work.
const checkEvery = 200 * time.Millisecond

func newProxy(l *Lab, name string, backends map[string][]string, colours map[string]string) (*Proxy, error) {
	p := &Proxy{lab: l, name: name, mapFile: filepath.Join(l.opts.Dir, name+".map"), network: "unix", socket: filepath.Join(l.opts.Dir, name+".adm"),
		colours: map[string]string{}, backends: map[string]*backend{}}
	if runtime.GOOS == "windows" {
		p.network, p.socket = "tcp", "127.0.0.1:0"
	}
	for n, servers := range backends {
		p.backends[n] = &backend{name: n, servers: servers, up: make([]bool, len(servers))}
	}
	var text strings.Builder
	for _, host := range slices.Sorted(maps.Keys(colours)) {
		fmt.Fprintf(&text, "%s %s\n", host, colours[host])
	}
	if err := os.WriteFile(p.mapFile, []byte(text.String()), 0o644); err != nil {
		return nil, err
	}
	port, err := l.ports.Free() // reserved, so that the proxy can reuse it after a restart
	if err != nil {
		return nil, err
	}
	p.address = fmt.Sprint("127.0.0.1:", port)
	return p, p.start()
}

func (p *Proxy) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running != nil {
		return nil
	}
	ln, err := network.Listen("tcp", p.address)
	if err != nil {
		return err
	}
	if p.network == "unix" {
		os.Remove(p.socket)
	}
	admin, err := network.Listen(p.network, p.socket)
	if err != nil {
		ln.Close()
		return err
	}
	p.socket = admin.Addr().String()
	if err := p.readMap(); err != nil {
		ln.Close()
		admin.Close()
		return err
	}
	r := &proxying{front: &http.Server{Handler: p}, admin: admin}
	r.ctx, r.stop = context.WithCancel(context.Background())
	p.running = r
	r.wg.Go("lab proxy "+p.name, func() { _ = r.front.Serve(ln) })
	r.wg.Go("lab proxy socket "+p.name, func() { p.administer(r) })
	return nil
}

// Stop kills the proxy and closes all connections. It does nothing if the proxy is already
// stopped.
func (p *Proxy) Stop() {
	p.mu.Lock()
	r := p.running
	p.running = nil
	p.mu.Unlock()
	if r == nil {
		return
	}
	r.stop()
	r.admin.Close()
	r.front.Close()
	r.wg.Wait()
	ports.Settle("tcp", p.address)
	ports.Settle(p.network, r.admin.Addr().String())
}

// Start restarts a stopped proxy, rereading its map file. It panics if its addresses cannot
// be reopened, since a test cannot recover from that.
func (p *Proxy) Start() {
	if err := p.start(); err != nil {
		panic("lab: " + err.Error())
	}
}

// Reload rereads the map file, as an HAProxy reload does.
func (p *Proxy) Reload() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.readMap()
}

// TakeOver simulates the new process started by an HAProxy reload. Its counters start at 0,
// and the old process's streams stay open but are no longer counted. Neither process is
// visible locally, as if the proxy ran in a container.
func (p *Proxy) TakeOver() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pid = 8
	for name, b := range p.backends {
		p.backends[name] = &backend{name: name, servers: b.servers, up: make([]bool, len(b.servers))}
	}
}

// Refuse makes every change fail with message. An empty message restores normal service.
func (p *Proxy) Refuse(message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusal = message
}

// Deafen makes the proxy accept changes but ignore them.
func (p *Proxy) Deafen(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deaf = on
}

// ClosePreviews makes the proxy treat test requests as user traffic, as it would if its
// preview rule did not allow this machine.
func (p *Proxy) ClosePreviews() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
}

// HideChecks makes the proxy report its servers as one without health checks does. It still sends
// users only to those that answer, as if it retried.
func (p *Proxy) HideChecks() { p.blind.Store(true) }

// Hang makes the runtime API accept connections but never respond.
func (p *Proxy) Hang(on bool) { p.hung.Set(on) }

// switchByHand switches a host between two backends, without using a plan or updating the
// map file.
func (p *Proxy) switchByHand(host, one, other string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.colours[host] == one {
		one = other
	}
	p.colours[host] = one
}

// Name, MapFile and URL return the proxy's name, map file path and frontend URL.
func (p *Proxy) Name() string    { return p.name }
func (p *Proxy) MapFile() string { return p.mapFile }
func (p *Proxy) URL() string     { return "http://" + p.address }

// Live returns the backend that the running proxy uses for a host.
func (p *Proxy) Live(host string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.colours[host]
}

func (p *Proxy) readMap() error {
	b, err := os.ReadFile(p.mapFile)
	if err != nil {
		return err
	}
	colours := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); len(f) == 2 && !strings.HasPrefix(f[0], "#") {
			colours[f[0]] = f[1]
		}
	}
	p.colours, p.canaries = colours, map[string]canary{}
	for _, b := range p.backends {
		b.out.Clear()
	}
	p.loadSlots()
	return nil
}

// ServeHTTP forwards one request.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	host, _, _ := strings.Cut(strings.ToLower(r.Host), ":")
	p.mu.Lock()
	name := p.backendFor(host, r)
	if colour := r.Header.Get(previewHeader); !p.closed && (colour == "blue" || colour == "green") {
		if i := strings.LastIndexByte(name, '_'); i > 0 {
			name = name[:i+1] + colour
		}
	}
	b := p.backends[name]
	if b != nil {
		b.open.Add(1) // under the lock, so that a drain after a map change sees this session
		defer b.open.Add(-1)
	}
	p.mu.Unlock()
	if b == nil {
		http.Error(w, "no backend", http.StatusServiceUnavailable)
		return
	}
	b.forward(w, r)
}

// upstreams uses a new connection for each request, so that a server that is stopping
// cannot close a reused connection.
var upstreams = &http.Transport{DisableKeepAlives: true, DialContext: (&network.Dialer{Timeout: 30 * time.Second}).DialContext}

// buffers gives each response a small buffer instead of the default 32 KB.
type buffers struct{}

func (buffers) Get() []byte { return make([]byte, 1<<10) }
func (buffers) Put([]byte)  {}

func (b *backend) forward(w http.ResponseWriter, r *http.Request) {
	server := b.pick()
	if server == "" {
		b.classes[5].Add(1)
		http.Error(w, "no server", http.StatusServiceUnavailable)
		return
	}
	(&httputil.ReverseProxy{
		Transport: upstreams, BufferPool: buffers{},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", server, r.In.Host
		},
		ModifyResponse: func(res *http.Response) error {
			res.Header.Set(fleet.ColourHeader, b.name)
			if c := res.StatusCode / 100; c < len(b.classes) {
				b.classes[c].Add(1)
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			// HAProxy counts no error for a client that leaves. A simulated user who does stands for its time-out.
			if isCancelledProbe := r.Context().Err() != nil && r.UserAgent() == "ringside"; isCancelledProbe {
				return
			}
			b.classes[5].Add(1)
			http.Error(w, "the server does not answer", http.StatusServiceUnavailable)
		},
		ErrorLog: nobody,
	}).ServeHTTP(w, r)
}

// pick returns the next healthy server in round-robin order, or "" if all are down.
func (b *backend) pick() string {
	up := b.check()
	n := int(b.turn.Add(1))
	for i := range b.servers {
		k := (n + i) % len(b.servers)
		if _, out := b.out.Load(b.servers[k]); up[k] && !out {
			return b.servers[k]
		}
	}
	return ""
}

// check returns the servers' health, rechecking at most once per checkEvery.
func (b *backend) check() []bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.checked) < checkEvery {
		return b.up
	}
	up := make([]bool, len(b.servers))
	hc := &http.Client{Transport: upstreams, Timeout: time.Second}
	for i, s := range b.servers {
		res, err := hc.Get((&url.URL{Scheme: "http", Host: s, Path: "/healthz"}).String())
		var slow net.Error
		switch {
		case err == nil:
			res.Body.Close()
			up[i] = res.StatusCode == http.StatusOK
		case errors.As(err, &slow) && slow.Timeout():
			up[i] = b.up[i] // a timeout means the machine is busy, not that the server is down
		}
	}
	b.checked, b.up = time.Now(), up
	return up
}

// administer serves the runtime API. Each connection carries one line of commands.
func (p *Proxy) administer(r *proxying) {
	for {
		conn, err := r.admin.Accept()
		if err != nil {
			return
		}
		r.wg.Go("lab proxy command", func() {
			defer conn.Close()
			stop := context.AfterFunc(r.ctx, func() { conn.Close() })
			defer stop()
			conn.SetDeadline(time.Now().Add(30 * time.Second))
			line, err := bufio.NewReader(io.LimitReader(conn, 16<<10)).ReadString('\n')
			if err != nil || p.hung.Wait(r.ctx) != nil {
				return
			}
			for command := range strings.SplitSeq(strings.TrimSpace(line), ";") {
				fmt.Fprintf(conn, "%s\n", p.command(strings.Fields(command)))
			}
		})
	}
}

// command responds to one command as HAProxy 2.6 does.
func (p *Proxy) command(f []string) string {
	word := func(i int) string {
		if i < len(f) {
			return f[i]
		}
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case word(0) == "show" && word(1) == "info":
		if p.pid == 0 {
			return "Name: HAProxy\nVersion: 2.6.12-lab\n"
		}
		return fmt.Sprintf("Name: HAProxy\nVersion: 2.6.12-lab\nPid: %d\nUptime_sec: 5\n", p.pid)
	case word(0) == "show" && word(1) == "env":
		return "HAPROXY_CFGFILES=" + p.ConfigFile() + "\n"
	case word(0) == "show" && word(1) == "map" && len(f) == 2:
		return "# id (file) description\n0 (" + p.mapFile + ") pattern loaded from file\n"
	case word(1) == "map" && word(2) == p.canaryMap():
		return p.canaryCommand(word(0), word(3), word(4))
	case word(1) == "map" && word(2) != p.mapFile:
		return "Unknown map identifier. Please use #<id> or <file>.\n"
	case word(0) == "show" && word(1) == "map":
		var b strings.Builder
		for i, host := range slices.Sorted(maps.Keys(p.colours)) {
			fmt.Fprintf(&b, "%#x %s %s\n", 0x55d0c0de0000+i*16, host, p.colours[host])
		}
		return b.String()
	case word(0) == "set" && word(1) == "map" && len(f) == 5:
		switch _, known := p.colours[f[3]]; {
		case p.refusal != "":
			return p.refusal + "\n"
		case !known:
			return "entry not found.\n"
		case !p.deaf:
			p.colours[f[3]] = f[4]
		}
		return ""
	case word(0) == "add" && word(1) == "map" && len(f) == 5:
		p.colours[f[3]] = f[4]
		return ""
	case word(0) == "del" && word(1) == "map" && len(f) == 4:
		delete(p.colours, f[3])
		return ""
	case word(0) == "set" && word(1) == "server" && p.slots != nil:
		return p.setSlot(word(2), word(3), word(4), word(6))
	case word(0) == "show" && word(1) == "servers":
		return p.showSlots(word(3))
	case word(0) == "set" && word(1) == "server":
		return p.setServer(word(2), word(3), word(4))
	case word(0) == "show" && word(1) == "stat":
		return p.stat(word(2))
	}
	return "Unknown command: '" + sanitize.Line(strings.Join(f, " ")) + "', but maybe one of the following ones is a better match:\n  show map\n  set map\n  show stat\n"
}

// stat returns the statistics of one backend and its servers, or of all backends.
func (p *Proxy) stat(only string) string {
	if _, known := p.backends[only]; only != "" && !known {
		return "No such proxy.\n"
	}
	var out strings.Builder
	out.WriteString("# pxname,svname,qcur,scur,status,check_status,check_code,last_chk,hrsp_1xx,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,hrsp_other,addr,\n")
	for _, name := range slices.Sorted(maps.Keys(p.backends)) {
		b := p.backends[name]
		if only != "" && name != only {
			continue
		}
		alive := false
		for i, up := range b.check() {
			status, check := "DOWN", "L7STS,503,"
			if up {
				status, check, alive = "UP", "L7OK,200,", true
			}
			if p.blind.Load() {
				status, check, alive, up = "no check", ",,", true, true
			}
			if state, ok := b.out.Load(b.servers[i]); ok && (up || state == "MAINT") {
				status = state.(string)
			}
			server := fmt.Sprint("s", i+1)
			if b.names != nil {
				server = b.names[i]
			}
			fmt.Fprintf(&out, "%s,%s,0,0,%s,%s,0,0,0,0,0,0,%s,\n", name, server, status, check, b.servers[i])
		}
		for _, s := range p.slots[name] {
			if !s.isReady {
				fmt.Fprintf(&out, "%s,%s,0,0,MAINT,,,,0,0,0,0,0,0,%s,\n", name, s.name, net.JoinHostPort(s.host, s.port))
			}
		}
		status := map[bool]string{true: "UP", false: "DOWN"}[alive]
		fmt.Fprintf(&out, "%s,BACKEND,0,%d,%s,,,,", name, b.open.Load(), status)
		for _, class := range []int{1, 2, 3, 4, 5, 0} {
			fmt.Fprintf(&out, "%d,", b.classes[class].Load())
		}
		out.WriteString(",\n")
	}
	return out.String()
}
