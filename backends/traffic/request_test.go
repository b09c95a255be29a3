package traffic

import (
	"net/http"
	"testing"

	"ringside/backends/fleet"
)

// The colour that answered is derived from the response headers.
func TestSigned(t *testing.T) {
	ha := fleet.Traffic{HAProxy: &fleet.HAProxy{Blue: "be_web_blue", Green: "be_web_green"}}
	ng := fleet.Traffic{Nginx: &fleet.Nginx{Tells: "X-Upstream", Blue: []string{"10.0.0.1:1", "10.0.0.2:1"}, Green: []string{"10.0.0.1:2"}}}
	byPort := fleet.Traffic{Nginx: &fleet.Nginx{Tells: "X-Upstream", Blue: []string{"app.invalid:1", "10.0.0.9"}, Green: []string{"app.invalid:2"}}}
	byHost := fleet.Traffic{Nginx: &fleet.Nginx{Tells: "X-Upstream", Blue: []string{"localhost:1"}, Green: []string{"10.0.0.1:1"}}}
	for name, c := range map[string]struct {
		spec   fleet.Traffic
		header http.Header
		want   fleet.Colour
	}{
		"nothing":                 {ha, nil, ""},
		"colour":                  {ha, http.Header{fleet.ColourHeader: {"green"}}, fleet.Green},
		"backend":                 {ha, http.Header{fleet.ColourHeader: {"be_web_blue"}}, fleet.Blue},
		"another backend":         {ha, http.Header{fleet.ColourHeader: {"be_api_blue"}}, ""},
		"two that differ":         {ha, http.Header{fleet.ColourHeader: {"green", "blue"}}, ""},
		"empty":                   {ha, http.Header{fleet.ColourHeader: {""}}, ""},
		"address":                 {ng, http.Header{"X-Upstream": {"10.0.0.2:1"}}, fleet.Blue},
		"the last that was asked": {ng, http.Header{"X-Upstream": {"10.0.0.1:2, 10.0.0.1:1"}}, fleet.Blue},
		"a longer address":        {ng, http.Header{"X-Upstream": {"10.0.0.1:22"}}, ""},
		"the upstream's name":     {ng, http.Header{"X-Upstream": {"web"}}, ""},
		"a name, by its port":     {byPort, http.Header{"X-Upstream": {"[::1]:2"}}, fleet.Green},
		"the default port":        {byPort, http.Header{"X-Upstream": {"10.0.0.9:80"}}, fleet.Blue},
		"a name, resolved":        {byHost, http.Header{"X-Upstream": {"127.0.0.1:1"}}, fleet.Blue},
		"another host's port":     {byHost, http.Header{"X-Upstream": {"10.0.0.2:1"}}, ""},
		"signs that differ":       {ng, http.Header{"X-Upstream": {"10.0.0.1:2"}, fleet.ColourHeader: {"blue"}}, ""},
	} {
		if got := New(fleet.Service{Name: "web"}, c.spec).signed(t.Context(), c.header); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
