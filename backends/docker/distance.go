package docker

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
)

// isDistant reports whether round trips cost more than requests. That is so on a shared SSH
// connection, unless each request in flight needs a session.
func (e *Engine) isDistant() bool {
	r := e.routeOverSSH()
	return r != nil && r.isForwarded()
}

// together makes independent requests: at once to a distant engine, otherwise in order until one
// fails. It returns the first error in that order.
func (e *Engine) together(requests ...func() error) error {
	if !e.isDistant() {
		for _, request := range requests {
			if err := request(); err != nil {
				return err
			}
		}
		return nil
	}

	errs := make([]error, len(requests))
	safe.Each("docker request", requests, distantLanes, func(i int, request func() error) { errs[i] = request() })
	return cmp.Or(errs...)
}

// distantLanes is how many requests of one reading go to a distant engine at a time.
const distantLanes = 8

// openForReading is like open. Over SSH it also negotiates the API version, once for all callers,
// and meanwhile opens the connections for the requests that follow.
func (e *Engine) openForReading(ctx context.Context) (client.APIClient, error) {
	cl, err := e.open()
	r := e.routeOverSSH()
	if err != nil || r == nil || !r.host.IsShared() {
		return cl, err
	}
	if e.negotiated.Load() == cl {
		return cl, nil
	}
	if err := r.host.Connect(ctx); err != nil {
		return nil, e.fail("connect", r.explain(err))
	}

	select {
	case e.negotiating <- struct{}{}:
		defer func() { <-e.negotiating }()
	case <-ctx.Done():
		return nil, e.fail("ping", ctx.Err())
	}
	if e.negotiated.Load() == cl {
		return cl, nil
	}

	var wg safe.Group
	defer wg.Wait()
	optional := context.WithValue(ctx, onlyForwarded{}, true)
	for i := 1; i < distantLanes; i++ {
		wg.Go("docker ping", func() { _, _ = cl.Ping(optional, client.PingOptions{}) })
	}
	return cl, e.ping(ctx, cl)
}

// progress is the transport that reports each response to the limits on silence.
type progress struct{ http.RoundTripper }

func (t progress) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		bound.Progress(r.Context())
	}
	return res, err
}

// guess is what a reading found last time. The next one asks about that along with its list, which
// saves a round trip if nothing new has appeared. No answer is ever taken from a guess.
type guess struct{ containers, images []string }

// guesses holds them by a container's name or ID, or by the labels of a list.
type guesses struct {
	mu    sync.Mutex
	byKey map[string]guess
}

func (e *Engine) guess(key string) guess {
	e.guesses.mu.Lock()
	defer e.guesses.mu.Unlock()
	return e.guesses.byKey[key]
}

func (e *Engine) noteGuess(key string, found ...container.Summary) {
	if !e.isDistant() {
		return
	}

	g := &e.guesses
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byKey == nil || len(g.byKey) > maxContainers {
		g.byKey = map[string]guess{}
	}

	g.byKey[key] = guessOf(found...)
	for _, c := range found {
		g.byKey[c.ID] = guessOf(c)
	}
}

func guessOf(found ...container.Summary) (g guess) {
	for _, c := range found {
		g.containers = append(g.containers, c.ID)
		if !slices.Contains(g.images, c.ImageID) {
			g.images = append(g.images, c.ImageID)
		}
	}
	return g
}
