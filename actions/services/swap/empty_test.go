package swap_test

import (
	"context"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/services/gate"
	"ringside/backends/lab/labtest"
)

// If the live colour has no containers, the plan reports it as empty, and requests through
// the proxy report the missing container.
func TestLiveColourIsEmpty(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		if err := e.Remove(t.Context(), "web-blue-1", true, false); err != nil {
			t.Fatal(err)
		}
	}
	if got := said(r.build(t, "service.deploy", actions.Args{"image": "2"}).Findings); !strings.Contains(got, "users are on blue, which is empty; green becomes 2 ") {
		t.Error(got)
	}
	if _, blind := gate.FindWays(t.Context(), r.world, r.look(t)); blind["haproxy"] != "GET /healthz returns 503; the blue container may be missing" {
		t.Errorf("%q", blind)
	}
}

// An engine that hangs during a stop is reported long before the stop times out.
func TestStopOnAHungEngine(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{})
	e, _ := r.world.Engine("tokyo-1")
	r.look(t) // opens the connection
	l.Engine("tokyo-1").Hang(true)
	defer l.Engine("tokyo-1").Hang(false)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := e.Stop(ctx, "web-blue-1", nil); err == nil || ctx.Err() != nil {
		t.Errorf("%v, %v", err, ctx.Err())
	}
}
