package docker

import (
	"context"
	"net/http"

	"github.com/moby/moby/client"

	"ringside/backends/base/network"
)

// tracking is the transport that tells a run which connections its requests depend on.
type tracking struct {
	http.RoundTripper
	engine *network.Link
	ssh    *sshRoute // nil over TCP
}

func (t tracking) RoundTrip(r *http.Request) (*http.Response, error) {
	links := []*network.Link{t.engine}
	if t.ssh != nil {
		if login := t.ssh.host.TrackedLink(); login != nil {
			links = append(links, login)
		}
	}

	for _, l := range links {
		l.NoteRequest(r.Context())
	}
	res, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		if r.Context().Err() == nil { // otherwise the caller has given up, and a probe decides
			t.engine.NoteBreak()
		}
		return nil, err
	}

	for _, l := range links {
		l.NoteResponse(r.Context())
	}
	return res, nil
}

// probe returns nil if the engine takes a new connection now. One that is shutting down still answers
// on the old ones, while it stops its containers.
func (e *Engine) probe(ctx context.Context) error {
	e.mu.Lock()
	line := e.line
	e.mu.Unlock()
	if line != nil {
		line.CloseIdleConnections()
	}

	cl, err := e.open()
	if err == nil {
		_, err = cl.Ping(ctx, client.PingOptions{})
	}
	return err
}
