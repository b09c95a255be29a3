package endpoint

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
)

// config returns the TLS settings for one leg. Old versions and RSA key exchange are allowed so
// that they can be reported; a probe sends nothing secret. asked is set if the server asks for
// a client certificate.
func (p *prober) config(protocol Protocol) (conf *tls.Config, asked *atomic.Bool) {
	asked = new(atomic.Bool)
	conf = &tls.Config{ServerName: p.url.Hostname(), RootCAs: p.roots, NextProtos: []string{alpn[protocol]},
		MinVersion: tls.VersionTLS10, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			asked.Store(true)
			return new(tls.Certificate), nil
		}}
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if !strings.Contains(s.Name, "RC4") && !strings.Contains(s.Name, "3DES") { // browsers refuse these too
			conf.CipherSuites = append(conf.CipherSuites, s.ID)
		}
	}
	return conf, asked
}

// overTCP measures a leg with two connections. The second shows whether sessions resume.
func (p *prober) overTCP(ctx context.Context, at netip.AddrPort, l *Leg) {
	conf := p.requestPage(ctx, at, l)
	if conf == nil || p.isPlain() {
		return
	}

	again := Leg{Protocol: l.Protocol}
	if resumed, err := p.askTCP(ctx, at, conf, &again); err == nil {
		l.Resumes = answer(resumed)
		l.steady = again.page.same(l.page)
		l.stumbled = again.isServerError() && !again.isThrottled()
	}
}

// requestPage does what one visitor does. It returns the settings that can resume the session, or nil
// if there was no answer.
func (p *prober) requestPage(ctx context.Context, at netip.AddrPort, l *Leg) *tls.Config {
	conf, asked := p.config(l.Protocol)
	if _, err := p.askTCP(ctx, at, conf, l); err != nil {
		l.asked = asked.Load()
		l.fail(err)
		return nil
	}

	if l.Protocol == HTTP1 && l.header != nil && l.fault == "" {
		p.followRedirects(ctx, at, l)
	}
	return conf
}

// deadlines returns the contexts for one request and for opening its connection. A slow
// response is given up shortly before the caller's own deadline, so that there is a report.
func (p *prober) deadlines(ctx context.Context, l *Leg) (request, opening context.Context, cancel func()) {
	limit := p.patience
	if end, ok := bound.Deadline(ctx); ok {
		if left := time.Until(end) - time.Second; left < limit {
			limit, l.hurried = max(left, min(limit, usualLimit)), limit > usualLimit
		}
	}
	request, endRequest := context.WithTimeout(ctx, limit)
	opening, endOpening := context.WithTimeout(request, p.Limit)
	return request, opening, func() { endOpening(); endRequest() }
}

func (p *prober) connect(ctx context.Context, at netip.AddrPort) (net.Conn, error) {
	if p.Dial != nil {
		return p.Dial(ctx)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", at.String())
}

var errNoALPN = errors.New("no application protocol")

// askTCP sends one request on a new connection.
func (p *prober) askTCP(ctx context.Context, at netip.AddrPort, conf *tls.Config, l *Leg) (resumed bool, err error) {
	ctx, opening, cancel := p.deadlines(ctx, l)
	defer cancel()
	began := time.Now()
	raw, err := p.connect(opening, at)
	if err != nil {
		return false, err
	}
	defer raw.Close()
	l.Connect, l.RoundTrips = since(began), 1
	if p.isPlain() {
		return false, p.getOver(ctx, raw, began, l)
	}

	c := tls.Client(raw, conf)
	if err := c.HandshakeContext(opening); err != nil {
		return false, err
	}
	st := c.ConnectionState()
	l.Handshake = since(began)
	l.secured(st)
	if l.Protocol == HTTP2 && st.NegotiatedProtocol != alpn[HTTP2] {
		return false, errNoALPN
	}
	return st.DidResume, p.getOver(ctx, c, began, l)
}

// getOver sends the request on an open connection.
func (p *prober) getOver(ctx context.Context, c net.Conn, began time.Time, l *Leg) error {
	l.ready = true
	dial := func(context.Context, string, string) (net.Conn, error) { return c, nil }

	protocols := new(http.Protocols)
	protocols.SetHTTP1(l.Protocol == HTTP1)
	protocols.SetHTTP2(l.Protocol == HTTP2)
	t := bound.NewTransport(&http.Transport{Protocols: protocols, DisableCompression: true,
		DialContext: dial, DialTLSContext: dial}, bound.Rule{Kind: bound.Free}.Always)
	defer t.CloseIdleConnections()
	return p.get(ctx, t, http.MethodGet, began, l)
}

// hidden reports whether the server accepts the ECH keys published in DNS, and returns any
// keys that the server offers instead.
func (p *prober) hidden(ctx context.Context, at netip.AddrPort, keys []byte) (Answer, []byte) {
	ctx, cancel := context.WithTimeout(ctx, p.Limit)
	defer cancel()
	raw, err := p.connect(ctx, at)
	if err != nil {
		return "", nil
	}
	defer raw.Close()
	err = tls.Client(raw, &tls.Config{ServerName: p.url.Hostname(), RootCAs: p.roots, MinVersion: tls.VersionTLS13, EncryptedClientHelloConfigList: keys}).HandshakeContext(ctx)
	var rejected *tls.ECHRejectionError
	switch {
	case err == nil:
		return Yes, nil
	case errors.As(err, &rejected):
		return No, rejected.RetryConfigList
	case errors.As(err, new(*tls.CertificateVerificationError)), strings.Contains(err.Error(), "remote error"):
		return No, nil // the server lacks TLS 1.3 or a certificate for the key's public name
	}
	return "", nil
}

// fail records why a leg got no response.
func (l *Leg) fail(err error) {
	var unverified *tls.CertificateVerificationError
	var invalid x509.CertificateInvalidError
	var slow net.Error
	l.Why, l.RoundTrips = sanitize.Line(err.Error()), 0
	switch {
	case errors.As(err, &unverified):
		l.Failure, l.Why = Untrusted, sanitize.Line(strings.TrimPrefix(unverified.Err.Error(), "x509: "))
		var link *x509.Certificate
		if errors.As(err, new(x509.HostnameError)) {
			l.Failure = WrongName
		} else if errors.As(err, &invalid) && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter) {
			l.Failure, link = Expired, invalid.Cert
		}
		l.Certificate = certificateOf(unverified.UnverifiedCertificates[0], link)
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOBUFS),
		errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, syscall.EPERM):
		l.unmeasured("this machine cannot send the request: " + l.Why)
	case errors.Is(err, syscall.ECONNREFUSED), strings.Contains(l.Why, "actively refused"): // the error text on Windows
		l.Failure, l.Why = Refused, l.place()+" is closed"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EACCES):
		l.Failure, l.Why = Unreachable, l.place()+" is unreachable"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &slow) && slow.Timeout():
		l.Failure, l.Why = Silent, "no answer on "+l.place()
		if l.Handshake > 0 {
			l.Why = "the handshake succeeds, but no response follows"
		} else if l.ready {
			l.Why = l.place() + " is open, but no response follows"
		} else if l.Connect > 0 {
			l.Why = l.place() + " is open, but the TLS handshake gets no answer"
		}
	case strings.Contains(l.Why, errNoALPN.Error()):
		l.Failure, l.Why = NoALPN, "the TLS handshake (ALPN) rejects "+string(l.Protocol)
	case err == io.EOF:
		l.Failure, l.Why = Broken, "the server closes the connection without an answer"
	default:
		l.Failure = Broken
	}
}
