package bmc

import (
	"context"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

const (
	secretKept  = 2 * time.Minute  // long enough for a whole fleet to log in
	secretFresh = 5 * time.Second  // a rejected secret older than this is reloaded
	failureKept = 10 * time.Second // so that a failing command does not run for every host
)

// secrets briefly caches credentials' secrets and shares concurrent reads, so that a
// password command does not run once per host.
type secrets struct {
	mu   sync.Mutex
	held map[string]*secret
}

type secret struct {
	done  chan struct{} // closed when value and err are set
	value string
	err   error
	at    time.Time
}

func newSecrets() *secrets { return &secrets{held: map[string]*secret{}} }

// get returns a credential's secret. Cancelling ctx does not cancel the read for other
// callers.
func (s *secrets) get(ctx context.Context, c fleet.Credential) (string, error) {
	if c.Name == "" {
		return "", &reason{Trouble: bmcstate.NoSecret, Why: "no credential configured for this BMC", Hint: "add credential: under the host's bmc:"}
	}
	s.mu.Lock()
	e := s.held[c.Name]
	if e == nil {
		e = &secret{done: make(chan struct{}), at: time.Now()}
		s.held[c.Name] = e
		safe.Go("secret "+c.Name, func() { s.read(c, e) })
	}
	s.mu.Unlock()
	select {
	case <-e.done:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if e.err != nil {
		return "", &reason{Trouble: bmcstate.NoSecret, Why: sanitize.Line(e.err.Error()), Err: e.err}
	}
	return e.value, nil
}

func (s *secrets) read(c fleet.Credential, e *secret) {
	e.value, e.err = c.Secret(context.Background())
	close(e.done)
	keep := secretKept
	if e.err != nil {
		keep = failureKept
	}
	time.AfterFunc(keep, func() { s.drop(c.Name, e) })
}

// refused records that a BMC rejected a secret, which may have changed since it was read.
func (s *secrets) refused(c fleet.Credential) {
	s.mu.Lock()
	e := s.held[c.Name]
	s.mu.Unlock()
	if e != nil && time.Since(e.at) > secretFresh {
		s.drop(c.Name, e)
	}
}

func (s *secrets) drop(name string, e *secret) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held[name] == e {
		delete(s.held, name)
	}
}

// forget drops every secret.
func (s *secrets) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.held)
}
