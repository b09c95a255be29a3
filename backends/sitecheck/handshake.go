package sitecheck

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
)

// ReadAuthorities returns the system's authorities and those in a PEM file, since a site may use a public one
// for one name and a private one for another. For "" it returns nil, which stands for those of the system.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	pem, err := ownfile.Read(path)
	if err != nil {
		return nil, err
	}

	own, err := ownfile.ParseCA(path, pem)
	roots, lacksSystem := x509.SystemCertPool()
	if err != nil || lacksSystem != nil {
		return own, err
	}
	roots.AppendCertsFromPEM(pem)
	return roots, nil
}

// Handshake is what a server has shown for one name.
type Handshake struct {
	Certificate
	Err error // why a browser would refuse it, or nil

	leaf *x509.Certificate // nil if the server has shown none
}

// JudgeChain returns the Handshake with a server that has a certificate, followed by its issuers.
func JudgeChain(chain []*x509.Certificate, name string, roots *x509.CertPool) Handshake {
	h := Handshake{Certificate: *checkCertificate(chain, name, roots), leaf: chain[0]}
	if h.Current && h.Named && h.Trusted {
		return h
	}

	options := x509.VerifyOptions{DNSName: name, Roots: roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	_, h.Err = h.leaf.Verify(options)
	return h
}

// ShakeHands judges the certificate for the request's TLS settings, and does not reach the application. An error
// means that the server was not reached, which says nothing about its certificate.
func (q Request) ShakeHands(ctx context.Context) (Handshake, error) {
	var shown atomic.Pointer[Handshake] // the handshake may outlast a request that has timed out
	wanted := q.TLS
	q.IsPing = true
	q.TLS = wanted.Clone()
	q.TLS.InsecureSkipVerify = true
	q.TLS.VerifyConnection = func(state tls.ConnectionState) error {
		h := JudgeChain(state.PeerCertificates, wanted.ServerName, wanted.RootCAs)
		shown.Store(&h)
		return nil
	}

	_, err := q.Send(ctx)
	if h := shown.Load(); h != nil { // the server may still ask for a client certificate
		return *h, nil
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return Handshake{Err: err}, nil
	}
	return Handshake{}, err
}

// IsWorseThan also holds for a self-signed certificate that has expired.
func (h Handshake) IsWorseThan(was Handshake) bool { return h.describeLoss(&was.Certificate) != "" }

// Describe names the certificate and the error of a handshake that has failed.
func (h Handshake) Describe() string {
	if h.leaf == nil {
		return sanitize.Line(fmt.Sprint("the handshake fails: ", h.Err))
	}
	return sanitize.Line(fmt.Sprintf("%s fails the handshake: %v", describeCertificate(h.leaf), h.Err))
}

// describeCertificate returns its names, its issuer and its last day.
func describeCertificate(c *x509.Certificate) string {
	names := c.DNSNames
	if names == nil {
		names = []string{c.Subject.CommonName}
	}
	return sanitize.Line(fmt.Sprintf("the certificate for %s (issued by %s, valid until %s)", human.Few(names, 3), c.Issuer.CommonName, c.NotAfter.Format(time.DateOnly)))
}
