package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Restart is the mark on a server that is out of its proxy while its container restarts. The proxy keeps
// it, so that any machine can tell that server from one that a person has taken out.
type Restart struct {
	Started time.Time     // when the container had last started
	Grace   time.Duration // how long the engine may take to stop it
}

const restartFormat = "started=%d,grace=%d"

func (r Restart) encode() string {
	return fmt.Sprintf(restartFormat, r.Started.UnixMilli(), int64(r.Grace.Seconds()))
}

// parseRestart reads "started=1799503123456,grace=10". A damaged mark is still a mark.
func parseRestart(text string) *Restart {
	var started, grace int64
	_, _ = fmt.Sscanf(text, restartFormat, &started, &grace)
	return &Restart{Started: time.UnixMilli(started), Grace: time.Duration(grace) * time.Second}
}

// Precedes reports whether a container has started since the mark was made.
func (r Restart) Precedes(started time.Time) bool {
	return started.UnixMilli() != r.Started.UnixMilli()
}

// Server returns the server with that name.
func (s Side) Server(name string) (_ Server, isListed bool) {
	i := slices.IndexFunc(s.Servers, func(server Server) bool { return server.Name == name })
	if i < 0 {
		return Server{}, false
	}
	return s.Servers[i], true
}

// OutForRestart returns the servers that have the mark of a restart.
func (s Side) OutForRestart() (out []Server) {
	for _, server := range s.Servers {
		if server.Restart != nil {
			out = append(out, server)
		}
	}
	return out
}

// withdrawer is a driver that can take single servers out for a restart.
type withdrawer interface {
	withdraw(ctx context.Context, c fleet.Colour, server string, mark Restart) error
	readmit(ctx context.Context, c fleet.Colour, server string) error
}

// CanWithdraw reports whether Withdraw works behind this proxy.
func (p *Proxy) CanWithdraw() bool {
	return p.Pools() || (p.OwnsFile() && p.spec.Traefik.API != "" && p.spec.Traefik.Router == "")
}

// Withdraw marks a server, and returns once it gets no new users. AwaitRequests must follow.
func (p *Proxy) Withdraw(ctx context.Context, c fleet.Colour, server string, mark Restart) error {
	return p.changeServer(ctx, "take out "+server, func(w withdrawer) error { return w.withdraw(ctx, c, server, mark) })
}

// Readmit ends Withdraw. The server gets users at once.
func (p *Proxy) Readmit(ctx context.Context, c fleet.Colour, server string) error {
	return p.changeServer(ctx, "put back "+server, func(w withdrawer) error { return w.readmit(ctx, c, server) })
}

func (p *Proxy) changeServer(ctx context.Context, op string, change func(withdrawer) error) error {
	w, ok := p.drv.(withdrawer)
	if !ok {
		return p.fail(op, errors.ErrUnsupported)
	}
	if err := p.logIn(ctx); err != nil {
		return p.fail(op, err)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fail(op, change(w))
}

// requestsPace is the interval for counting the open requests of a withdrawn server.
const requestsPace = 250 * time.Millisecond

// AwaitRequests lets the requests of a withdrawn server end. It returns how many are open after the limit,
// or -1 if the proxy cannot tell them from idle connections.
func (p *Proxy) AwaitRequests(ctx context.Context, c fleet.Colour, server string, limit time.Duration) (open int, _ error) {
	deadline := time.Now().Add(limit)
	if h, isHAProxy := p.drv.(*haproxy); isHAProxy {
		open, err := h.awaitRequests(ctx, c, server, deadline)
		return open, p.fail("drain "+server, err)
	}

	for {
		if err := retry.Sleep(ctx, requestsPace); err != nil {
			return -1, err
		}
		if p.hasNoConnection(ctx, hostOf(server)) {
			return 0, nil
		}
		if time.Now().After(deadline) {
			return -1, nil
		}
	}
}

// TestServer requests the gate's page from one server, the way the proxy reaches it.
func (p *Proxy) TestServer(ctx context.Context, server Server) error {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()

	header, err := GateHeaders(ctx, p.gate)
	if err != nil {
		return err
	}
	path := cmp.Or(p.gate.Path, "/")
	ask := sitecheck.Direct(p.dialFromProxy(server.Address), cmp.Or(p.userHost(), server.Address), header)
	response, err := ask(ctx, path)
	if err != nil {
		return sitecheck.Explain(err)
	}

	redirects := response.Status >= http.StatusMultipleChoices && response.Status < http.StatusBadRequest
	if !p.gate.Accepts(response.Status) && !redirects {
		return fmt.Errorf("GET %s returns %d", path, response.Status)
	}
	return nil
}
