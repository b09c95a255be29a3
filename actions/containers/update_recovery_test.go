package containers_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/running/schedule"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// picky is a Comparer that finds a loss while isBroken says so.
type picky struct {
	losing
	isBroken func() bool
}

func (c picky) Compare(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place, consent actions.Consent) []actions.Comparison {
	if c.isBroken() {
		return c.losing.Compare(ctx, env, p, places, consent)
	}
	return c.Glance(ctx, env, p, places)
}

// addStack returns a database, its application and a bystander, each with a newer image. updated names
// those that run on that.
func (r *rig) addStack(t *testing.T) (stack []fleet.Target, updated func() string) {
	stack = []fleet.Target{
		r.addService("tokyo-1", "", lab.ContainerSpec{Name: "db", Image: "team/db:1"}),
		r.addService("tokyo-1", "db:service_started:true", lab.ContainerSpec{Name: "app", Image: "team/app:1"}),
		r.add(lab.ContainerSpec{Name: "wiki", Image: "team/wiki:1"}),
	}
	old := map[string]string{}
	for i, c := range stack {
		old[c.Name] = r.get(t, c).ImageID
		r.lab.Push("team/" + c.Name + ":1")
		stack[i].ID = ""
	}

	r.env.Comparer = content{}
	return stack, func() string {
		var names []string
		for _, target := range stack {
			if c := r.named(t, target); c.State != docker.Running {
				names = append(names, c.Name+"-down")
			} else if c.ImageID != old[c.Name] {
				names = append(names, c.Name)
			}
		}
		return strings.Join(names, " ")
	}
}

// Promise (way back): A group that breaks something goes back only as far as needed, and the other groups are updated.
func TestAGroupGoesBackAsFarAsNeeded(t *testing.T) {
	t.Parallel()
	for culprit, want := range []string{"wiki", "db wiki"} {
		_, r := newLab(t)
		stack, updated := r.addStack(t)
		r.env.Comparer = picky{isBroken: func() bool { return strings.Contains(updated(), stack[culprit].Name) }}

		run := r.carryOut(t, r.build(t, containers.RecreateID, sweeping, stack...), actions.Failed)
		e, _ := r.set.Engine("tokyo-1")
		if seen, _ := e.Brief(t.Context(), "com.docker.compose.project=shop"); updated() != want || len(seen) != 2 {
			t.Errorf("got %q updated and %d containers for Compose, want %q and 2: %s", updated(), len(seen), want, run.Error)
		}
		r.wantSkipped(t, stack[culprit], "failed in run "+run.ID)

		if run = r.rollBack(t, run); updated() != "" {
			t.Errorf("after a rollback of the run: got %q updated, want none: %s", updated(), run.Error)
		}
	}
}

func TestThePartsOfAProjectStartBeforeAnyIsWatched(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	stack, updated := r.addStack(t)
	p := r.build(t, containers.RecreateID, sweeping, stack[:2]...)

	var atFirstWatch string
	first := &p.Steps[slices.IndexFunc(p.Steps, func(s actions.Step) bool { return s.Key == "start" })]
	watch := first.Do
	first.Do = func(ctx context.Context, pr actions.Progress) error {
		atFirstWatch = updated()
		return watch(ctx, pr)
	}

	run := r.carryOut(t, p, actions.Succeeded)
	if atFirstWatch != "db app" {
		t.Errorf("got %q running when the first watch began, want db and app", atFirstWatch)
	}
	for _, s := range run.Steps {
		if s.Key == "start" && s.Status != actions.Succeeded {
			t.Errorf("%s: got %s, want the container watched", s.Name, s.Status)
		}
	}
}

func TestOneApplicationIsRolledBackAlone(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	stack, updated := r.addStack(t)
	night := r.carryOut(t, r.build(t, containers.RecreateID, sweeping, stack...), actions.Succeeded)

	r.carryOut(t, r.build(t, "container.rollback", nil, stack[1]), actions.Succeeded)
	if got := updated(); got != "db wiki" || r.named(t, stack[1]).Project != "shop" {
		t.Errorf("got %q updated, want db and wiki, and app in its project", got)
	}
	r.wantSkipped(t, stack[1], "was rolled back")
	if _, err := r.reg.Build(t.Context(), r.env, "container.rollback", stack[1:2], nil); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("a second time: got %v, want nothing to roll back", err)
	}

	r.carryOut(t, r.build(t, "container.rollback", nil, stack[0]), actions.Succeeded)
	wantInOrder(t, "its dependent restarts", r.named(t, stack[0]).Started, r.named(t, stack[1]).Started)
	if night = r.rollBack(t, night); night.Status != actions.RolledBack || updated() != "" {
		t.Errorf("the rest of the run: got %s (%s) and %q updated, want all back", night.Status, night.Error, updated())
	}
}

func TestAFailedRollbackReturnsToTheNewImage(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	stack, updated := r.addStack(t)
	night := r.carryOut(t, r.build(t, containers.RecreateID, sweeping, stack[:2]...), actions.Succeeded)

	for _, rollBack := range []func() actions.RunRecord{
		func() actions.RunRecord {
			return r.carryOut(t, r.build(t, "container.rollback", nil, stack[1]), actions.Failed)
		},
		func() actions.RunRecord { return r.rollBack(t, night) },
	} {
		l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)
		run := rollBack()
		if isTagged := l.Engine("tokyo-1").ImageID("team/app:1") == r.named(t, stack[1]).ImageID; updated() != "db app" || !isTagged {
			t.Errorf("%s: got %q updated (tagged: %v), want db and app: %s", run.Title, updated(), isTagged, run.Error)
		}
	}
	if run := r.rollBack(t, night); updated() != "" {
		t.Errorf("got %q updated, want none: %s", updated(), run.Error)
	}
}

func TestNothingExpiresWhileItsSuccessorIsDown(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	stack, _ := r.addStack(t)
	r.carryOut(t, r.build(t, containers.RecreateID, actions.Args{"verify": "0", "keep": "1ns"}, stack[2]), actions.Succeeded)

	l.Engine("tokyo-1").Crash("wiki")
	r.wantSkipped(t, stack[2], "1 current")
	r.carryOut(t, r.build(t, "container.start", nil, stack[2]), actions.Succeeded)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, stack[2]), actions.Succeeded)
}

func TestFilesOutsideVolumesSurvive(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	stack, _ := r.addStack(t)
	l.Engine("tokyo-1").Write("app", "/tmp/kafka-logs/0.log", 2<<20)
	l.Engine("tokyo-1").Write("app", "/tmp/kafka-logs/meta.properties", 100)
	l.Engine("tokyo-1").Write("app", "/var/cache/pages", 2<<20)

	e, _ := r.set.Engine("tokyo-1")
	for _, order := range []actions.Order{{Action: containers.RecreateID, Args: atOnce}, {Action: "container.rollback"}} {
		run := r.carryOut(t, r.build(t, order.Action, order.Args, stack[1]), actions.Succeeded)
		if got, err := layer.Read(t.Context(), e, "app", func(string) bool { return true }); !slices.Equal(got.Roots, []string{"/tmp/kafka-logs"}) || strings.Contains(said(run.Findings), "warn") {
			t.Errorf("%s: got %v (%v) and %s, want the data and no warning", order.Action, got.Roots, err, said(run.Findings))
		}
	}
}

func TestARollbackWarnsOfFilesSinceTheUpdate(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	stack, _ := r.addStack(t)
	l.Engine("tokyo-1").Write("app", "/srv/uploads/before.png", 100)
	r.carryOut(t, r.build(t, containers.RecreateID, atOnce, stack[1]), actions.Succeeded)
	l.Engine("tokyo-1").Write("app", "/srv/uploads/after.png", 100)

	got := said(r.build(t, "container.rollback", nil, stack[1]).Findings)
	if !strings.Contains(got, "warn") || !strings.Contains(got, "after.png") || strings.Contains(got, "before.png") {
		t.Errorf("got %s, want a warning that names only after.png", got)
	}
}

// scatterFiles gives a container more files than can be carried over.
func (r *rig) scatterFiles(name string) {
	for i := range 201 {
		r.lab.Engine("tokyo-1").Write(name, fmt.Sprint("/photos-", i, ".db"), 1)
	}
}

func TestUnattendedUpdatesSkipAndReport(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	stack, _ := r.addStack(t)
	r.scatterFiles("wiki")
	r.look(t)
	r.env.StateDir = t.TempDir()
	skipped := schedule.Skipped{Dir: r.env.StateDir, Kind: fleet.KindContainer}

	order := actions.Order{Action: containers.RecreateID, Targets: []fleet.Target{stack[0], stack[2]}, Args: sweeping}
	for _, tt := range []struct{ accept, want string }{{"", "wiki"}, {"dependents", "wiki"}, {"data/layer", ""}} {
		rule := &actions.Unattended{Accepted: map[string][]string{"tokyo-1": strings.Fields(tt.accept)}}
		p, err := schedule.PlanAndRemember(t.Context(), r.env, r.reg, order, rule)

		var names []string
		for _, problem := range containers.AddSkipped(nil, skipped.Read(), r.state) {
			names = append(names, problem.Subject.Name)
		}
		planned := len(cmp.Or(p, &actions.Plan{}).Targets)
		if got := strings.Join(names, " "); got != tt.want || planned != 2-len(names) || errors.Is(err, schedule.ErrAllSkipped) != (planned == 0) {
			t.Errorf("accepting %q: got problems of %q and %d targets (%v), want %q and the rest", tt.accept, got, planned, err, tt.want)
		}
	}
}
