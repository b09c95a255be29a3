package swap_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
)

// A rollback returns users to their previous release, never to one that they have not been
// on or were just rolled back from.
//
// Promise (way back): A rollback never sends users to a newer release than the one they have.
func TestRollbackGoesBack(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	blocked := func(when, want string) {
		t.Helper()
		p := r.build(t, "service.rollback", nil)
		if !p.Blocked() || !strings.Contains(said(p.Findings), want) {
			t.Errorf("%s: want a block with %q in\n%s", when, want, said(p.Findings))
		}
	}
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	blocked("deployed and not swapped", "not a rollback: green 2 was deployed after live blue 1. To move users to 2, run: ringside swap web")

	r.done(t, "service.swap", nil)
	r.done(t, "service.rollback", nil)
	blocked("rolled back twice", "not a rollback: green 2 was rolled back, and users are already back on blue 1")

	// The release that users were swapped from is a valid rollback target, even if newer.
	r.done(t, "service.swap", nil)
	r.done(t, "service.swap", nil)
	r.done(t, "service.rollback", nil)
	r.expect(t, strings.Replace(blueStopped, "2 holds", "0 holds", 1))

	// If a deploy replaced the previous release, the finding explains how to restore it.
	rec := r.done(t, "service.deploy", actions.Args{"image": "3"})
	blocked("the release before was replaced", "To get 1 back into blue, run: ringside runs rollback "+rec.ID+"; then roll back again. To move users to 3")
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	r.ended(t, id, err)
	r.done(t, "service.rollback", nil)
	r.expect(t, greenStopped)
}

func TestAColleaguesFastClockDoesNotReorderReleases(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	own := r.env
	fast := *own
	fast.Now = func() time.Time { return time.Now().Add(10 * time.Minute) }

	r.env = &fast
	first := r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	r.env = own
	second := r.done(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})

	if p := r.build(t, "service.rollback", nil); p.Blocked() || second.ID <= first.ID {
		t.Errorf("got run %s after %s, and\n%s\nwant a later ID and a rollback", second.ID, first.ID, said(p.Findings))
	}
}

// If the live containers are removed, those that they replaced do not make the previous
// release look newer.
func TestRollbackAfterLiveIsRemoved(t *testing.T) {
	for name, swap := range map[string]string{"deploy --swap": "true", "deploy, then swap": "false"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newLab(t, shape{})
			r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
			if r.done(t, "service.deploy", actions.Args{"image": "3", "swap": swap}); swap == "false" {
				r.done(t, "service.swap", nil)
			}
			for _, p := range r.look(t).Blue.Engines {
				l.Engine(p.Engine).Remove(p.Container.Name)
			}
			if p := r.build(t, "service.rollback", nil); p.Blocked() {
				t.Fatal(said(p.Findings))
			}
			if r.done(t, "service.rollback", nil); on(l) != "green" {
				t.Errorf("users are on %s", on(l))
			}
		})
	}
}

func TestASwapWarnsIfAColleagueHasReplacedItsRelease(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	own := r.env
	colleague := *own
	colleague.Actor.User = "mika"

	r.done(t, "service.deploy", actions.Args{"image": "2"})
	r.env = &colleague
	r.done(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})

	for env, want := range map[*actions.Env]actions.Level{own: actions.Warn, &colleague: actions.Note} {
		r.env = env
		p := r.build(t, "service.swap", nil)
		if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "swap/older" && f.Level == want }) {
			t.Errorf("for %s: got\n%s\nwant swap/older as %v", env.Actor.User, said(p.Findings), want)
		}
	}
}
