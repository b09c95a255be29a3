package alertmanager

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestAWrongURLSaysWhatToChange(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /am/api/v2/alerts", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/locked/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	mux.Handle("/sso/", http.RedirectHandler("/login?state=private", http.StatusFound))
	server := httptest.NewServer(mux)
	defer server.Close()
	for path, want := range map[string]string{
		"/am": "", "/am/": "", "/am//": "",
		"":                  "route prefix",
		"/am/api/v2/alerts": "end before /api",
		"/locked":           `check "credential:"`,
		"/sso":              "redirects to " + server.URL + "/login;",
	} {
		c := &Client{Spec: fleet.Alertmanager{URLs: []string{server.URL + path}}, http: &http.Client{
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}}
		if err := c.Post(t.Context(), nil); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", path, err, want)
		}
	}
}
