package swap_test

import (
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// planStop returns the plan that stops a container, by a new reading of the service.
func (r *rig) planStop(t *testing.T, c *docker.Container) *actions.Plan {
	t.Helper()
	store := watch.NewStore()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		e.Read(t.Context(), store.Put)
	}
	for _, proxy := range r.world.Proxies(r.s.Name) {
		store.Put(proxy.Read(t.Context()))
	}

	env := *r.env
	env.State = store.State
	p, err := r.reg.Build(t.Context(), &env, "container.stop", []fleet.Target{c.Target()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// beginRun records a plan as running, and takes its locks.
func (r *rig) beginRun(t *testing.T, p *actions.Plan) {
	t.Helper()
	now := time.Now()
	run := actions.RunRecord{ID: actions.NewID(now), Kind: p.Kind, Title: p.Title, Actor: r.env.Actor, Status: actions.Running,
		Created: now, Targets: p.Targets, Steps: p.PendingSteps(), Consent: p.Consent(now)}
	if err := r.led.Begin(t.Context(), run); err != nil {
		t.Fatal(err)
	}
}

// Promise (consent): A plan counts what other runs are taking down, so two stops do not end a service unnoticed.
func TestTwoStopsCountEachOther(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	r.fleet.Services[0].Environment = "production"
	live := r.look(t).Blue.Engines

	for _, place := range live[1:] {
		p := r.planStop(t, place.Container)
		if p.Blocked() {
			t.Fatalf("a spare copy may not stop:\n%s", said(p.Findings))
		}
		r.beginRun(t, p)
	}

	if p := r.planStop(t, live[0].Container); !p.Blocked() || p.Findings[0].ID() != "together/harm" {
		t.Errorf("want the last copy blocked by the other run, got:\n%s", said(p.Findings))
	}
}

func TestTheIdleColourIsGuarded(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	idle := r.look(t).Green.Engines[0].Container

	retire := r.build(t, "service.retire", nil)
	if err := r.led.Hold(t.Context(), actions.Hold{Target: idle.Target(), By: "ren", Why: "debugging"}); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Start(t.Context(), retire, confirmed); !errors.Is(err, actions.ErrBlocked) {
		t.Fatalf("a retire that did not show the hold: %v, want it blocked", err)
	}

	r.beginRun(t, r.build(t, "service.swap", nil))
	if p := r.planStop(t, idle); !actions.HasFinding(p.Findings, "together/users") {
		t.Errorf("want a warning that a swap sends users there, got:\n%s", said(p.Findings))
	}
}
