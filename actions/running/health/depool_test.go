package health

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"

	"ringside/backends/sitecheck"
)

func TestADepoolIsWatchedBesideABrokenPeer(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound, http.StatusBadGateway} {
		for peersTurn := range int64(2) {
			var requests, failures atomic.Int64
			var isDepooled atomic.Bool
			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1)%2 == peersTurn || isDepooled.Load() {
					failures.Add(1)
					w.WriteHeader(status)
				}
			}))
			t.Cleanup(front.Close)

			m := &machine{sites: []sitecheck.Site{{Port: 80}}}
			m.inside = func(context.Context, netip.AddrPort) (net.Conn, error) {
				return net.Dial("tcp", front.Listener.Addr().String())
			}
			v, noted := &requestBudget{memory: &Memory{}}, newSnapshot()
			visit := &firstVisit{machine: m, budget: v, turns: 2}
			visit.askFirst(t.Context(), &noted)
			visit.addSteadySites(t.Context(), &noted)
			watched, _ := askSharedSites(t.Context(), m.listSharedSites("lb", v, noted))

			isDepooled.Store(true)
			for range 3 {
				if _, failing := askSharedSites(t.Context(), watched); len(failing) != 1 {
					t.Errorf("%d at turn %d: %d sites fail after the depool, want 1", status, peersTurn, len(failing))
				}
			}
			if status == http.StatusForbidden && failures.Load() > mostDenials {
				t.Errorf("%d requests were denied, want at most %d", failures.Load(), mostDenials)
			}
		}
	}
}
