//go:build unix

package cloudsyaml

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Promise (strangers): A clouds.yaml in the current directory that another account put there, or could change, is refused: it says where your login is sent.
func TestStrangersClouds(t *testing.T) {
	home := t.TempDir()
	getenv := func(name string) string { return map[string]string{"HOME": home}[name] }
	write := func(path, url string, mode os.FileMode) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		text := "clouds: {k: {profile: p, region_name: r, cacert: ca.pem, auth: {username: u, password: x, auth_url: " + url + "}}}\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(home, ".config/openstack/clouds.yaml"), "https://own.example/", 0o600)
	for _, name := range []string{"", "clouds.yaml", "secure.yaml", "clouds-public.yaml", "ca.pem"} {
		t.Chdir(t.TempDir())
		if name != "" {
			write(name, "https://stranger.example/", 0o666)
		}
		_, err := Read("k", "", "", getenv)
		if name != "" {
			if err == nil || !strings.Contains(err.Error(), name+" was not read") {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		ca := httptest.NewTLSServer(nil)
		defer ca.Close()
		pem := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate().Raw})
		if err := os.WriteFile("ca.pem", pem, 0o600); err != nil {
			t.Fatal(err)
		}
		if l, err := Read("k", "", "", getenv); err != nil || l.Auth.IdentityEndpoint != "https://own.example/" || l.TLS.RootCAs == nil {
			t.Errorf("%+v, %v", l, err)
		}
	}
}
