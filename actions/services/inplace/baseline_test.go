package inplace

import (
	"testing"

	"ringside/actions/services/gate"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

func TestTheBaselineLeavesOutOwnRequests(t *testing.T) {
	t.Parallel()
	planned := readCounters(traffic.Side{Requests: 500, Errors: 90, Waiting: 7}, sitecheck.Counts{Responses: 2})
	closing := readCounters(traffic.Side{Requests: 580, Errors: 95, Waiting: 9}, sitecheck.Counts{Responses: 32, Errors: 1})
	if got, want := closing.since(planned), (gate.Requests{Good: 46, Errors: 4, Undecided: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOnlyASiteWithSomeErrorsWaitsForItsBaseline(t *testing.T) {
	t.Parallel()
	for seen, want := range map[gate.Requests]bool{
		{}:                    false,
		{Good: 12}:            false,
		{Good: 11, Errors: 1}: true,
		{Good: 92, Errors: 8}: false,
		{Good: 2, Errors: 9}:  false,
	} {
		if got := needsMoreRequests(seen, 1); got != want {
			t.Errorf("%+v: waits is %t, want %t", seen, got, want)
		}
	}
}
