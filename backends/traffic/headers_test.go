package traffic

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Test requests carry the gate's host and headers on both routes, and a secret one is masked.
func TestGateHeaders(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Got", fmt.Sprint(q.Host, " ", q.Header["X-Forwarded-Proto"], q.Header["X-Key"], q.Header[fleet.PreviewHeader]))
	}))
	defer s.Close()
	file := filepath.Join(t.TempDir(), "key")
	gate := fleet.Gate{Host: "shop.example", Headers: []fleet.Header{{Name: "X-Forwarded-Proto", Value: "https"}, {Name: "X-Key", Secret: fleet.Secret{File: file}}}}
	p := NewSet([]fleet.Service{{Name: "web", Gate: gate, Traffic: []fleet.Traffic{{Name: "edge", URL: s.URL, Preview: fleet.PreviewHeader, Caddy: &fleet.Caddy{}}}}}).Proxies("web")[0]
	if _, err := p.Probe(t.Context(), "/"); !strings.Contains(fmt.Sprint(err), "cannot read the gate's header X-Key") {
		t.Errorf("without the secret: %v", err)
	}
	if err := os.WriteFile(file, []byte("gate-key-4711\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := func(want string) func(sitecheck.Response, error) {
		return func(a sitecheck.Response, err error) {
			t.Helper()
			if want = "shop.example [https] [gate-key-4711] " + want; err != nil || a.Header.Get("Got") != want {
				t.Errorf("%q, %v; want %q", a.Header.Get("Got"), err, want)
			}
		}
	}
	got("[green]")(p.Preview(t.Context(), fleet.Green, "/"))
	got("[]")(p.Probe(t.Context(), "/"))
	header, err := GateHeaders(t.Context(), gate)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(context.Context) (net.Conn, error) { return net.Dial("tcp", s.Listener.Addr().String()) }
	got("[]")(sitecheck.Direct(dial, gate.Host, header)(t.Context(), "/"))
	if said := sanitize.Line("sent gate-key-4711 over https"); said != "sent ******** over https" {
		t.Error(said)
	}
}
