package traffic

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

// Direct requests to a colour work with every protocol and do not follow redirects. Cached
// responses are detected.
func TestAt(t *testing.T) {
	live := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") }))
	defer live.Close()
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, live.URL, http.StatusFound)
		case "/cached":
			w.Header().Set("Age", "7")
		case "/hit":
			w.Header().Set("X-Cache", "HIT from edge")
		default:
			w.Header().Set("X-Seen", r.Proto+" "+r.Host)
		}
	})
	for _, speech := range speeches {
		t.Run(speech, func(t *testing.T) {
			srv := httptest.NewUnstartedServer(h)
			srv.Config.Protocols = new(http.Protocols)
			srv.Config.Protocols.SetHTTP1(speech != "h2c")
			srv.Config.Protocols.SetHTTP2(speech == "https")
			srv.Config.Protocols.SetUnencryptedHTTP2(speech == "h2c")
			srv.Config.ErrorLog = log.New(io.Discard, "", 0)
			if srv.EnableHTTP2 = speech == "https"; speech == "https" {
				srv.StartTLS()
			} else {
				srv.Start()
			}
			defer srv.Close()
			dial := func(ctx context.Context) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "tcp", srv.Listener.Addr().String())
			}
			for path, want := range map[string]struct {
				status int
				cached bool
			}{"/": {200, false}, "/moved": {302, false}, "/cached": {200, true}, "/hit": {200, true}} {
				a, err := At(dial, "web.example", nil)(t.Context(), path)
				if err != nil || a.Status != want.status || a.Cached != want.cached {
					t.Errorf("%s: %+v, %v", path, a, err)
				}
				if path == "/" && !strings.HasSuffix(a.Header.Get("X-Seen"), " web.example") {
					t.Errorf("seen as %q", a.Header.Get("X-Seen"))
				}
			}
		})
	}
}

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
