package containers_test

import (
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func (r *rig) addProject(project string) fleet.Target {
	target := r.add(lab.ContainerSpec{Name: project + "-web-1", Project: project, Service: "web", Labels: map[string]string{docker.LabelComposeImage: "sha256:0"}})
	target.ID = ""
	return target
}

func TestARollbackLeavesTheTagToAnotherProject(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	wiki, blog := r.addProject("wiki"), r.addProject("blog")
	old := r.named(t, wiki).ImageID
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, wiki, blog), actions.Succeeded)
	e, _ := r.set.Engine("tokyo-1")

	for _, back := range []fleet.Target{wiki, blog} {
		r.carryOut(t, r.build(t, "container.rollback", nil, back), actions.Succeeded)
		tagged, _, err := e.Image(t.Context(), image)
		if want := r.named(t, blog).ImageID; tagged != want || r.named(t, back).ImageID != old {
			t.Errorf("after the rollback of %s: got the tag on %s (%v), want it on blog's %s, and the container on %s", back.Name, tagged, err, want, old)
		}
	}
}

func TestAFailedUpdateSaysWhereTheTagIs(t *testing.T) {
	t.Parallel()
	for name, chosen := range map[string]func([]fleet.Target) []fleet.Target{
		"alone":   func(stack []fleet.Target) []fleet.Target { return stack[1:2] },
		"in part": func(stack []fleet.Target) []fleet.Target { return stack },
	} {
		_, r := newLab(t)
		stack, updated := r.addStack(t)
		r.env.Comparer = picky{isBroken: func() bool { return strings.Contains(updated(), "app") }}

		run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, chosen(stack)...), actions.Failed)
		if !strings.Contains(run.Error, "`docker compose up` would install it") {
			t.Errorf("%s: got %q, want a word on the tag", name, run.Error)
		}
		r.look(t)
		if got := containers.RejectedImages([]actions.RunRecord{run}, r.state); len(got) != 1 || !strings.Contains(got[0].Why, "`docker tag ") {
			t.Errorf("%s: got %v, want one problem with the command that moves the tag", name, got)
		}
	}
}

func TestARollbackAfterComposeNamesTheWayBack(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	wiki := r.addProject("wiki")
	old := strings.TrimPrefix(r.named(t, wiki).ImageID, "sha256:")
	l.Push(image)
	run := r.carryOut(t, r.build(t, containers.RecreateID, sweeping, wiki), actions.Succeeded)

	e, _ := r.set.Engine("tokyo-1")
	if err := e.Remove(t.Context(), r.named(t, wiki).ID, true, false); err != nil {
		t.Fatal(err)
	}
	r.addProject("wiki")

	_, err := r.reg.Build(t.Context(), r.env, "container.rollback", []fleet.Target{wiki}, nil)
	if !errors.Is(err, actions.ErrNoWay) || !strings.Contains(err.Error(), run.ID) || !strings.Contains(err.Error(), "docker tag "+old[:12]) {
		t.Errorf("got %v, want the run and the command that moves the tag back", err)
	}
}
