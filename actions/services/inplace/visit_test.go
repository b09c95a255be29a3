package inplace

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

func TestTheSiteIsJudgedBehindItsRedirectToHTTPS(t *testing.T) {
	t.Parallel()
	plain := httptest.NewServer(http.RedirectHandler("https://shop.example/", http.StatusPermanentRedirect))
	defer plain.Close()

	for status, works := range map[int]bool{200: true, 401: true, 404: false, 502: false} {
		secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer secure.Close()
		v := sitecheck.Server{
			Site: "http://shop.example",
			Dial: func(context.Context) (net.Conn, error) { return net.Dial("tcp", plain.Listener.Addr().String()) },
			DialHTTPS: func(context.Context, string) (net.Conn, error) {
				return net.Dial("tcp", secure.Listener.Addr().String())
			},
		}

		seen, err := v.Visit(t.Context(), "/")
		if err = judgeVisit(fleet.Gate{Path: "/", Status: 200, StatusTo: 399}, seen, err); (err == nil) != works {
			t.Errorf("users get %d: got %v, want it to pass: %t", status, err, works)
		}
	}
}

func TestOnlyAFirstReleaseMayWantALogin(t *testing.T) {
	t.Parallel()
	for was, want := range map[string]bool{"": true, "1": false} {
		r := newRun(server{service: fleet.Service{Gate: fleet.Gate{Path: "/", Status: 200}}}, params{move: move{Was: deployed.Release{Run: was}}}).launcher.visitor
		r.tolerateLogin(http.StatusForbidden)
		if r.service.Gate.Accepts(http.StatusForbidden) != want || strings.Contains(r.loginAdvice, `"status: 403"`) != want {
			t.Errorf("after release %q: got the gate %s and %q", was, r.service.Gate.Expected(), r.loginAdvice)
		}

		r.isWayBack = true
		if r.tolerateLogin(http.StatusForbidden); !r.service.Gate.Accepts(http.StatusForbidden) {
			t.Errorf("after release %q: a login blocks the way back", was)
		}
	}
}
