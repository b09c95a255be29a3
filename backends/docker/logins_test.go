package docker

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/moby/moby/api/pkg/authconfig"

	"ringside/backends/fleet"
)

// A registry gets its own credential, then the Docker CLI's login, and never another
// registry's.
func TestRegistryLogins(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	t.Setenv("ROBOT_PASSWORD", "robot-pass-17")
	must(t, os.WriteFile(filepath.Join(dir, "config.json"),
		fmt.Appendf(nil, `{"auths":{"both.example":{"auth":%q}}}`, base64.StdEncoding.EncodeToString([]byte("owner:owner-pass-17"))), 0o600))
	f, e := startFake(t, "1.51", 0)
	(&Set{engines: []*Engine{e}}).WithLogins(&fleet.Fleet{
		Credentials: map[string]fleet.Credential{"robot": {Name: "robot", Username: "robot", Password: fleet.Secret{Env: "ROBOT_PASSWORD"}}},
		Registries:  []fleet.Registry{{Address: "main.example:5000", Names: []string{"alias.example", "both.example"}, Credential: "robot"}}})
	var mu sync.Mutex
	var tried []string
	var accepted string
	digest := "sha256:" + fakeID(1)
	f.odd = func(path string) http.HandlerFunc {
		if !strings.Contains(path, "/distribution/") && !strings.Contains(path, "/images/") {
			return nil
		}
		return func(w http.ResponseWriter, r *http.Request) {
			a, _ := authconfig.Decode(r.Header.Get("X-Registry-Auth"))
			mu.Lock()
			defer mu.Unlock()
			if tried = append(tried, a.Username); a.Password != accepted {
				http.Error(w, "no basic auth credentials", http.StatusInternalServerError)
				return
			}
			status := "Digest: " + digest
			if strings.HasSuffix(path, "/push") {
				status = "1: digest: " + digest + " size: 1"
			}
			fmt.Fprintf(w, `{"status":%q,"Descriptor":{"digest":%q}}`, status, digest)
		}
	}
	for _, c := range []struct{ host, accepted, tried, hint string }{
		{"main.example:5000", "robot-pass-17", "robot", ""},
		{"alias.example", "robot-pass-17", "robot", ""},
		{"both.example", "owner-pass-17", "robot owner", ""},
		{"main.example:5000", "another", "robot", "the credential robot"},
		{"main.example:5001", "robot-pass-17", "", "credential: in ringside.yaml"},
	} {
		ref := c.host + "/team/web:1"
		for verb, call := range map[string]func() (string, error){
			"resolve": func() (string, error) { return e.Resolve(t.Context(), ref) },
			"pull":    func() (string, error) { return e.Pull(t.Context(), ref, nil) },
			"push":    func() (string, error) { return e.Push(t.Context(), ref, nil) },
		} {
			mu.Lock()
			tried, accepted = nil, c.accepted
			mu.Unlock()
			got, err := call()
			mu.Lock()
			if strings.Join(tried, " ") != c.tried || c.hint == "" && got != digest || c.hint != "" && !strings.Contains(fmt.Sprint(err), c.hint) {
				t.Errorf("%s %s: tried %q, got %q, %v", verb, ref, tried, got, err)
			}
			mu.Unlock()
		}
	}
}
