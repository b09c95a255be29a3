package health

import (
	"testing"

	"ringside/backends/webserver"
)

func TestOnlyGoodAnswersToVisitorsExcuseARefusal(t *testing.T) {
	earlier := webserver.BalancedServer{State: webserver.Up, GoodAnswers: 800, ClientErrors: 200}
	for name, c := range map[string]struct {
		good, refused, failed int64
		state                 webserver.MemberState
		want                  bool
	}{
		"visitors are served":           {good: 10, state: webserver.Up, want: true},
		"with the usual share of 404s":  {good: 8, refused: 2, state: webserver.Up, want: true},
		"only its health check passes":  {state: webserver.Up},
		"half of them are refused":      {good: 10, refused: 10, state: webserver.Up},
		"new connections fail":          {good: 5, failed: 5, state: webserver.Up},
		"its health check fails":        {good: 10, state: webserver.Failing},
		"a reload has reset the counts": {good: 10, refused: -200, state: webserver.Up},
	} {
		now := earlier
		now.State = c.state
		now.GoodAnswers += c.good
		now.ClientErrors += c.refused
		now.Counts.Errors += c.failed
		if got := hasAnsweredWell(earlier, now); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
