package traffic

import (
	"context"
	"errors"
	"net"
	"net/url"

	"ringside/backends/sitecheck"
)

// HostLacksDNS reports whether DNS says that a name does not exist.
func HostLacksDNS(ctx context.Context, name string) bool {
	_, err := here{}.resolve(ctx, name)
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// requestFor returns a request for any of the proxy's host names. It goes to the proxy itself, wherever DNS leads.
func (p *Proxy) requestFor(host, path string) (sitecheck.Request, error) {
	site, err := url.Parse(p.spec.URL)
	if err != nil {
		return sitecheck.Request{}, err
	}
	conf, err := p.tlsConfig()
	if conf != nil {
		conf.ServerName = host
	}
	return p.onItsHost(sitecheck.Request{URL: site.Scheme + "://" + host + path, TLS: conf, SkipsBody: true}), err
}

// StatusAt returns the status that the proxy gives for a host name and a path, whatever its certificate.
func (p *Proxy) StatusAt(ctx context.Context, host, path string) (int, error) {
	q, err := p.requestFor(host, path)
	if err != nil {
		return 0, err
	}
	a, err := q.Send(ctx)
	return a.Status, err
}

// ShakeHands judges the certificate that a proxy with an https URL has for a host name. It fails if the proxy
// cannot be reached.
func (p *Proxy) ShakeHands(ctx context.Context, host string) (sitecheck.Handshake, error) {
	q, err := p.requestFor(host, "/")
	if err != nil || q.TLS == nil {
		return sitecheck.Handshake{}, err
	}
	return q.ShakeHands(ctx)
}
