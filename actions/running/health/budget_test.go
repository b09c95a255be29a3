package health

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

func TestThreeRunsStayUnderABan(t *testing.T) {
	var denied, served atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := map[string]int{"localhost": http.StatusForbidden, "admin.test": http.StatusUnauthorized, "wiki.test": http.StatusUnauthorized}[r.Host]
		if status == 0 {
			served.Add(1)
			return
		}
		denied.Add(1)
		w.WriteHeader(status)
	}))
	defer server.Close()

	m := &machine{sites: []sitecheck.Site{{Port: 80}, {Name: "admin.test", Port: 80}, {Name: "wiki.test", Port: 80}, {Name: "shop.test", Port: 80}}}
	m.inside = func(context.Context, netip.AddrPort) (net.Conn, error) {
		return net.Dial("tcp", server.Listener.Addr().String())
	}
	dir := t.TempDir()
	for range 3 {
		c := Comparer{Memory: &Memory{Dir: dir}}
		w := c.newWatch(&actions.Plan{Compare: &actions.Comparing{Settle: 10 * time.Second}}, fleet.Target{Name: "web1"}, newSnapshot())
		w.want.declared.Stirs = true
		w.prober.machine = m
		visit := &firstVisit{machine: m, budget: w.prober.budget}
		visit.askFirst(t.Context(), &w.want.before)
		visit.addSteadySites(t.Context(), &w.want.before)
		for second := time.Duration(0); !w.latest.decided; second += time.Second {
			now := snapshot{At: w.history.began.Add(second), Components: map[string]component{}}
			c.askAgain(t.Context(), w, &now)
			w.judge(now)
		}

		if got := w.result(); got.Lost != nil || !slices.Equal(got.Asked, []string{"http://shop.test"}) || len(got.Uncompared) != 2 {
			t.Errorf("lost %v, asked %q, not checked %q; want the shop asked, and two sites not checked", got.Lost, got.Asked, got.Uncompared)
		}
	}
	if denied.Load() >= mostDenials || served.Load() != 12 {
		t.Errorf("%d requests were denied and %d served, want under %d and 12", denied.Load(), served.Load(), mostDenials)
	}
}
