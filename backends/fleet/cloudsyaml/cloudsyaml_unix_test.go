//go:build unix

package cloudsyaml

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gophercloud/gophercloud/v2/openstack/config/clouds"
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
		text := "clouds: {k: {profile: p, cacert: ca.pem, auth: {username: u, password: x, auth_url: " + url + "}}}\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(home, ".config/openstack/clouds.yaml"), "https://own.example/", 0o600)
	for _, name := range []string{"", "clouds.yaml", "clouds-public.yaml", "ca.pem"} {
		t.Chdir(t.TempDir())
		if name != "" {
			write(name, "https://stranger.example/", 0o666)
		}
		options, err := cloudFiles("", getenv)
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
		auth, _, _, err := clouds.Parse(append(options, clouds.WithCloudName("k"))...)
		if err != nil || auth.IdentityEndpoint != "https://own.example/" {
			t.Errorf("%s, %v", auth.IdentityEndpoint, err)
		}
	}
}
