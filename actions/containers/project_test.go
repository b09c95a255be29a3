package containers_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// addService adds a container of the project "shop", with the labels that Compose sets.
func (r *rig) addService(engine, dependsOn string, spec lab.ContainerSpec) fleet.Target {
	spec.Project, spec.Service, spec.Image = "shop", spec.Name, cmp.Or(spec.Image, "busybox:1.36")
	own := spec.Labels
	spec.Labels = map[string]string{"com.docker.compose.depends_on": dependsOn, docker.LabelComposeImage: "sha256:0"}
	maps.Copy(spec.Labels, own)
	if spec.Name == "migrate" {
		spec.Labels[fleet.LabelRoleKind] = string(fleet.Job) // the lab lets it exit with 0
	}
	return fleet.Target{Kind: fleet.KindContainer, Scope: engine, Name: spec.Name, ID: r.lab.Engine(engine).Add(spec), Environment: "development"}
}

// addShop returns worker, which needs migrate, which needs db. The last two have the test image.
func (r *rig) addShop(engine string) []fleet.Target {
	return []fleet.Target{
		r.addService(engine, "migrate:service_completed_successfully:false", lab.ContainerSpec{Name: "worker"}),
		r.addService(engine, "", lab.ContainerSpec{Name: "db", Image: image, Policy: "always", Mounts: []lab.MountSpec{{Name: strings.Repeat("a", 64), Target: "/data"}}}),
		r.addService(engine, "db:service_started:false", lab.ContainerSpec{Name: "migrate", Image: image, State: "exited"}),
	}
}

func (r *rig) carryOut(t *testing.T, p *actions.Plan, want actions.Status) actions.RunRecord {
	t.Helper()
	id, err := r.Start(t.Context(), p, actions.Approval{Confirmed: true, Reason: "test"})
	run := r.ended(t, id, err)
	if run.Status != want {
		t.Fatalf("%s: got %s, want %s: %s", p.Title, run.Status, want, run.Error)
	}
	return run
}

func wantInOrder(t *testing.T, what string, times ...time.Time) {
	t.Helper()
	if !slices.IsSortedFunc(times, time.Time.Compare) {
		t.Errorf("%s: got the times %v, want them in order", what, times)
	}
}

func TestProjectFollowsItsDependencies(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	shop := r.addShop("tokyo-1")

	for _, verbs := range [][]string{{"stop", "start"}, {"restart"}} {
		began := r.get(t, shop[0]).Started
		for _, verb := range verbs {
			r.carryOut(t, r.build(t, "container."+verb, nil, shop...), actions.Succeeded)
		}
		worker, db, migrate := r.get(t, shop[0]), r.get(t, shop[1]), r.get(t, shop[2])
		wantInOrder(t, fmt.Sprint(verbs), began, worker.Finished, db.Finished, db.Started, migrate.Started, migrate.Finished, worker.Started)
	}

	r.carryOut(t, r.build(t, "container.start", nil, shop...), actions.Succeeded) // only the job is not running
	if p := r.build(t, "container.stop", nil, shop[1], shop[0]); p.Steps[0].Target.Name != "worker" || p.Steps[1].Stage != 1 {
		t.Errorf("got %v, want worker first, although the job between them was not selected", p.PendingSteps())
	}
}

func TestAFailedDependencyEndsTheWait(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	db := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "db", Health: &lab.HealthSpec{Status: "unhealthy", Interval: time.Hour}})
	web := r.addService("tokyo-1", "db:service_healthy:false", lab.ContainerSpec{Name: "web", State: "exited"})

	for _, want := range []string{"db is unhealthy", "db exited with code 1"} {
		p := r.build(t, "container.start", nil, web, db)
		if strings.Contains(want, "exited") {
			l.Engine("tokyo-1").Crash("db")
		}
		if run := r.carryOut(t, p, actions.Failed); !strings.Contains(run.Steps[0].Error, want) || r.get(t, web).State != docker.Exited {
			t.Errorf("got %q, want %q and web stopped", run.Steps[0].Error, want)
		}
	}
}

func TestAFailedRestartLeavesNoDependentStopped(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	shop := r.addShop("tokyo-1")
	l.Engine("tokyo-1").Refuse("POST /containers/*/restart", http.StatusInternalServerError, "no", 1)

	id, err := r.Start(t.Context(), r.build(t, "container.restart", nil, shop...), confirmed)
	if run := r.ended(t, id, err); run.Status == actions.Succeeded || r.get(t, shop[0]).State != docker.Running {
		t.Errorf("got %s (%s) and worker %s, want a failure and worker running", run.Status, run.Error, r.get(t, shop[0]).State)
	}
}

func TestACycleOfLabelsWaitsForNothing(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	a := r.addService("tokyo-1", "b:service_healthy:false", lab.ContainerSpec{Name: "a", State: "exited"})
	b := r.addService("tokyo-1", "a:service_healthy:false", lab.ContainerSpec{Name: "b", State: "exited"})
	r.carryOut(t, r.build(t, "container.start", nil, a, b), actions.Succeeded)
}

var atOnce = actions.Args{"verify": "0"}

func TestUpdateAndItsRollback(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	shop := r.addShop("tokyo-1")
	before := r.named(t, shop[1])
	l.Push(image)

	run := r.carryOut(t, r.build(t, "container.recreate", atOnce, shop...), actions.Succeeded)
	worker, db, migrate := r.get(t, shop[0]), r.named(t, shop[1]), r.named(t, shop[2])
	wantInOrder(t, "update", before.Started, worker.Finished, db.Started, migrate.Started, migrate.Finished, worker.Started)
	if db.ImageID == before.ImageID || db.Labels[docker.LabelComposeImage] != db.ImageID {
		t.Errorf("db has the image %s and the labels %v, want the new image in both", db.ImageID, db.Labels)
	}

	e, _ := r.set.Engine("tokyo-1")
	if seen, err := e.Brief(t.Context(), "com.docker.compose.project=shop"); len(seen) != len(shop) {
		t.Errorf("Compose sees %d containers (%v), want %d", len(seen), err, len(shop))
	}
	kept := fleet.Target{Kind: fleet.KindContainer, Scope: "tokyo-1", Name: docker.KeptName("db", before.ID)}
	if _, err := r.reg.Build(t.Context(), r.env, "container.start", []fleet.Target{kept}, nil); err == nil || !strings.Contains(err.Error(), "same volumes") {
		t.Errorf("start of the copy: got %v, want it refused", err)
	}

	if run = r.rollBack(t, run); run.Status != actions.RolledBack {
		t.Fatalf("rollback: %s %s", run.Status, run.Error)
	}
	worker, db = r.get(t, shop[0]), r.named(t, shop[1])
	wantInOrder(t, "rollback", worker.Finished, db.Started, worker.Started)
	describe := func(d *docker.Detail) string {
		return fmt.Sprint(d.Image, d.Tag, d.ImageID, d.State, d.Policy, d.Project, d.MountList)
	}
	if got, want := describe(db), describe(before); got != want {
		t.Errorf("db is %s, want %s", got, want)
	}
}

// Promise (way back): If a container fails in an update, those that were stopped with it are restored, and no other gets its image.
func TestUpdateEndsAtTheFirstFailure(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	production, development := r.addShop("tokyo-2"), r.addShop("tokyo-1")
	l.Push(image)
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)

	id, err := r.Start(t.Context(), r.build(t, "container.recreate", atOnce, slices.Concat(production, development)...), actions.Approval{Confirmed: true, Reason: "test"})
	run := r.ended(t, id, err)
	r.isBack(t, development[1])
	if state := r.get(t, development[0]).State; state != docker.Running {
		t.Errorf("worker is %s, want running: %s", state, run.Error)
	}
	if n := l.Engine("tokyo-2").Calls()["POST /images/create"]; n > 0 {
		t.Errorf("production got %d pulls, want none", n)
	}
	if verdict.UndoingHelps(&run) {
		t.Errorf("it offers a rollback, though all is back: %+v", run.Steps)
	}
}

// losing is a Comparer that finds a loss wherever it looks.
type losing struct{ actions.Comparer }

func (losing) Note(_ context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place) {
	for i := range places {
		places[i].Before = "all worked"
	}
}

func (losing) Glance(_ context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place) []actions.Comparison {
	return make([]actions.Comparison, len(places))
}

func (losing) Compare(_ context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place, _ actions.Consent) []actions.Comparison {
	loss := actions.Comparison{Lost: []actions.Finding{{Affects: []string{"container proxy"}}}, Report: []string{"proxy has exited"}}
	return slices.Repeat([]actions.Comparison{loss}, len(places))
}

func TestUpdateComparesAnEngineBeforeTheNext(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	r.env.Comparer = losing{}
	first, second := r.addShop("tokyo-1")[1], r.addShop("tokyo-2")[1]
	l.Push(image)

	p := r.build(t, "container.recreate", atOnce, first, second)
	if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "environment" && f.Level == actions.Note }) {
		t.Errorf("got %v, want only a note of the two environments", p.Findings)
	}

	r.carryOut(t, p, actions.Interrupted)
	if r.named(t, first).ID != first.ID || l.Engine("tokyo-2").Calls()["POST /containers/create"] > 0 {
		t.Error("want the first engine rolled back, and the second untouched")
	}
}

func TestAnInterruptedCopyIsRolledBack(t *testing.T) {
	t.Parallel()
	for _, call := range []string{"DELETE /containers/*", "POST /containers/*/rename", "POST /containers/create"} {
		l, r := newLab(t)
		db := r.addShop("tokyo-1")[1]
		before := r.named(t, db).ImageID
		l.Push(image)
		run := r.recreate(t, db, atOnce)

		l.Engine("tokyo-1").Refuse(call, http.StatusInternalServerError, "no", 1)
		if run = r.rollBack(t, run); run.Status == actions.RolledBack || r.named(t, db).State != docker.Running {
			t.Fatalf("%s: got %s, want a failure that leaves db running", call, run.Status)
		}

		run = r.rollBack(t, run)
		e, _ := r.set.Engine("tokyo-1")
		all, _ := e.Brief(t.Context())
		if now := r.named(t, db); now.ImageID != before || now.Project != "shop" || len(all) != 3 {
			t.Errorf("%s: got %s (%s) and %d containers, want the old db among 3", call, run.Status, run.Error, len(all))
		}
	}
}

func TestRecreateNeedsTheRegistrysAnswer(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	shop := r.addShop("tokyo-1")
	l.Engine("tokyo-1").Refuse("GET /distribution/*", http.StatusUnauthorized, "unauthorized", 100)

	for _, targets := range [][]fleet.Target{shop[1:2], shop} {
		if _, err := r.reg.Build(t.Context(), r.env, "container.recreate", targets, nil); err == nil || errors.Is(err, actions.ErrNothingToDo) {
			t.Errorf("%d targets: got %v, want a failure", len(targets), err)
		}
	}
}

func TestRecreateDoesNotSilentlyGoBack(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	e, _ := r.set.Engine("tokyo-1")
	const ref = "registry.example/team/app:1"
	if err := e.ImportEmpty(t.Context(), ref); err != nil {
		t.Fatal(err)
	}
	fix := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "fix", Image: ref})

	l.Lack(ref)
	if _, err := r.reg.Build(t.Context(), r.env, "container.recreate", []fleet.Target{fix}, nil); !errors.Is(err, actions.ErrNothingToDo) || !strings.Contains(err.Error(), "local") {
		t.Errorf("got %v, want nothing to do for a local image", err)
	}

	l.Push(ref) // the lab dates it three days ago
	for _, kind := range []string{"container.pull", "container.recreate"} {
		if p := r.build(t, kind, nil, fix); !actions.HasFinding(p.Findings, "image/unpushed") {
			t.Errorf("%s: got %s, want a warning of the unpushed image", kind, said(p.Findings))
		}
	}
	r.carryOut(t, r.build(t, "container.recreate", atOnce, fix), actions.Failed)
	if p := r.build(t, "container.recreate", nil, fix); !actions.HasFinding(p.Findings, "image/older") {
		t.Errorf("got %s, want a warning of the older image", said(p.Findings))
	}
}

func TestARollbackWithoutTheOldContainerStopsNothing(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	shop := r.addShop("tokyo-1")
	l.Push("ringside-test/app:v2")
	run := r.carryOut(t, r.build(t, "container.recreate", actions.Args{"verify": "0", "image": "ringside-test/app:v2"}, shop...), actions.Succeeded)

	l.Engine("tokyo-1").Remove(docker.KeptName("db", shop[1].ID))
	if run = r.rollBack(t, run); run.Status == actions.RolledBack || r.get(t, shop[0]).State != docker.Running {
		t.Errorf("got %s and worker %s, want a failure and worker running", run.Status, r.get(t, shop[0]).State)
	}
}

func TestUpdateHidesAndRestoresASharedNetwork(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	vpn := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "vpn", Image: image})
	app := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "app", Networks: []string{"container:" + vpn.ID}})
	l.Push(image)
	e, _ := r.set.Engine("tokyo-1")

	wantOnePair := func(run actions.RunRecord, status actions.Status) {
		seen, _ := e.Brief(t.Context(), "com.docker.compose.project=shop")
		if joined, owner := r.named(t, app).Joins.Network, r.named(t, vpn).ID; run.Status != status || len(seen) != 2 || joined != owner {
			t.Fatalf("got %s (%s), %d containers and app in %s; want %s, 2 and %s", run.Status, run.Error, len(seen), joined, status, owner)
		}
	}
	run := r.carryOut(t, r.build(t, "container.recreate", atOnce, app, vpn), actions.Succeeded)
	wantOnePair(run, actions.Succeeded)
	wantOnePair(r.rollBack(t, run), actions.RolledBack)
}
