package sitecheck

import (
	"crypto/x509"
	"time"
)

// Certificate judges three things apart, so that a self-signed one can get worse too. Runs store it.
type Certificate struct {
	Current bool `json:"current,omitempty"`
	Named   bool `json:"named,omitempty"`
	Trusted bool `json:"trusted,omitempty"`
}

// checkCertificate takes nil for the system's authorities.
func checkCertificate(chain []*x509.Certificate, name string, roots *x509.CertPool) *Certificate {
	const clockError = 5 * time.Minute // one that was just issued may come from a clock that is ahead
	leaf, now := chain[0], time.Now()
	c := &Certificate{
		Current: now.Add(clockError).After(leaf.NotBefore) && now.Before(leaf.NotAfter),
		Named:   leaf.VerifyHostname(name) == nil,
	}

	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	if !c.Current || now.Before(leaf.NotBefore) { // trust is judged apart from the dates
		options.CurrentTime = leaf.NotBefore
	}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	_, err := leaf.Verify(options)
	c.Trusted = err == nil
	return c
}

// describeLoss says how a certificate is worse than it was, or returns "". Either may be nil.
func (c *Certificate) describeLoss(was *Certificate) string {
	switch {
	case c == nil || was == nil:
	case was.Current && !c.Current:
		return "has a certificate that has expired or is not valid yet"
	case was.Named && !c.Named:
		return "has a certificate for another name"
	case was.Trusted && !c.Trusted:
		return "has a certificate that is no longer trusted"
	}
	return ""
}
