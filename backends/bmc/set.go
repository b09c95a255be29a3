package bmc

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// Set holds the controllers of a fleet, by host.
type Set struct {
	controllers []*Controller
	byHost      map[string]*Controller
	secrets     *secrets
}

// NewSet returns the controllers of all hosts that have a BMC. They do not connect until
// first use.
func NewSet(f *fleet.Fleet) *Set {
	s := &Set{byHost: map[string]*Controller{}, secrets: newSecrets()}
	lanes, partLanes := make(chan struct{}, Parallel), make(chan struct{}, Parallel/2)

	credentials := map[string]*fleet.Credential{}
	shareCredential := func(name string) *fleet.Credential {
		if credentials[name] == nil {
			credentials[name] = new(f.Credentials[name])
		}
		return credentials[name]
	}

	for i, h := range f.Hosts {
		if h.BMC == nil {
			continue
		}
		c := newController(&f.Hosts[i], shareCredential(h.BMC.Credential), s.secrets)
		c.lanes, c.partLanes = lanes, partLanes
		c.second = shareCredential(h.BMC.KG)
		s.controllers = append(s.controllers, c)
		s.byHost[h.Name] = c
	}

	for i, c := range s.controllers {
		c.schedule = scheduleFor(i, len(s.controllers))
	}
	return s
}

// Inherit copies the power history of an earlier set, so that a host that lost power is
// still reported as such. Call it before first use.
func (s *Set) Inherit(earlier *Set) {
	for _, old := range earlier.controllers {
		if c, ok := s.byHost[old.host.Name]; ok {
			old.mu.Lock()
			c.known, c.was, c.changed = old.known, old.was, old.changed
			if c.RelayName() == old.RelayName() {
				c.condition = old.condition
				c.unsaved.Store(old.unsaved.Load())
			}
			old.mu.Unlock()
		}
	}
}

// Controller returns the controller of the named host.
func (s *Set) Controller(host string) (*Controller, bool) { c, ok := s.byHost[host]; return c, ok }

// All returns the controllers in configuration order.
func (s *Set) All() []*Controller { return s.controllers }

// Parallel is the default number of concurrent reads in a sweep. Each is only a datagram or
// two, so they mostly wait on the network.
const Parallel = 512

// grace is how long a read counts against a sweep's concurrency limit. A longer read is just
// waiting on a slow or dead BMC, which costs nothing and must not block the others.
const grace = 50 * time.Millisecond

// Sweep reads the power state of hosts (nil means all that have a BMC). parallel limits the
// number of concurrent reads. Sweep calls the "each" callback once per host, serially, as
// responses arrive. Dead BMCs do not hold up the others. Sweep returns when all hosts have
// been read or ctx is done; either way, the callback is called for every host.
func (s *Set) Sweep(ctx context.Context, hosts []string, parallel int, each func(host string, f *bmcstate.Facts, err error)) {
	var (
		mu    sync.Mutex
		wg    safe.Group
		lanes = make(chan struct{}, max(parallel, 1))
	)
	tell := func(host string, f *bmcstate.Facts, err error) {
		mu.Lock()
		defer mu.Unlock()
		each(host, f, err)
	}
	for _, c := range s.pick(hosts, tell) {
		leave, err := bound.Turn(ctx, lanes, grace)
		if err != nil {
			tell(c.host.Name, nil, c.fail("read power", err))
			continue
		}
		wg.Go("sweep "+c.host.Name, func() {
			defer leave()
			f, err := c.Status(ctx)
			tell(c.host.Name, f, err)
		})
	}
	wg.Wait()
}

// pick returns the controllers of hosts in order, with recently silent ones last. It
// reports hosts without a BMC through the tell callback.
func (s *Set) pick(hosts []string, tell func(string, *bmcstate.Facts, error)) []*Controller {
	all := s.controllers
	if hosts != nil {
		all = make([]*Controller, 0, len(hosts))
		for _, h := range hosts {
			if c, ok := s.byHost[h]; ok {
				all = append(all, c)
				continue
			}
			tell(h, nil, &fleet.Error{Where: "bmc " + sanitize.Line(h), Op: "read power", Trouble: bmcstate.Other, Why: "no BMC is configured for it", Hint: "add bmc: to the host"})
		}
	}
	var answer, silent []*Controller
	for _, c := range all {
		if c.silent.Load() {
			silent = append(silent, c)
		} else {
			answer = append(answer, c)
		}
	}
	return append(answer, silent...)
}

// Close closes all sessions concurrently and forgets the secrets. It takes as long as the
// slowest BMC, at most 2 seconds, and may be called more than once. Failing to close a
// session is not an error: the work is done, and the session will expire.
func (s *Set) Close() {
	var wg safe.Group
	s.secrets.forget()
	for _, c := range s.controllers {
		wg.Go("close "+c.Name(), func() {
			if err := c.Close(context.Background()); err != nil {
				slog.Debug("session not closed", "bmc", c.host.Name, "error", err)
			}
		})
	}
	wg.Wait()
}
