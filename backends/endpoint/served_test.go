package endpoint

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
)

func TestAnAnswerFromTheDoor(t *testing.T) {
	var status atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", map[int64]string{301: "/", 302: "https://login.test/"}[status.Load()])
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()

	target := Remembering(t.TempDir(), []Target{{Endpoint: fleet.Endpoint{Name: "shop", URL: server.URL}}})[0]
	for _, c := range []struct {
		status int64
		kind   string
		level  Level
	}{{404, "status-4xx", Note}, {200, "", Note}, {404, "turned-away", Critical}, {403, "turned-away", Critical}, {301, "unexpected", Critical}, {302, "redirect", Note}} {
		status.Store(c.status)
		r, err := Probe(t.Context(), target)
		if err != nil {
			t.Fatal(err)
		}
		if got := append(r.Findings, Finding{})[0]; got.Kind != c.kind || r.Level() != c.level {
			t.Errorf("status %d: got %+v, want %q at level %v", c.status, got, c.kind, c.level)
		}
	}
}
