package sitecheck

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestAuthoritiesAddToTheSystems(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}

	want, err := x509.SystemCertPool()
	if err != nil {
		t.Skip("this machine has no authorities: ", err)
	}
	want.AddCert(server.Certificate())
	if got, err := ReadAuthorities(file); err != nil || !got.Equal(want) {
		t.Errorf("got another pool, %v; want the system's authorities and the file's", err)
	}
}
