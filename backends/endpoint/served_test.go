package endpoint

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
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
	}{{404, "status-4xx", Note}, {200, "", Note}, {404, "turned-away", Critical}, {403, "turned-away", Critical},
		{400, "turned-away", Critical}, {401, "turned-away", Critical}, {410, "turned-away", Critical}, {429, "rate-limited", Warning}, {301, "unexpected", Critical}, {302, "redirect", Note}} {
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

func TestWhichNewStatusIsIntended(t *testing.T) {
	var status atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			http.Redirect(w, r, "/login", http.StatusFound)
			return
		}
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()

	for name, c := range map[string]struct {
		path      string
		status    int64
		gate      int
		isGuarded bool
		want      string // in the advice; "" for no problem
	}{
		"a new status":           {"/cart", 400, 200, false, "set expect_status: 400"},
		"behind a redirect":      {"/", 404, 200, false, "set expect_status: 302"},
		"the gate's status":      {"/up", 404, 404, false, ""},
		"that of another page":   {"/cart", 404, 404, false, "set expect_status: 404"},
		"a login in the gate":    {"/cart", 401, 401, false, ""},
		"the proxy's list":       {"/cart", 403, 200, true, ""},
		"a list is no 400":       {"/cart", 400, 200, true, "set expect_status: 400"},
		"the application's, 403": {"/cart", 403, 200, false, "set expect_status: 403"},
	} {
		target := Remembering(t.TempDir(), []Target{{Endpoint: fleet.Endpoint{Name: "shop", URL: server.URL + c.path}}})[0]
		target.Behind = &Backing{
			Gate:      fleet.Gate{Path: "/up", Status: c.gate},
			IsGuarded: func(context.Context, *url.URL, int) (bool, error) { return c.isGuarded, nil },
		}

		var r *Report
		for _, now := range []int64{200, c.status} {
			status.Store(now)
			var err error
			if r, err = Probe(t.Context(), target); err != nil {
				t.Fatal(err)
			}
		}
		hasFailed := r.Level() == Critical
		if hasFailed != (c.want != "") || (hasFailed && !strings.Contains(r.Findings[0].Fix, c.want)) {
			t.Errorf("%s: got %+v, want %q", name, r.Findings, c.want)
		}
	}
}

func TestWhatHasWorkedForAColleagueHasWorked(t *testing.T) {
	var status atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			http.Redirect(w, r, "/login", http.StatusFound)
			return
		}
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()

	for _, path := range []string{"/", "/cart"} {
		for before, want := range map[int64]Level{200: Critical, 404: Note} {
			var shared []string
			probeFirst := func(answer int64) *Report {
				target := Remembering(t.TempDir(), []Target{{Endpoint: fleet.Endpoint{Name: "shop", URL: server.URL + path}}})[0]
				target.HasWorkedForOthers = func(_ context.Context, key string) bool { return slices.Contains(shared, key) }
				status.Store(answer)
				r, err := Probe(t.Context(), target)
				if err != nil {
					t.Fatal(err)
				}
				return r
			}

			shared = probeFirst(before).Worked
			if got := probeFirst(404).Level(); got != want {
				t.Errorf("%s after a colleague's %d: got level %v, want %v", path, before, got, want)
			}
		}
	}
}
