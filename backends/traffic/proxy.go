package traffic

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
)

// driver implements one kind of proxy.
type driver interface {
	look(ctx context.Context) (*View, error)
	// swap makes a colour live and updates the saved config, if any. was is the latest
	// result of look. It may return before the switch takes effect.
	swap(ctx context.Context, was *View, to fleet.Colour) error
	// settle updates the saved config to match the live colour.
	settle(ctx context.Context, was *View) error
	// leave updates the saved config while the proxy is down.
	leave(ctx context.Context, to fleet.Colour) error
	// split sets the canary, and returns once that is in force.
	split(ctx context.Context, live fleet.Colour, to Share) error
}

// counter is a driver whose counts of responses come from a log or from metrics. A failure
// to read them is a gap in the view, never an error: it must not delay a rollback.
type counter interface {
	count(ctx context.Context, v *View)
}

// forcer is a driver that can switch the running proxy without updating its saved config.
type forcer interface {
	force(ctx context.Context, to fleet.Colour) error
	share(ctx context.Context, v *View) error
}

// Proxy is one proxy in front of one service. It is a watch.Source and provides the read
// and switch operations that plans use. It is safe for concurrent use. Every error it
// returns is a *fleet.Error or a *MovedError.
type Proxy struct {
	service string
	spec    fleet.Traffic
	gate    fleet.Gate
	headers headerCache
	drv     driver
	log     *accessLog // nil if it has none
	on      machine
	names   *names
	host    *ssh.Host // nil if it runs on this machine
	refresh chan struct{}
	idle    atomic.Bool // not on screen
	rates   rates
	usage   usageMeter
	access  accessCache

	ownRequests *sitecheck.Tally // shared by the proxies of its service; may be nil
	errorLimit  fleet.ErrorLimit

	fromInit    bool        // init has described it, so "ssh" names the host that it runs on
	bypassesDNS atomic.Bool // see Locate

	mu sync.Mutex // serialises switches
}

// New returns a Proxy. It does not connect until first use. If the proxy runs on another
// host, hosts must include that host.
func New(s fleet.Service, t fleet.Traffic, hosts ...*ssh.Host) *Proxy {
	on := machineOf(t, hosts)
	p := &Proxy{service: s.Name, spec: t, gate: s.Gate, on: on, names: &names{Traffic: t, on: on}, refresh: make(chan struct{}, 1)}
	p.errorLimit = s.ErrorLimit
	p.fromInit = s.FromCompose && t.SSH != ""
	if r, ok := on.(remote); ok {
		p.host = r.host
	}
	switch {
	case t.HAProxy != nil:
		p.drv = &haproxy{*t.HAProxy, on, savedIn(on, t.HAProxy.File, "haproxy"), savedIn(on, t.HAProxy.State, "haproxy")}
	case t.Caddy != nil:
		p.log = logAt(on, t.Caddy.Log, s.Gate)
		p.drv = newCaddy(*t.Caddy, p.userHost(), on, p.log)
	case t.Nginx != nil:
		p.log = logAt(on, t.Nginx.Log, s.Gate)
		p.drv = &nginx{Nginx: *t.Nginx, on: on, file: savedIn(on, t.Nginx.Include, "nginx"), names: p.names, log: p.log, ping: p.ping,
			ask: func(ctx context.Context, c fleet.Colour) (sitecheck.Response, error) {
				header := http.Header{} // not the gate's: any status shows the colour, and a secret may be unreadable
				if c != "" {
					header.Set(t.Preview, string(c))
				}
				return p.send(ctx, p.gate.Path, header)
			}}
	default:
		drv := newTraefik(*t.Traefik, on)
		drv.service = s
		drv.site = p.describeSite(s)
		drv.provideCanary()
		p.drv = drv
	}
	return p
}

// userHost returns the host that users request, or "" if it is not configured.
func (p *Proxy) userHost() string {
	if u, err := url.Parse(p.spec.URL); err == nil && p.hostHeader() == "" {
		return u.Host
	}
	return p.hostHeader()
}

// Spec returns the proxy's configuration.
func (p *Proxy) Spec() fleet.Traffic { return p.spec }

// Name returns the source name, such as "traffic/web/haproxy".
func (p *Proxy) Name() string { return SourceOf(p.service, p.spec.Name) }

// Target returns the target that identifies the proxy in actions.
func (p *Proxy) Target(environment string) fleet.Target {
	return fleet.Target{Kind: fleet.KindProxy, Scope: p.service, Name: p.spec.Name, Environment: environment}
}

// Look reads the live colour, the saved colour and the sessions of both colours.
func (p *Proxy) Look(ctx context.Context) (*View, error) {
	v, err := p.LookAtRoute(ctx)
	if err == nil && wantsCounts(ctx) {
		p.Count(ctx, v)
	}
	return v, err
}

type withoutCountsKey struct{}

// WithoutCounts returns a context under which Look and Read stop at what LookAtRoute reads. That
// saves a round trip to a distant proxy, for a caller that reads a whole service but judges no traffic.
func WithoutCounts(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutCountsKey{}, true)
}

func wantsCounts(ctx context.Context) bool { return ctx.Value(withoutCountsKey{}) == nil }

// LookAtRoute is like Look, without the counts that take further calls.
func (p *Proxy) LookAtRoute(ctx context.Context) (*View, error) {
	if err := p.logIn(ctx); err != nil {
		return nil, p.fail("read", err)
	}
	v, err := p.drv.look(ctx)
	if err != nil {
		return nil, p.fail("read", err)
	}
	return v, nil
}

// Count adds what LookAtRoute has left out.
func (p *Proxy) Count(ctx context.Context, v *View) {
	c, ok := p.drv.(counter)
	if !ok {
		return
	}
	ctx, cancel := bound.Silence(ctx, p.Allow(countLimit))
	defer cancel()

	idle := v.Live.Other()
	isUncounted := idle != "" && v.side(idle).Sessions < 0
	isUnused := false
	together(p.on,
		func() { c.count(ctx, v) },
		func() { isUnused = isUncounted && p.isUnused(ctx, idle) },
	)
	if isUnused {
		v.side(idle).Sessions = 0
	}
}

// Switch moves traffic from one colour to the other and verifies the result. If neither from
// nor to is live, it changes nothing and returns a *MovedError. It is idempotent and
// completes a partial switch, and it ends any canary. If the live colour is unknown, the switch makes it known.
func (p *Proxy) Switch(ctx context.Context, from, to fleet.Colour) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	op := fmt.Sprintf("switch to %s", to)
	v, err := p.drv.look(ctx)
	switch {
	case err != nil:
		return p.fail(op, err)
	case v.Only(to):
		return nil
	case v.Live != from && v.Live != to && !v.Unknown():
		return &MovedError{p.spec.Name, from, v.Live, v.LiveName}
	}
	if err := p.switchAll(ctx, v, to); err != nil {
		return p.fail(op, err)
	}
	return nil
}

// Leave writes a colour to the saved config without contacting the proxy, so that an
// unreachable proxy serves that colour as soon as it comes back.
func (p *Proxy) Leave(to fleet.Colour) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.drv.leave(context.Background(), to)
	if t, ok := p.drv.(*traefik); ok && t.Canary != nil {
		err = errors.Join(err, t.keepShare(context.Background(), Share{}))
	}
	return p.fail("leave", err)
}

// Force switches only the running proxy. Use it when the saved config cannot be read or
// written, for example because the disk is full. Moving users takes priority; the saved
// config is fixed later.
func (p *Proxy) Force(ctx context.Context, to fleet.Colour) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	f, ok := p.drv.(forcer)
	if !ok {
		return p.fail("switch", &reason{why: "it cannot be switched without its saved configuration"})
	}
	var v View
	err := f.force(ctx, to)
	if err == nil {
		err = f.share(ctx, &v)
	}
	if err == nil && v.Canary.Percent > 0 {
		err = p.drv.split(ctx, to, Share{})
	}
	return p.fail(fmt.Sprintf("switch to %s", to), err)
}

// Settle updates the proxy's saved config to match the live colour.
func (p *Proxy) Settle(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	v, err := p.drv.look(ctx)
	switch {
	case err != nil:
		return p.fail("settle", err)
	case v.Agrees():
		return nil
	case v.Live == "":
		return p.fail("settle", &reason{why: "neither colour is live: " + v.Why, hint: "switch it by hand to the right colour"})
	}
	return p.fail("settle", p.drv.settle(ctx, v))
}

// reason is an error with a user-facing explanation and hint.
type reason struct {
	why, hint string
	unsettled bool // the saved config now differs from the running one
	err       error
}

func (r *reason) Error() string { return r.why }
func (r *reason) Unwrap() error { return r.err }

// hints says what to do about the usual failures; see sitecheck.FindCause.
var hints = map[error]string{
	os.ErrNotExist:           "check the path and that the proxy runs on this machine",
	os.ErrPermission:         "your user needs access to the proxy's socket and files",
	syscall.ECONNREFUSED:     "check that the proxy is running",
	syscall.ENOSPC:           "free some space; nothing was changed",
	context.DeadlineExceeded: "check the proxy's load and the network",
}

// fail wraps err in a *fleet.Error, unless it is already wrapped.
func (p *Proxy) fail(op string, err error) error {
	var done *fleet.Error
	var moved *MovedError
	if err == nil || errors.As(err, &done) || errors.As(err, &moved) {
		return err
	}
	why, hint := explain(err)
	if r, ok := errors.AsType[*reason](err); ok && r.unsettled {
		settle := advice.Action("service.settle", fleet.Target{Kind: fleet.KindService, Name: p.service})
		hint += "; run: " + settle.String()
		err = advice.Wrap(err, settle)
	}
	return &fleet.Error{Where: "service " + p.service + ": proxy " + p.spec.Name, Op: op, Why: why, Hint: hint, Err: err}
}

// IsAboutContent reports whether an error is about what a proxy or its file says, and not about the way there.
func IsAboutContent(err error) bool {
	r, hasReason := errors.AsType[*reason](err)
	return hasReason && r.err == nil
}

// explain returns a user-facing reason and hint for err.
func explain(err error) (why, hint string) {
	var r *reason
	if errors.As(err, &r) {
		return r.why, r.hint
	}
	_, cause := sitecheck.FindCause(err)
	return sitecheck.Explain(err).Error(), hints[cause]
}
