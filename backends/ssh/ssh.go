// Package ssh runs scripts on hosts. Everything else that Ringside does there, from
// reading facts to copying files, is built on Host.Run and needs only a POSIX shell.
//
// It keeps one connection for each server and account, jump hosts included, and relies on "ssh -G"
// to interpret ssh_config. A built-in client logs in where it can. For the rest, such as FIDO keys
// or GSSAPI, the system's ssh logs in and shares its connection.
package ssh

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

const (
	maxKept        = 1024            // maximum idle connections; extra ones are closed after use
	maxKeptPerJump = 256             // each takes a file descriptor of the jump host's sshd
	maxKeptMasters = 64              // each is a process
	idleLimit      = 5 * time.Minute // how long to keep an unused connection open
	maxSessions    = 8               // per connection; sshd allows 10 by default
	loginLimit     = 10 * time.Second
	// pipeLimit is how long to keep reading after ssh exits. A limit is needed because a
	// child process may hold the pipes open. It is generous because a busy machine can take
	// seconds to drain them.
	pipeLimit = 15 * time.Second
)

// Pool holds the hosts of a fleet that have an SSH address. Its methods, and those of its
// hosts, may be called from any goroutine.
type Pool struct {
	// AwaitsNewKey, if set before the first login, names the hosts that are about to get another system.
	// Their present keys are not recorded.
	AwaitsNewKey func(host string) bool

	all    []*Host
	byName map[string]*Host

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc

	mu      sync.Mutex
	links   map[linkKey]*link
	open    map[*conn]bool
	masters atomic.Int32
	proxies sync.Map // *proxy by name
	tunnels sync.Map // the *tunnel that run, as keys

	config resolver
	keys   fileCache[identity]
	known  fileCache[*knownHosts]
	ticket struct {
		sync.Mutex
		asked  time.Time
		exists bool
	}

	logins   pacer
	programs pacer
	proxied  pacer // a jump host starts dropping connections at ten pending logins
}

// NewPool prepares the hosts without connecting to them. It caches "ssh -G" output in
// stateDir, unless stateDir is "".
func NewPool(hosts []fleet.Host, stateDir string) *Pool {
	p := &Pool{byName: map[string]*Host{}, logins: make(pacer, 64), programs: make(pacer, 8), proxied: make(pacer, 8)}
	p.config.dir, p.config.turns = stateDir, make(pacer, 2*runtime.NumCPU())
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.config.ctx = p.ctx
	p.links = map[linkKey]*link{}
	p.open = map[*conn]bool{}

	for _, spec := range hosts {
		if spec.SSH != nil {
			h := &Host{pool: p, spec: spec}
			p.all, p.byName[spec.Name] = append(p.all, h), h
		}
	}
	return p
}

// All returns the hosts in fleet order.
func (p *Pool) All() []*Host { return p.all }

// Host finds a host by name.
func (p *Pool) Host(name string) (*Host, bool) {
	h, ok := p.byName[name]
	return h, ok
}

// Reach returns a host for a login that the fleet need not list, such as that of an engine.
func (p *Pool) Reach(to fleet.SSH) *Host {
	return &Host{pool: p, spec: fleet.Host{Name: to.Address, SSH: &to}}
}

// Close closes all connections. Detached jobs keep running.
func (p *Pool) Close() error {
	p.cancel()

	p.mu.Lock()
	open := slices.Collect(maps.Keys(p.open))
	p.mu.Unlock()
	for _, c := range open {
		c.close()
	}

	for t := range p.tunnels.Range {
		t.(*tunnel).stop()
	}

	p.config.save()
	return nil
}

// add registers a connection, and reports whether the pool is still open.
func (p *Pool) add(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[c] = true
	return p.ctx.Err() == nil
}

func (p *Pool) remove(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, c)
}

func (p *Pool) allLinks() []*link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.links))
}

func (p *Pool) countOpen() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.open)
}

// pacer limits how many operations start at a time. A slot is released automatically after
// a second, so hosts that never answer cannot delay the others for long.
type pacer chan struct{}

func (p pacer) wait(ctx context.Context) (done func(), err error) {
	return bound.Turn(ctx, p, time.Second)
}
