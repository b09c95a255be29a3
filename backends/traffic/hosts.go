package traffic

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
)

// HostLacksDNS reports whether DNS says that a name does not exist.
func HostLacksDNS(ctx context.Context, name string) bool {
	_, err := here{}.resolve(ctx, name)
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// askFor returns a request for any of the proxy's host names. It goes to the proxy itself, wherever DNS leads.
func (p *Proxy) askFor(host, path string) (question, error) {
	site, err := url.Parse(p.spec.URL)
	if err != nil {
		return question{}, err
	}
	conf, err := p.tlsConfig()
	if conf != nil {
		conf.ServerName = host
	}
	return p.onItsHost(question{url: site.Scheme + "://" + host + path, tls: conf, skipsBody: true}), err
}

// StatusAt returns the status that the proxy gives for a host name and a path, whatever its certificate.
func (p *Proxy) StatusAt(ctx context.Context, host, path string) (int, error) {
	q, err := p.askFor(host, path)
	if err != nil {
		return 0, err
	}
	a, err := q.ask(ctx)
	return a.Status, err
}

// CheckCertificate fails unless the proxy has a valid certificate for a host name.
func (p *Proxy) CheckCertificate(ctx context.Context, host string) error {
	q, err := p.askFor(host, "/")
	if err != nil || q.tls == nil {
		return err
	}

	q.tls.InsecureSkipVerify = false
	q.itself = true // the application may not run yet
	_, err = q.ask(ctx)
	return err
}

// StatusOf returns the status that the server behind dial gives, by any protocol. It reads no body, which
// may be an endless stream.
func StatusOf(ctx context.Context, dial func(context.Context) (net.Conn, error), host, path string) (int, error) {
	var first error
	for _, speech := range speeches {
		q := questionAs(dial, speech, host, path, http.Header{})
		q.skipsBody = true

		a, err := q.ask(ctx)
		if err == nil {
			return a.Status, nil
		}
		if first == nil {
			why, _ := explain(err)
			first = &reason{why: why, err: err}
		}
		if timedOut(err) {
			break
		}
	}
	return 0, first
}
