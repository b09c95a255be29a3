package sitecheck

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Direct requests to a colour work with every protocol and do not follow redirects. Cached
// responses are detected.
func TestDirect(t *testing.T) {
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
	for _, protocol := range protocols {
		t.Run(protocol, func(t *testing.T) {
			srv := httptest.NewUnstartedServer(h)
			srv.Config.Protocols = new(http.Protocols)
			srv.Config.Protocols.SetHTTP1(protocol != "h2c")
			srv.Config.Protocols.SetHTTP2(protocol == "https")
			srv.Config.Protocols.SetUnencryptedHTTP2(protocol == "h2c")
			srv.Config.ErrorLog = log.New(io.Discard, "", 0)
			if srv.EnableHTTP2 = protocol == "https"; protocol == "https" {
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
				a, err := Direct(dial, "web.example", nil)(t.Context(), path)
				if err != nil || a.Status != want.status || a.IsCached() != want.cached {
					t.Errorf("%s: got %d, cached: %t, %v; want %+v", path, a.Status, a.IsCached(), err, want)
				}
				if path == "/" && !strings.HasSuffix(a.Header.Get("X-Seen"), " web.example") {
					t.Errorf("seen as %q", a.Header.Get("X-Seen"))
				}
			}
		})
	}
}
