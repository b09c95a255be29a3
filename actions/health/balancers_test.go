package health

import (
	"testing"
	"time"

	"ringside/backends/answers"
)

func TestACanaryWaitsForItsHealthCheck(t *testing.T) {
	for _, c := range []struct {
		state   answers.MemberState
		watched time.Duration
		want    condition
	}{
		{answers.Up, time.Second, pending},
		{answers.Up, 3 * time.Second, works},
		{answers.Failing, time.Second, missing},
		{answers.Drained, time.Minute, missing},
		{answers.Unlisted, time.Second, unread},
	} {
		server := thing{Member: poolMember{Lag: 2 * time.Second}}
		(&placeWatch{isCanary: true}).judgeServer(&server, c.state, c.watched)
		if server.State != c.want {
			t.Errorf("%q after %s: got %q, want %q", c.state, c.watched, server.State, c.want)
		}
	}
}
