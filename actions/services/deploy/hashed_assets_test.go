package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestHashedAssetsAreFoundOnAPage(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<!DOCTYPE html><script src="%s"></script>`, r.URL.RawQuery)
	}))
	defer site.Close()
	proxy := traffic.New(fleet.Service{}, fleet.Traffic{URL: site.URL, HAProxy: &fleet.HAProxy{}})

	for file, want := range map[string]bool{
		"/assets/application-8b441ae0.css":       true,
		"/static/css/base.523eb49842a7.css":      true,
		"./assets/index-BkXwTzQa.js":             true,
		"/_next/static/css/5f3c1a9be2d04c77.css": true,
		"/assets/application.js?v=8b441ae0":      false,
		"/js/jquery.dataTables.min.js":           false,
		"/js/html5shiv.js":                       false,
		"/manifest-8b441ae0.json":                false,
		"https://cdn.example/app-8b441ae0.js":    false,
		"//cdn.example/app-8b441ae0.js":          false,
	} {
		answer, err := proxy.Visit(t.Context(), "", "/?"+file)
		if got := findHashedAsset(answer.HTML()); err != nil || (got != "") != want {
			t.Errorf("%s: got %q and %v, want it found: %v", file, got, err, want)
		}
	}
}
