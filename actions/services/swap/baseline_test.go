package swap

import (
	"testing"

	"ringside/actions/services/gate"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

func TestADeploysOwnRequestsAreNoPartOfTheBaseline(t *testing.T) {
	p := Params{Before: map[string]counted{"edge": {}}, Asked: map[string]gate.Requests{"edge": {}}}
	p.RestartBaseline("edge", traffic.Side{Requests: 100})
	p.LeaveOutOfBaseline("edge", sitecheck.Counts{Responses: 60, Errors: 3}, 1)

	now := traffic.Side{Requests: 180, Errors: 5, Refused: 1}
	if got, _ := countedBy(now).since(p.Before["edge"]); got != (counted{Requests: 20, Errors: 2}) {
		t.Errorf("got %v, want 2 errors in 20 responses", got)
	}
	if got, _ := gate.RequestsOf(now).Since(p.Asked["edge"]); got != (gate.Requests{Good: 18, Errors: 2}) {
		t.Errorf("got %+v, want 18 good requests and 2 errors", got)
	}
}
