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

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/webserver"
)

// scriptedHost has the output of each script, by name.
type scriptedHost map[string]string

func (scriptedHost) Spec() fleet.Host { return fleet.Host{Name: "server", SSH: &fleet.SSH{}} }

func (h scriptedHost) Output(_ context.Context, s ssh.Script) ([]byte, error) {
	return []byte("ringside:answers\n" + h[s.Name]), nil
}

func TestAPortBehindTheHostsProxyIsASite(t *testing.T) {
	host := scriptedHost{"web-servers": "nginx nginx\n", "web-files": "\x00 proxy_pass http://127.0.0.1:8090; proxy_pass http://127.0.0.1:8091;"}

	var m machine
	m.addProxiedPorts(t.Context(), host, []webserver.Server{
		{Container: "wiki", Published: []webserver.Published{{Public: 8090, Private: 80}}},
		{Container: "db", Published: []webserver.Published{{Public: 5432, Private: 5432}}},
	})
	if want := []sitecheck.Site{{Port: 8090, Container: "wiki"}}; !slices.Equal(m.sites, want) || m.unknown != nil {
		t.Errorf("got %v and %v, want %v", m.sites, m.unknown, want)
	}
}

func TestOnlyPortsThatGetPlainHTTPFromAnotherHostAreProxied(t *testing.T) {
	proxy := func(host string, members ...webserver.Member) upstreams {
		return upstreams{host: host, front: webserver.Front{Pools: []webserver.Pool{{Members: members}}}}
	}
	n := &neighbourhood{run: &runMemory{}, hostAt: map[string]string{"web1": "web1", "web2": "web2"}}
	place := fleet.Target{Kind: fleet.KindHost, Name: "web1"}
	n.run.upstreams.Store(place.Environment, func() []upstreams {
		return []upstreams{
			proxy("lb", webserver.Member{Host: "web1", Port: 8000, PlainHTTP: true}, webserver.Member{Host: "web2", Port: 8001, PlainHTTP: true}),
			proxy("lb", webserver.Member{Host: "web1", Port: 5432}),
			proxy("web1", webserver.Member{Host: "web1", Port: 9000, PlainHTTP: true}),
		}
	})

	if got, want := n.listProxiedPorts(t.Context(), place), []int{8000}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestADrainedHostsProxiedPortIsRequestedAgain(t *testing.T) {
	for after, want := range map[int32]condition{http.StatusOK: works, http.StatusInternalServerError: missing} {
		var status atomic.Int32
		status.Store(http.StatusOK)
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
		t.Cleanup(app.Close)
		host := &machine{inside: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", app.Listener.Addr().String())
		}}

		before, budget := newSnapshot(), &requestBudget{memory: &Memory{}}
		visit := &firstVisit{machine: host.withBarePorts([]int{8000}), budget: budget}
		visit.askFirst(t.Context(), &before)
		visit.addSteadySites(t.Context(), &before)

		status.Store(after)
		w := newPlaceWatch(&expectation{before: decodeSnapshot(before.encode()), isDrained: true}, budget)
		w.prober.machine = host
		now := newSnapshot()
		Comparer{}.askAgain(t.Context(), w, &now)
		if sites := now.filter(component.isAsked); len(sites) != 1 || sites[0].State != want {
			t.Errorf("with the status %d: got %+v, want one site in the state %q", after, sites, want)
		}
	}
}
