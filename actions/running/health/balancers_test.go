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
