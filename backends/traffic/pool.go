package traffic

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/sanitize"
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

// Others returns the backends, apart from the colours', that have a server at one of the addresses.
func (p *Proxy) Others(ctx context.Context, addresses []string) (backends []string, err error) {
	const op = "list the backends"
	h, ok := p.drv.(*haproxy)
	if !ok {
		return nil, nil
	}
	if err := p.logIn(ctx); err != nil {
		return nil, p.fail(op, err)
	}
	text, err := h.command(ctx, "show stat")
	if err != nil {
		return nil, p.fail(op, err)
	}
	if backends, err = backendsAt(text, addresses, h.Backend(fleet.Blue), h.Backend(fleet.Green)); err != nil {
		return nil, p.fail(op, err)
	}
	return backends, nil
}

// backendsAt finds the backends with a server at one of the addresses in the output of `show stat`.
func backendsAt(text string, addresses []string, except ...string) (backends []string, err error) {
	if !strings.HasPrefix(text, "# pxname,") {
		return nil, errNoStatistics
	}
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(line, ",")
		if slices.Contains(except, name) || !slices.ContainsFunc(addresses, func(a string) bool { return strings.Contains(line, ","+a+",") }) {
			continue
		}
		except, backends = append(except, name), append(backends, sanitize.Line(name))
	}
	return backends, nil
}
