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

func TestAFailedUpdateMovesTheTagBack(t *testing.T) {
	t.Parallel()
	for name, chosen := range map[string]func([]fleet.Target) []fleet.Target{
		"alone":   func(stack []fleet.Target) []fleet.Target { return stack[1:2] },
		"in part": func(stack []fleet.Target) []fleet.Target { return stack },
	} {
		_, r := newLab(t)
		stack, updated := r.addStack(t)
		r.env.Comparer = picky{isBroken: func() bool { return strings.Contains(updated(), "app") }}

		run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, chosen(stack)...), actions.Failed)
		e, _ := r.set.Engine("tokyo-1")
		if tagged, _, err := e.Image(t.Context(), "team/app:1"); tagged != r.named(t, stack[1]).ImageID {
			t.Errorf("%s: got the tag on %s (%v), want it on the old image", name, tagged, err)
		}
		r.look(t)
		if got := containers.RejectedImages([]actions.RunRecord{run}, r.state); len(got) != 1 || strings.Contains(got[0].Why, "`docker tag ") {
			t.Errorf("%s: got %v, want one problem, without a word on the tag", name, got)
		}
	}
}

func TestAFailedUpdateLeavesTheTagToAnotherProject(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	wiki, blog := r.addProject("wiki"), r.addProject("blog")
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, wiki), actions.Succeeded)

	old := r.named(t, blog).ImageID
	r.env.Comparer = picky{isBroken: func() bool { return r.named(t, blog).ImageID != old }}
	run := r.carryOut(t, r.build(t, containers.RecreateID, sweeping, blog), actions.Failed)

	e, _ := r.set.Engine("tokyo-1")
	if tagged, _, err := e.Image(t.Context(), image); tagged != r.named(t, wiki).ImageID {
		t.Errorf("got the tag on %s (%v), want it on wiki's image", tagged, err)
	}
	r.look(t)
	if got := containers.RejectedImages([]actions.RunRecord{run}, r.state); len(got) != 1 || !strings.Contains(got[0].Why, "`docker tag ") {
		t.Errorf("got %v, want one problem with the command that moves the tag", got)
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
