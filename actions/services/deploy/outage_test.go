package deploy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// playSeconds feeds a meter one character a second: "." is good, "p" is a failed page, and "e" is a second in
// which all ten requests of users fail.
func playSeconds(m *outageMeter, seconds string) {
	now := time.Unix(1000, 0)
	for _, second := range seconds {
		now = now.Add(time.Second)
		users := sitecheck.Counts{Responses: 10}
		if second == 'p' {
			m.page.add(now, now, "GET / returned 500")
		} else {
			m.page = failureStreak{}
		}
		if second != '.' {
			users.Errors = 10
		}
		m.update(now, users, "migrate")
	}
}

func TestWhatCountsAsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		seconds string
		usual   float64
		lasted  time.Duration
		errors  int64
		isOver  bool
	}{
		"healthy":              {seconds: "....."},
		"single failures":      {seconds: "..p..p.p.."},
		"a page":               {seconds: "..ppppp.", lasted: 4 * time.Second, errors: 50, isOver: true},
		"until the end":        {seconds: "..ppppp", lasted: 4 * time.Second, errors: 50},
		"twice":                {seconds: "ppp.....pppp.", lasted: 5 * time.Second, errors: 70, isOver: true},
		"only other pages":     {seconds: "..eeee..", lasted: 3 * time.Second, errors: 40, isOver: true},
		"errors as before":     {seconds: "eeeeeeee", usual: 60},
		"stray errors earlier": {seconds: "e...ppp.", lasted: 2 * time.Second, errors: 30, isOver: true},
	} {
		m := outageMeter{users: errorStreak{usual: c.usual}}
		playSeconds(&m, c.seconds)
		if o := m.outage; o.Lasted != c.lasted || o.Errors != c.errors || o.IsOver != c.isOver {
			t.Errorf("%s: got %v, %d errors, over %v; want %v, %d, %v", name, o.Lasted, o.Errors, o.IsOver, c.lasted, c.errors, c.isOver)
		}
	}
}

func proxyAt(t *testing.T, url string) *traffic.Proxy {
	t.Helper()
	s := fleet.Service{Name: "shop", Traffic: []fleet.Traffic{{Name: "edge", URL: url, HAProxy: &fleet.HAProxy{}}}}
	set := traffic.NewSet([]fleet.Service{s})
	return set.Proxies(s.Name)[0]
}

func TestOnlyTheSiteItselfFailsAPage(t *testing.T) {
	t.Parallel()
	serve := func(start func(http.Handler) *httptest.Server, answer http.HandlerFunc) string {
		server := start(answer)
		t.Cleanup(server.Close)
		return server.URL
	}
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	stopped := httptest.NewServer(nil)
	stopped.Close()

	for name, c := range map[string]struct {
		url         string
		frontPage   int
		isProxyRead bool
		want        string
	}{
		"a page":                  {serve(httptest.NewServer, status(200)), 200, true, ""},
		"a server error":          {serve(httptest.NewServer, status(500)), 200, true, "GET / returned 500"},
		"down before":             {serve(httptest.NewServer, status(500)), 500, true, ""},
		"a rate limit":            {serve(httptest.NewServer, status(429)), 200, true, ""},
		"no response":             {serve(httptest.NewServer, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }), 200, true, "GET / got no response"},
		"an unknown certificate":  {serve(httptest.NewTLSServer, status(200)), 200, false, ""},
		"only we are turned away": {stopped.URL, 200, true, ""},
		"the proxy is down":       {stopped.URL, 200, false, "GET / was refused a connection"},
	} {
		var failures failureStreak
		pages := newPageRotation(proxyAt(t, c.url), "/", c.frontPage)
		pages.visit(t.Context(), &failures, c.isProxyRead)
		if failures.why != c.want {
			t.Errorf("%s: got %q, want %q", name, failures.why, c.want)
		}
	}
}

func TestTheWatchCountsItsRequestsAndLeavesALoginAlone(t *testing.T) {
	t.Parallel()
	var logins atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/up") {
			logins.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()

	pages := newPageRotation(proxyAt(t, server.URL), "/up", http.StatusOK)
	for range 5 {
		pages.visit(t.Context(), new(failureStreak), true)
	}
	if logins.Load() != 1 || pages.own.Responses != 5 || pages.refused != 1 {
		t.Errorf("got %d requests for the login, %+v and %d refused; want 1, 5 responses and 1", logins.Load(), pages.own, pages.refused)
	}
}

func TestRequestsThatUsersGiveUpAreAnOutage(t *testing.T) {
	var m outageMeter
	for second := range int64(4) {
		m.abandoned = 10
		m.update(time.Unix(1000+second, 0), sitecheck.Counts{Responses: 1}, "migrate")
	}
	if !m.isFailing() || m.outage.Errors != 0 {
		t.Errorf("got %+v, want an outage without server errors", m.outage)
	}
}
