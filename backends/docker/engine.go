package docker

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/system"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Engine is one Docker Engine. It is a watch.Source, Looker and Refresher, and provides the
// reads and actions that operators request. It is safe for concurrent use, and every error
// it returns is a *fleet.Error.
type Engine struct {
	spec      fleet.Engine
	beatLimit time.Duration // timeout for a heartbeat
	refresh   chan struct{} // signals Watch to refresh now
	lookList  chan struct{} // signals the list watcher that the looked field changed
	lookStats chan struct{} // the same for the stats poller
	looked    atomic.Pointer[[]string]
	latest    atomic.Pointer[Facts] // from the running Watch; nil while unreachable
	isPodman  atomic.Bool
	records   atomic.Value              // the latest []Record
	clock     atomic.Value              // the latest time.Duration by which its clock is ahead
	room      atomic.Pointer[ImageRoom] // the latest reading
	stock     stock
	logins    map[string]fleet.Credential // by registry host
	pool      *ssh.Pool                   // nil if it shares no SSH connection

	negotiating chan struct{} // a lock
	negotiated  atomic.Value  // the client that knows the API version
	guesses     guesses
	pipelines   [2]atomic.Pointer[pipeline] // idle ones

	tracked          network.Link // unused for a local socket, which no network can cut
	hasStrayWatchdog atomic.Bool  // one may still unpause containers

	excess atomic.Pointer[excess]                  // the last limit that the engine exceeded
	cut    atomic.Pointer[context.CancelCauseFunc] // cancels the running session

	mu     sync.Mutex
	link   *link // nil until first use
	line   *bound.Transport
	client client.APIClient
	closed bool
}

// New returns an Engine. It does not connect until first use.
func New(spec fleet.Engine) *Engine {
	e := &Engine{spec: spec, beatLimit: heartbeatLimit, negotiating: make(chan struct{}, 1),
		refresh: make(chan struct{}, 1), lookList: make(chan struct{}, 1), lookStats: make(chan struct{}, 1)}
	e.tracked.Name = spec.Name
	e.tracked.Probe = e.probe
	return e
}

// Spec returns the engine's configuration.
func (e *Engine) Spec() fleet.Engine { return e.spec }

// Name returns the source name: "docker/tokyo-1".
func (e *Engine) Name() string { return SourceOf(e.spec.Name) }

// Refresh requests an immediate full listing, or a reconnect if the engine is unreachable.
func (e *Engine) Refresh() {
	if r := e.routeOverSSH(); r != nil {
		r.host.AllowRetry()
	}
	token(e.refresh)
}

// Look sets the IDs of the containers on screen. Only these containers are polled for
// stats, and they are inspected first.
func (e *Engine) Look(ids []string) {
	ids = append([]string(nil), ids...)
	e.looked.Store(&ids)
	token(e.lookList)
	token(e.lookStats)
}

func (e *Engine) lookedAt() []string {
	if p := e.looked.Load(); p != nil {
		return *p
	}
	return nil
}

func token(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ping returns the engine's version and the negotiated API version.
func (e *Engine) Ping(ctx context.Context) (version, api string, err error) {
	cl, err := e.openForReading(ctx)
	if err == nil && !e.isDistant() {
		err = e.ping(ctx, cl)
	}
	if err != nil {
		return "", "", err
	}

	v, err := cl.ServerVersion(ctx, client.ServerVersionOptions{})
	if err != nil {
		return "", "", e.fail("read version", err)
	}
	e.isPodman.Store(slices.ContainsFunc(v.Components, func(c system.ComponentVersion) bool { return strings.HasPrefix(c.Name, "Podman") }))
	return sanitize.Line(v.Version), cl.ClientVersion(), nil
}

// Close closes idle connections and the tunnel. Later calls fail.
func (e *Engine) Close() error {
	e.mu.Lock()
	l, line := e.link, e.line
	e.closed, e.link, e.line, e.client = true, nil, nil, nil
	e.mu.Unlock()
	if line != nil {
		line.CloseIdleConnections()
	}
	if l != nil {
		return l.close()
	}
	return nil
}

// open returns the client, creating it on first use.
func (e *Engine) open() (client.APIClient, error) {
	cl, err := e.opened()
	return cl, e.fail("connect", err)
}

func (e *Engine) opened() (client.APIClient, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, errClosed
	}
	if e.client != nil {
		return e.client, nil
	}
	if e.link == nil {
		l, err := newLink(e.spec, e.pool)
		if err != nil {
			return nil, err
		}
		e.link = l
	}
	cl, err := e.newClient()
	if err != nil {
		return nil, err
	}
	e.client = cl
	return cl, nil
}

// reopen returns a new client on the same link, to renegotiate the API version in case the
// engine was replaced by an older one.
func (e *Engine) reopen() (client.APIClient, error) {
	e.mu.Lock()
	line := e.line
	e.client = nil
	e.mu.Unlock()
	if line != nil {
		line.CloseIdleConnections()
	}
	return e.open()
}

// insecure returns the reason the connection is not verified, or "" if it is verified or
// local.
func (e *Engine) insecure() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.link == nil {
		return ""
	}
	return e.link.insecure
}

var errClosed = errors.New("the connection was closed by Ringside")

// errGone reports a container that was removed while being read.
var errGone = errdefs.ErrNotFound.WithMessage("it has just been removed")

// idleConnections is the size of the connection pool, which is enough for the concurrent
// stats and inspect requests to one engine.
const idleConnections = 24

// engineHost is a placeholder; the link dials the real address.
const engineHost = "tcp://engine.invalid"

// newClient creates a client on the engine's link. The caller must hold e.mu.
func (e *Engine) newClient() (client.APIClient, error) {
	if e.line == nil {
		e.line = bound.NewTransport(&http.Transport{
			DialContext:         e.link.dial,
			MaxIdleConns:        idleConnections,
			MaxIdleConnsPerHost: idleConnections,
			IdleConnTimeout:     30 * time.Second,
			DisableCompression:  true,
		}, e.rule)
	}

	var transport http.RoundTripper = legacyMAC{podmanDetector{e.line, &e.isPodman}}
	if isRemote := e.link.ssh != nil || e.link.host != "" && !isLoopback(e.link.host); isRemote {
		transport = progress{transport}
	}
	if e.link.ssh != nil || e.link.host != "" {
		transport = tracking{transport, &e.tracked, e.link.ssh}
	}
	return newAPIClient(
		client.WithHost(engineHost+e.link.path), // must be first: it rejects custom transports
		client.WithHTTPClient(&http.Client{Transport: transport, CheckRedirect: client.CheckRedirect}),
		client.WithUserAgent("ringside"),
	)
}

// attacher creates a client for calls that hijack their connection and therefore do their
// own dialling.
func (e *Engine) attacher(version string) (client.APIClient, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.link == nil {
		return nil, errClosed
	}
	return newAPIClient(
		client.WithHost(engineHost+e.link.path), // must be first: it installs its own dialer
		client.WithHTTPClient(&http.Client{Transport: bound.Upgrades(e.link.dial)}),
		client.WithAPIVersion(version),
		client.WithUserAgent("ringside"),
	)
}

// newAPIClient returns an interface, so that the packages that use an Engine do not load the types of the
// client's tracing.
func newAPIClient(options ...client.Opt) (client.APIClient, error) {
	cl, err := client.New(options...)
	if err != nil {
		return nil, err
	}
	return cl, nil
}
