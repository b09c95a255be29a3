package traffic

import (
	"context"
	"fmt"

	"ringside/backends/fleet"
)

// Pools reports whether single servers can be taken out of the proxy.
func (p *Proxy) Pools() bool { return p.spec.HAProxy != nil }

// Drain gives a server no new sessions, except those that stick to it.
func (p *Proxy) Drain(ctx context.Context, c fleet.Colour, server string) error {
	return p.setServer(ctx, "drain", c, server, "state drain")
}

// TakeOut gives a server no sessions at all. That lasts until PutBack, or until the proxy reloads.
func (p *Proxy) TakeOut(ctx context.Context, c fleet.Colour, server string) error {
	return p.setServer(ctx, "take out", c, server, "state maint")
}

// PutBack ends Drain and TakeOut. A server that is checked gets no session before it has passed its
// health checks: HAProxy would otherwise assume that it is up.
func (p *Proxy) PutBack(ctx context.Context, c fleet.Colour, server string, checked bool) error {
	if checked {
		return p.setServer(ctx, "put back", c, server, "state drain", "health down", "state ready")
	}
	return p.setServer(ctx, "put back", c, server, "state ready")
}

func (p *Proxy) setServer(ctx context.Context, op string, c fleet.Colour, server string, settings ...string) error {
	op += " " + server
	h, ok := p.drv.(*haproxy)
	if !ok {
		return p.fail(op, &reason{why: "only HAProxy can do that"})
	}
	if err := p.logIn(ctx); err != nil {
		return p.fail(op, err)
	}
	for _, s := range settings {
		if err := h.tell(ctx, fmt.Sprintf("set server %s/%s %s", h.Backend(c), server, s)); err != nil {
			return p.fail(op, err)
		}
	}
	return nil
}
