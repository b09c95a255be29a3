package swap_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func TestAQuietSiteKeepsItsFrontPage(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{releases: map[string]lab.Release{"team/web:2": {Errors: 100}, "team/web:3": {Errors: 100}}})

	rec := r.act(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	if rec.Status != actions.Failed || !strings.Contains(steps(rec), "green returns 500 for GET /, and blue does not") || hasSwitched(rec) {
		t.Fatalf("want users to stay on blue:\n%s", steps(rec))
	}

	id, err := r.Start(t.Context(), r.build(t, "service.swap", nil), actions.Approval{Confirmed: true, Override: "test"})
	rec = r.ended(t, id, err)
	if !hasSwitched(rec) || !strings.Contains(steps(rec), "returns 500, but returned a page before") || r.look(t).Live != fleet.Blue {
		t.Fatalf("want users back on blue, for its front page:\n%s", steps(rec))
	}

	r.env.Fleet.NoProbes = true
	r.done(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})

	r.env.Fleet.NoProbes = false
	rec = r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	if got, want := verdict.Lines(&rec), "The home page of web fails: GET / returns 500."; !slices.Contains(got, want) {
		t.Errorf("got the verdict %q, want %q in it", got, want)
	}
}

func hasSwitched(rec actions.RunRecord) bool {
	return slices.ContainsFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Key == services.StepSwitch && !s.Started.IsZero() })
}

func TestTheFrontPageIsTestedAfterTheHooks(t *testing.T) {
	t.Parallel()
	_, r := newLabOf(t, shape{releases: map[string]lab.Release{"team/web:2": {Errors: 100}}}, func(f *fleet.Fleet) {
		f.Services[0].Hooks = map[fleet.Hook][]string{fleet.BeforeSwap: {"true"}}
	})

	rec := r.act(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	failed := slices.IndexFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Status == actions.Failed })
	if failed < 1 || rec.Steps[failed-1].Key != "hook-before_swap" || hasSwitched(rec) {
		t.Errorf("want a failure between the hook and the switch:\n%s", steps(rec))
	}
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

func TestALoginFailsOnlyTheReleaseThatBringsIt(t *testing.T) {
	t.Parallel()
	for liveHasIt, want := range map[bool]actions.Status{true: actions.Succeeded, false: actions.Failed} {
		_, r := newLab(t, shape{
			releases: map[string]lab.Release{"team/web:1": {Login: liveHasIt}, "team/web:2": {Login: true}},
			gate:     fleet.Gate{Path: "/", Within: hopeless},
			verify:   2 * time.Second, // enough for three requests
		})
		if rec := r.act(t, "service.deploy", actions.Args{"image": "2", "swap": "true"}); rec.Status != want {
			t.Errorf("with a login on the live release: %v, got %s, want %s\n%s", liveHasIt, rec.Status, want, steps(rec))
		}
	}
}
