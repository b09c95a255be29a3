// Package registry implements an in-memory OCI registry that serves distribution 1.1 over
// real connections: manifests, ranged blob reads, monolithic and chunked uploads, mounts,
// pagination, referrers and deletes. It can simulate latency, limited bandwidth and
// failures.
package registry

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/lab/ports"
)

// Options configures a registry. The zero value has no latency, requires no login and
// supports the whole protocol.
type Options struct {
	Name      string
	Latency   time.Duration // added to every request
	Bandwidth int64         // bytes per second each way, shared by all connections; 0 for no limit
	Page      int           // maximum entries per page of a listing; 0 means 1000
	TLS       *tls.Config   // nil for plain HTTP
	Login     *Login        // nil for none

	NoReferrers bool // no referrers API (before distribution 1.1)
	NoTagDelete bool // only deletes by digest are allowed
	NoDelete    bool // no deletes are allowed
	NoPages     bool // tag lists are not paginated (docker-registry 2.8)
	AnyType     bool // the Accept header is ignored for manifests (distribution 3)
	NoMount     bool // a mount request always starts an upload
	NoCatalog   bool // repositories cannot be listed
	Forgets     bool // an interrupted chunk discards its upload (docker-registry 2.8)
	Partial     bool // indexes may reference missing manifests
	NoCreate    bool // a repository must be created before it is written to (ECR)
	Projects    bool // a repository's project must be created first (Harbor)
}

// Login holds the credentials that a registry accepts.
type Login struct {
	Username, Password string
	Token              bool // use token authentication instead of basic authentication
}

// Registry is a running registry. Its contents survive Stop and Resume.
type Registry struct {
	opts    Options
	library *Library
	mux     *http.ServeMux
	wrong   trouble
	seen    counter
	up      *pace // traffic to the registry
	down    *pace

	power   sync.Mutex // serializes Stop and Resume
	address string
	server  *http.Server // nil while stopped
	served  safe.Group

	mu           sync.Mutex // guards the following
	repositories map[string]*repository
	uploads      map[string]*upload
	projects     map[string]bool
	serial       int
}

// Registries use ports above those of package ports and below the ephemeral range. Ports
// are assigned sequentially, so that a stopped registry's port is still free when the
// registry resumes.
const firstPort, portCount = 30_000, 2_700

var (
	portOffset = rand.Uint32N(portCount)
	started    atomic.Uint32
)

// Start starts a registry on a free loopback port.
func Start(l *Library, o Options) (*Registry, error) {
	o.Page = cmp.Or(o.Page, 1000)
	r := &Registry{opts: o, library: l, repositories: map[string]*repository{}, uploads: map[string]*upload{}, projects: map[string]bool{},
		up: &pace{}, down: &pace{}}
	r.Shape(o.Latency, o.Bandwidth)
	r.mux = r.routes()
	var err error
	for range 100 {
		r.address = fmt.Sprint("127.0.0.1:", firstPort+(portOffset+started.Add(1))%portCount)
		if err = r.Resume(); err == nil {
			return r, nil
		}
	}
	return nil, err
}

// Name returns the registry's name.
func (r *Registry) Name() string { return r.opts.Name }

// Address returns the registry's host:port.
func (r *Registry) Address() string { return r.address }

// Resume restarts a stopped registry at the same address.
func (r *Registry) Resume() error {
	r.power.Lock()
	defer r.power.Unlock()
	if r.server != nil {
		return nil
	}
	ln, err := network.Listen("tcp", r.address)
	if err != nil {
		return err
	}
	if r.opts.TLS != nil {
		ln = tls.NewListener(ln, r.opts.TLS)
	}
	server := &http.Server{Handler: http.HandlerFunc(r.handle), ErrorLog: silent, ConnContext: connContext}
	r.server = server
	r.served.Go("lab registry "+r.opts.Name, func() {
		_ = server.Serve(ln) // returns ErrServerClosed after Stop
	})
	return nil
}

// Stop closes the listener and all connections. Partial uploads are kept.
func (r *Registry) Stop() {
	r.power.Lock()
	defer r.power.Unlock()
	if r.server == nil {
		return
	}
	r.server.Close()
	r.Hang(false) // so that no goroutine stays blocked
	r.served.Wait()
	ports.Settle("tcp", r.address)
	r.server = nil
}

// Shape sets the registry's latency and bandwidth.
func (r *Registry) Shape(latency time.Duration, bandwidth int64) {
	r.wrong.setLatency(latency)
	r.up.set(bandwidth)
	r.down.set(bandwidth)
}

type connKey struct{}

// connContext lets a handler close its own connection.
func connContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}
