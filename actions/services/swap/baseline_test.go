package swap

import (
	"context"
	"slices"
	"testing"
	"time"

	"ringside/actions/services/gate"
	"ringside/backends/fleet"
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

// watchFor15s returns the reading at which a watch fails, or -1. sideAt gives the new colour at each second.
func watchFor15s(v *verifying, sideAt func(second int64) traffic.Side) int64 {
	v.s.Gate.Errors = 1
	v.p.From = fleet.Blue
	v.p.To = fleet.Green
	v.p.Open = gate.Open{"edge": 0}
	v.p.Asked = map[string]gate.Requests{"edge": {}}
	v.meters = map[string]*meter{"edge": {}}
	for second := range int64(16) {
		view := &traffic.View{Blue: traffic.Side{Requests: 10}, Green: sideAt(second)}
		if v.failures("edge", view, time.Unix(second, 0), second == 15) != nil {
			return second
		}
	}
	return -1
}

func TestAWatchWaitsToSeeHowOpenRequestsEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sideAt  func(int64) traffic.Side
		failsAt int64
	}{
		"the release brings long polls": {func(s int64) traffic.Side { return traffic.Side{Requests: 2 * s, Waiting: 15 * min(s, 1)} }, -1},
		"most pages hang":               {func(s int64) traffic.Side { return traffic.Side{Requests: s, Waiting: 3 * s} }, 15},
		"all pages hang":                {func(s int64) traffic.Side { return traffic.Side{Waiting: 20 * s} }, 3},
	} {
		if got := watchFor15s(&verifying{}, c.sideAt); got != c.failsAt {
			t.Errorf("%s: fails at second %d, want %d", name, got, c.failsAt)
		}
	}
}

func TestASiteMayKeepItsUsualErrors(t *testing.T) {
	t.Parallel()
	inPlace := func(before gate.Requests) *verifying {
		return &verifying{s: fleet.Service{InPlace: true}, beforeClosing: map[string]gate.Baseline{"edge": {Lately: before}}}
	}
	rollback := func(last sitecheck.Counts) *verifying {
		return &verifying{p: Params{Back: true, LastUsers: map[fleet.Colour]sitecheck.Counts{fleet.Green: last}}}
	}
	for name, c := range map[string]struct {
		watch *verifying
		fails bool
	}{
		"in place":                    {inPlace(gate.Requests{Good: 92, Errors: 8}), false},
		"in place, without errors":    {inPlace(gate.Requests{Good: 100}), true},
		"in place, after an outage":   {inPlace(gate.Requests{Good: 10, Errors: 90}), true},
		"a rollback":                  {rollback(sitecheck.Counts{Responses: 158, Errors: 14}), false},
		"a rollback, without a count": {rollback(sitecheck.Counts{}), true},
	} {
		at := watchFor15s(c.watch, func(s int64) traffic.Side { return traffic.Side{Requests: 6 * s, Errors: 11 * s / 15} })
		if got := at >= 0; got != c.fails {
			t.Errorf("%s: fails is %t, want %t", name, got, c.fails)
		}
	}
}

func TestOnlyTheNewReleasesOwnHomePageHangs(t *testing.T) {
	t.Parallel()
	answering := func(paths ...string) gate.Release {
		return gate.Release{Read: func(_ context.Context, path string) []sitecheck.Response {
			if slices.Contains(paths, path) {
				return []sitecheck.Response{{Status: 200}}
			}
			return []sitecheck.Response{{}}
		}}
	}
	for name, c := range map[string]struct {
		newer, live gate.Release
		hangs       bool
	}{
		"it hangs":           {answering("/up"), answering("/"), true},
		"it was cold":        {answering("/up", "/"), answering("/"), false},
		"it hangs in both":   {answering("/up"), answering(), false},
		"no request arrives": {answering(), answering("/"), false},
	} {
		if got := findHangingHome(t.Context(), "/up", c.newer, c.live); (got != "") != c.hangs {
			t.Errorf("%s: got %q, want a fault: %t", name, got, c.hangs)
		}
	}
}
