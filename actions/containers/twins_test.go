package containers_test

import (
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// Promise (data): Of the two containers that a recreate leaves on the same volumes, neither is started while the other runs.
func TestOnlyOneTwinStarts(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	do := func(p *actions.Plan) actions.Status {
		id, err := r.Start(t.Context(), p, confirmed)
		return r.ended(t, id, err).Status
	}
	do(r.build(t, "container.stop", nil, fresh))
	do(r.build(t, "container.rename", actions.Args{"name": "backup"}, old))
	if p := r.build(t, "container.start", nil, old, fresh); len(p.Targets) != 1 || p.Targets[0].ID != fresh.ID {
		t.Errorf("both are stopped, and the plan starts %v", p.Targets)
	}

	early := r.build(t, "container.start", nil, fresh)
	do(r.build(t, "container.start", nil, old))
	if status := do(early); status != actions.Failed || r.get(t, fresh).State != docker.Exited {
		t.Errorf("an earlier plan: %s, and the new container is %s", status, r.get(t, fresh).State)
	}
	if _, err := r.reg.Build(t.Context(), r.env, "container.restart", []fleet.Target{fresh}, nil); err == nil || !strings.Contains(err.Error(), "cannot run beside backup") {
		t.Errorf("a new plan: %v", err)
	}

	// An image that was committed from a recreated container passes its labels on.
	clone := old
	clone.Name, clone.ID = "clone", l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "clone", Image: image, State: "exited", Labels: r.get(t, fresh).Labels,
		Mounts: []lab.MountSpec{{Name: "its-own", Target: "/data"}}})
	if status := do(r.build(t, "container.start", nil, clone)); status != actions.Succeeded {
		t.Errorf("a container with volumes of its own: %s", status)
	}
}

// Docker Compose starts both twins. A recreate that stopped one could then start neither.
func TestRecreateStopsNothingWhileATwinRuns(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	e, _ := r.set.Engine(old.Scope)
	if err := e.Start(t.Context(), old.ID); err != nil {
		t.Fatal(err)
	}
	started := r.get(t, fresh).Started
	l.Push(image)
	id, err := r.Start(t.Context(), r.build(t, "container.recreate", actions.Args{"verify": "0"}, fresh), confirmed)
	run := r.ended(t, id, err)
	if c := r.get(t, fresh); run.Status != actions.Failed || c.State != docker.Running || !c.Started.Equal(started) {
		t.Errorf("the run is %s, and the container is %s since %v, not %v", run.Status, c.State, c.Started, started)
	}
	want := r.get(t, old).Name + " is running; stop it, and recreate again"
	if !slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return strings.Contains(s.Error, want) }) {
		t.Errorf("no step says %q: %+v", want, run.Steps)
	}
}
