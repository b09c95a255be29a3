package health

import (
	"testing"
	"time"

	"ringside/backends/webserver"
)

func TestACanaryWaitsForItsHealthCheck(t *testing.T) {
	for _, c := range []struct {
		state   webserver.MemberState
		watched time.Duration
		want    condition
	}{
		{webserver.Up, time.Second, pending},
		{webserver.Up, 3 * time.Second, works},
		{webserver.Failing, time.Second, missing},
		{webserver.Drained, time.Minute, missing},
		{webserver.Unlisted, time.Second, unread},
	} {
		server := component{Member: poolMember{Lag: 2 * time.Second}}
		(&expectation{isCanary: true}).judgeServer(&server, c.state, c.watched)
		if server.State != c.want {
			t.Errorf("%q after %s: got %q, want %q", c.state, c.watched, server.State, c.want)
		}
	}
}

func TestAFrontIsAskedOnceItsServerHasSettled(t *testing.T) {
	server := component{Kind: kindServer, Name: "shop/web1 on lb"}
	w := newPlaceWatch(&expectation{before: newSnapshot()}, nil)
	w.want.Settle = 10 * time.Second
	w.want.declared.Stirs = true
	w.want.before.add(server)

	// This proxy has no SSH address, so asking it leaves the server unread.
	for watched, want := range map[time.Duration]condition{time.Second: pending, w.want.Settle: unread} {
		now := newSnapshot()
		now.At = w.history.began.Add(watched)
		Comparer{}.readServers(t.Context(), w, &now)
		if got := now.Components[server.key()].State; got != want {
			t.Errorf("after %s: got %q, want %q", watched, got, want)
		}
	}
}

func TestACanarysServerErrorsCountWhereItsPoolHasFewer(t *testing.T) {
	for name, c := range map[string]struct {
		before, canary, peer int64 // 5xx answers in a hundred requests
		isLogged             bool
		want                 string
	}{
		"a broken page":           {canary: 50, want: "failed at 40"},
		"the same amid noise":     {before: 20, canary: 70, peer: 20, want: "failed at 40"},
		"steady noise":            {before: 20, canary: 20, peer: 20, want: "works at 10"},
		"noise that began today":  {canary: 20, peer: 20, want: "works at 10"},
		"always the noisiest":     {before: 20, canary: 20, want: "works at 10"},
		"its own log counts them": {canary: 50, isLogged: true, want: "works at 10"},
	} {
		member := poolMember{Front: "lb", Name: "shop/web1", Peers: []string{"shop/web2"}, IsLogged: c.isLogged}
		statesAt := func(second int) webserver.PoolStates {
			serve := func(percent int64) webserver.BalancedServer {
				requests := int64(10 * second)
				return webserver.BalancedServer{Counts: webserver.Counts{Requests: 5000 + requests}, ServerErrors: 50*c.before + requests*percent/100}
			}
			return webserver.PoolStates{Servers: map[string]webserver.BalancedServer{"shop/web1": serve(c.canary), "shop/web2": serve(c.peer)}}
		}
		own, peers := member.sumCounts(statesAt(0), member.Name).Mark(), member.sumCounts(statesAt(0), member.Peers...).Mark()

		q := &inquiry{current: component{Kind: kindTraffic, Member: member, Evidence: trafficEvidence{Before: own, From: own, Peers: peers}}}
		got := inquire(q, func(second int) {
			newPlaceWatch(&expectation{isCanary: true}, nil).logs.judgeTraffic(q, q.takeCounts(statesAt(second), q.current.queryTraffic()))
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
