package traffic

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/sitecheck"
)

// Location is how a proxy relates to the domain in its URL.
type Location struct {
	Elsewhere string // where the domain leads, if not to the proxy's host: to a CDN, or to an old server
	Direct    bool   // test requests now go to the proxy itself
	Certified bool   // and it has a valid certificate, or needs none
}

// Locate finds out where the domain leads. If that is elsewhere, later test requests go to the proxy over
// SSH, unless it serves only its CDN. Only init's proxies are known to run on their SSH host.
func (p *Proxy) Locate(ctx context.Context) (l Location) {
	defer func() { p.bypassesDNS.Store(l.Direct) }()
	ctx, cancel := context.WithTimeout(ctx, sitecheck.Timeout)
	defer cancel()

	if l.Elsewhere = p.FindElsewhere(ctx, hostName(hostOf(p.spec.URL))); l.Elsewhere == "" {
		return l
	}
	conf, err := p.tlsConfig()
	header, unread := p.headers.get(ctx, p.gate)
	if err != nil || unread != nil {
		return l
	}

	q := p.onItsHost(sitecheck.Request{URL: strings.TrimSuffix(p.spec.URL, "/") + p.gate.Path, Host: p.hostHeader(), Header: header, TLS: conf})
	a, err := q.Send(ctx)
	l.Direct = err == nil && (p.gate.Accepts(a.Status) || a.IsServerError())
	if l.Direct && conf != nil {
		q.TLS = conf
		_, err = q.Send(ctx)
	}
	l.Certified = l.Direct && err == nil
	return l
}

// FindElsewhere returns an address of a domain, if none of them is known as the host's.
func (p *Proxy) FindElsewhere(ctx context.Context, domain string) string {
	if !p.fromInit || p.host == nil {
		return ""
	}

	public, _ := here{}.resolve(ctx, domain) // LacksDNS reports that
	own, _ := here{}.resolve(ctx, p.host.Resolved(ctx))
	isOwn := func(ip netip.Addr) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(o netip.Addr) bool { return o.Unmap() == ip.Unmap() })
	}
	if len(public) == 0 || slices.ContainsFunc(public, isOwn) {
		return ""
	}

	lines, _ := remote{host: p.host}.lines(ctx, `PATH=$PATH:/usr/sbin:/sbin; ip -o address`) // SSH may use a private network
	for word := range strings.FieldsSeq(strings.Join(lines, " ")) {
		if network, err := netip.ParsePrefix(word); err == nil {
			own = append(own, network.Addr())
		}
	}
	if slices.ContainsFunc(public, isOwn) {
		return ""
	}
	return public[0].Unmap().String()
}

// onItsHost sends a request to the proxy's port on its own host. SSH vouches for that host, and the
// certificate may be one that only the CDN trusts.
func (p *Proxy) onItsHost(q sitecheck.Request) sitecheck.Request {
	q.Dial = func(ctx context.Context) (net.Conn, error) {
		site, err := url.Parse(p.spec.URL)
		if err != nil {
			return nil, err
		}
		return p.on.dial(ctx, "tcp", net.JoinHostPort("127.0.0.1", sitecheck.Port(site)))
	}
	if q.TLS != nil {
		q.TLS = q.TLS.Clone()
		q.TLS.InsecureSkipVerify = true
	}
	return q
}
