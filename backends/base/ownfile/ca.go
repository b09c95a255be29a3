package ownfile

import (
	"crypto/x509"
	"errors"
	"fmt"
)

// ErrNoCertificate means that a CA file could be read, but is not one.
var ErrNoCertificate = errors.New("no certificate in PEM format")

// ReadCA returns the certificate authorities in a PEM file. For "" it returns nil, which stands for
// those of the system.
func ReadCA(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	pem, err := Read(path)
	if err != nil {
		return nil, err
	}
	return ParseCA(path, pem)
}

// ParseCA is ReadCA for a file that has been read already.
func ParseCA(name string, pem []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains %w", name, ErrNoCertificate)
	}
	return pool, nil
}
