package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// smallWorld has at most one engine, under any name.
type smallWorld struct {
	engine  *docker.Engine
	proxies []*traffic.Proxy
}

func (w smallWorld) Engine(string) (*docker.Engine, bool) { return w.engine, w.engine != nil }
func (smallWorld) Cloud(string) (*cloud.Client, bool)     { return nil, false }
func (w smallWorld) Proxies(string) []*traffic.Proxy      { return w.proxies }

// engineWith returns an engine whose one container has the given labels. With "", it fails to list it.
func engineWith(t *testing.T, labels string) *docker.Engine {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		switch {
		case strings.HasSuffix(r.URL.Path, "/_ping"):
		case labels != "" && strings.HasSuffix(r.URL.Path, "/containers/json"):
			fmt.Fprintf(w, `[{"Id": "1", "Names": ["/shop-db-1"], "State": "running", "Labels": %s}]`, labels)
		default:
			http.Error(w, "store is damaged", http.StatusInternalServerError)
		}
	}))
	t.Cleanup(server.Close)
	e := docker.New(fleet.Engine{Name: "a", Plain: true, Address: "tcp://" + server.Listener.Addr().String()})
	t.Cleanup(func() { e.Close() })
	return e
}

func TestUnappliedSaysWhatItCannotRead(t *testing.T) {
	s := fleet.Service{Name: "shop", FromCompose: true, Engines: []string{"a"}, Roles: []fleet.Role{{Name: "db", Kind: fleet.LongLived}},
		Compose: fleet.Compose{File: filepath.Join(t.TempDir(), "compose.yaml"), Service: "web"}, Traffic: []fleet.Traffic{{}}}
	define := func(db string) {
		if err := os.WriteFile(s.Compose.File, []byte("name: shop\nservices: {web: {image: web}, db: {image: db, "+db+"}}"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(e *docker.Engine, reported Reported, start, cause string) {
		t.Helper()
		got := strings.Join(Unapplied(t.Context(), &fleet.Fleet{Services: []fleet.Service{s}}, smallWorld{engine: e}, s, reported), "\n")
		if (got == "") != (start == "") || !strings.HasPrefix(got, start) || !strings.Contains(got, cause) {
			t.Errorf("got %q, want %q with %q", got, start, cause)
		}
	}

	define("")
	failing := engineWith(t, "")
	sum, err := dependency{Engine: "a", Service: "db"}.fingerprint(t.Context(), s, failing, "run")
	if err != nil {
		t.Fatal(err)
	}
	healthy := engineWith(t, fmt.Sprintf("{%q: %q}", labelDefinition, sum))
	expect(healthy, Reported{}, "", "")
	expect(engineWith(t, "{}"), Reported{}, "", "")
	expect(engineWith(t, fmt.Sprintf(`{%q: ""}`, labelDefinition)), Reported{}, "not checked: whether db", "could not be recorded")
	expect(nil, Reported{}, "not checked: whether db", "a is left out")
	expect(failing, Reported{}, "not checked: whether db", "store is damaged")
	expect(failing, Reported{Engines: []string{"a"}}, "", "")

	define("user: nobody")
	expect(healthy, Reported{}, "db keeps its old settings", "")

	for db, cause := range map[string]string{"env_file: lost.env": "lost.env", "[": "compose.yaml", `user: "${NO_SUCH_USER:?}"`: "NO_SUCH_USER"} {
		define(db)
		expect(healthy, Reported{}, "not checked: whether", cause)
		expect(healthy, Reported{Errors: CheckRoles(t.Context(), s)}, "", "")
	}
}
