package swap_test

import (
	"context"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func TestAQuietSiteKeepsItsFrontPage(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{releases: map[string]lab.Release{"team/web:2": {Errors: 100}, "team/web:3": {Errors: 100}}})

	rec := r.act(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	if rec.Status != actions.Failed || !strings.Contains(steps(rec), "returns 500, but returned a page before") || r.look(t).Live != fleet.Blue {
		t.Fatalf("want users back on blue, for its front page:\n%s", steps(rec))
	}

	r.env.Fleet.NoProbes = true
	r.done(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})
}

func TestAPlanSaysThatTheFrontPageGaveNoAnswer(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	now := services.Now(t.Context(), r.env, r.world, r.s)
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()

	var tell services.Findings
	gate.VisitFrontPage(expired, &tell, r.env, r.world, now)
	if !actions.HasFinding(tell, "gate/front-page") || tell[0].Level != actions.Note || tell[0].Unchecked {
		t.Errorf("got %+v, want a note that never becomes a warning", tell)
	}
}
