package traffic

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
)

func TestVisitTellsALoopFromADetour(t *testing.T) {
	var sessions atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		to := map[string]string{"/self": "http://shop.test:80/self", "/a": "/b", "/b": "/a", "/query": "/query?lang=en", "/away": "https://login.test/"}[r.RequestURI]
		if r.RequestURI == "/sessions" || (r.RequestURI == "/cookie" && len(r.Cookies()) == 0) {
			http.SetCookie(w, &http.Cookie{Name: "session", Value: fmt.Sprint(sessions.Add(1))})
			to = r.RequestURI
		}
		if to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		}
	}))
	defer server.Close()

	const loop = "302 redirects in a loop"
	proxy := New(fleet.Service{}, fleet.Traffic{URL: server.URL, Host: "shop.test", Caddy: &fleet.Caddy{}})
	for page, want := range map[string]string{"/self": loop, "/a": loop, "/sessions": loop, "/query": "200 <nil>", "/cookie": "200 <nil>", "/away": "302 <nil>"} {
		a, err := proxy.Visit(t.Context(), "", page)
		if got := fmt.Sprint(a.Status, " ", err); got != want {
			t.Errorf("%s: got %s, want %s", page, got, want)
		}
	}
}
