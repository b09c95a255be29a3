package containers_test

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/reading/record"
	"ringside/actions/running/runner"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func (r *rig) add(spec lab.ContainerSpec) fleet.Target {
	spec.Image = cmp.Or(spec.Image, image)
	return fleet.Target{Kind: fleet.KindContainer, Scope: "tokyo-1", Name: spec.Name, ID: r.lab.Engine("tokyo-1").Add(spec), Environment: "development"}
}

var sweeping = actions.Args{"verify": "0", containers.ArgSweep: "true"}

func (r *rig) wantSkipped(t *testing.T, target fleet.Target, why string) {
	t.Helper()
	target.ID = ""
	_, err := r.reg.Build(t.Context(), r.env, containers.RecreateID, []fleet.Target{target}, sweeping)
	if !errors.Is(err, actions.ErrNothingToDo) || !strings.Contains(err.Error(), why) {
		t.Errorf("%s: got %v, want nothing to do and %q", target, err, why)
	}
}

func TestABadImageIsTriedOnce(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	api, wiki := r.add(lab.ContainerSpec{Name: "api"}), r.add(lab.ContainerSpec{Name: "wiki", Image: "team/wiki:1"})
	l.Push(image)
	l.Push("team/wiki:1")
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)

	run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, api, wiki), actions.Failed)
	if r.get(t, api).State != docker.Running || r.named(t, wiki).ID == wiki.ID {
		t.Fatalf("want api restored and wiki updated: %s", run.Error)
	}
	r.wantSkipped(t, api, "failed in run "+run.ID)
	r.look(t)
	if got := containers.RejectedImages([]actions.RunRecord{run}, r.state); len(got) != 1 || got[0].Subject.Name != "api" {
		t.Errorf("got %v, want a problem of api", got)
	}

	r.rollBack(t, run)
	r.wantSkipped(t, wiki, "was rolled back")
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, api), actions.Succeeded)
}

func TestARollbackBindsOtherAccounts(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	other := newRig(t, r.specs)
	api, twin := r.add(lab.ContainerSpec{Name: "api"}), r.add(lab.ContainerSpec{Name: "twin"})
	l.Push(image)
	run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, api), actions.Succeeded)
	r.rollBack(t, run)

	other.wantSkipped(t, api, "was rolled back in run "+run.ID)
	other.wantSkipped(t, twin, "was rolled back")
	retry := other.build(t, containers.RecreateID, atOnce, api)
	if !slices.ContainsFunc(retry.Findings, func(f actions.Finding) bool { return f.ID() == "image/rejected" && f.Level == actions.Warn }) {
		t.Errorf("got %s, want a warning of the rollback", said(retry.Findings))
	}

	other.carryOut(t, retry, actions.Succeeded)
	other.carryOut(t, other.build(t, containers.RecreateID, sweeping, twin), actions.Succeeded)
}

func TestAnUpdateSkipsHoldsAndOptOuts(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	shop, free := r.addShop("tokyo-1"), r.add(lab.ContainerSpec{Name: "free"})
	optedOut := r.add(lab.ContainerSpec{Name: "out", Labels: map[string]string{"com.centurylinklabs.watchtower.enable": "false"}})
	if err := r.env.Ledger.Hold(t.Context(), actions.Hold{Target: shop[0], By: "test", Why: "import", Until: time.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	l.Push(image)

	r.wantSkipped(t, optedOut, "enable=false")
	p := r.build(t, containers.RecreateID, atOnce, append(shop, free, optedOut)...)
	if got := said(p.Findings); p.Blocked() || len(p.Targets) != 1 || !strings.Contains(got, "worker, which is on hold") {
		t.Errorf("got %v and %s, want only free, and the hold named", p.Targets, got)
	}
}

func TestKeptContainersExpireUnlessTheyHaveData(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	plain := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "plain", Image: "team/wiki:1"})
	writer := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "writer", Image: image})
	l.Engine("tokyo-1").Write("writer", "/srv/orders.db", 100)
	oldImage := r.get(t, plain).ImageID
	l.Push(image)
	l.Push("team/wiki:1")
	r.carryOut(t, r.build(t, containers.RecreateID, atOnce, plain, writer), actions.Succeeded)
	r.wantSkipped(t, plain, "1 current")

	r.state = r.watched()
	later := *r.env
	later.Now = func() time.Time { return time.Now().Add(8 * 24 * time.Hour) }
	r.env = &later
	l.Engine("tokyo-1").Remove("writer") // as Compose does; its next container lacks the file
	r.addService("tokyo-1", "", lab.ContainerSpec{Name: "writer", Image: image})
	r.wantSkipped(t, writer, "/srv/orders.db")
	plain.ID = ""
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, plain), actions.Succeeded)

	e, _ := r.set.Engine("tokyo-1")
	all, _ := e.Brief(t.Context())
	if _, err := e.Names(t.Context(), oldImage); len(all) != 3 || !docker.IsNotFound(err) {
		t.Errorf("got %d containers and %v, want 3 and the old image gone", len(all), err)
	}
}

func TestAnOldContainerWithoutASuccessorIsNamed(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	gone, stays := r.addProject("gone"), r.addProject("stays")
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, gone, stays), actions.Succeeded)
	l.Engine("tokyo-1").Remove(gone.Name)

	r.look(t)
	got := containers.DescribeOrphans(new(containerrules.Memo), r.specs, r.state)
	if len(got) != 1 || got[0].Count != 1 || !strings.Contains(got[0].Do, "containers remove tokyo-1/gone-web-1-old-") {
		t.Errorf("got %+v, want one line on the old container of gone", got)
	}
}

func TestANewTagLeadsToTheComposeFile(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	l.Push("team/wiki:2")
	p := r.build(t, containers.RecreateID, actions.Args{"image": "team/wiki:2"}, r.addProject("wiki"))
	if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "compose/outdated" && f.Leads }) {
		t.Errorf("got %s, want a note on the Compose file that --yes prints too", said(p.Findings))
	}
}

func TestTheJobUpdatesOnceInItsWindow(t *testing.T) {
	t.Parallel()
	l, first := newLab(t)
	first.add(lab.ContainerSpec{Name: "api"})
	first.add(lab.ContainerSpec{Name: "uploads"})
	first.scatterFiles("uploads")
	l.Push(image)

	specs := slices.Clone(first.specs)
	specs[0].Updates.Window = "23:00-02:00"
	r := newRig(t, specs)
	job := containers.Jobs(r.set.All())[0]
	for _, turn := range []struct{ hour, want int }{{22, 0}, {23, 1}, {25, 0}, {26, 0}, {49, 1}} {
		r.env.Now = func() time.Time { return time.Date(2020, 1, 1, turn.hour, 0, 0, 0, time.Local) }
		p, err := job.Plan(t.Context(), r.env, r.reg, nil)
		if got := cmp.Or(p, &actions.Plan{}).Targets; len(got) != turn.want {
			t.Errorf("hour %d: got %v (%v), want %d targets", turn.hour, got, err, turn.want)
		}
	}
}

func TestNoSecondServerStarts(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	add := func(name, state string, command ...string) fleet.Target {
		return r.addService("tokyo-1", "", lab.ContainerSpec{Name: name, State: state, Command: command, Mounts: []lab.MountSpec{{Name: "rows", Target: "/var/lib/postgresql/data"}}})
	}
	orphan, live, backup := add("db", "exited", "postgres"), add("postgres", "running", "postgres", "-N", "50"), add("backup", "exited", "pg_dump", "-U", "postgres")

	for verb, want := range map[string]fleet.Target{"restart": live, "start": backup} {
		if p := r.build(t, "container."+verb, nil, orphan, live, backup); len(p.Targets) != 1 || p.Targets[0].ID != want.ID {
			t.Errorf("%s: got %v, want only %s", verb, p.Targets, want)
		}
	}
}

func TestAStopNamesWhatGoesDown(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	back := []string{"back"}
	r.add(lab.ContainerSpec{Name: "worker", Networks: back, Env: []string{"URL=redis://:word@queue/0", "DB_USER=idle"}})
	r.add(lab.ContainerSpec{Name: "shop-blue", Networks: back, Env: []string{"DB_HOST=db"}, Labels: map[string]string{fleet.LabelService: "shop"}})
	r.add(lab.ContainerSpec{Name: "wiki", Networks: back, Labels: map[string]string{"traefik.http.routers.w.rule": "Host(`wiki.test`)"}})

	for name, want := range map[string]string{"queue": "worker may fail", "db": "outage of shop", "traefik": "outage of wiki.test", "idle": ""} {
		target := r.add(lab.ContainerSpec{Name: name, Image: name + ":1", Networks: back})
		r.look(t)
		if got := said(r.build(t, "container.stop", nil, target).Findings); strings.Contains(got, "warn dependents: "+want) != (want != "") {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
		if got := said(r.build(t, "container.restart", nil, target).Findings); strings.Contains(got, "warn") {
			t.Errorf("restart of %s: got %q, want no warning", name, got)
		}
	}
}

func TestAServiceKeepsItsUnmountedVolume(t *testing.T) {
	t.Parallel()
	_, r := newLab(t)
	history := record.History{Releases: []record.Release{{Run: "1", Colour: fleet.Blue, Kept: true, Origin: record.Origin{Stores: []record.Store{{Part: "db", Source: "rows"}}}}}}
	r.add(lab.ContainerSpec{Name: "shop-blue", Labels: map[string]string{fleet.LabelService: "shop", fleet.LabelRun: "1", docker.LabelRecord: history.Label()}})

	for name, want := range map[string]bool{"rows": true, "other": false} {
		volume := fleet.Target{Kind: fleet.KindVolume, Scope: "tokyo-1", Name: name}
		p := &actions.Plan{Targets: []fleet.Target{volume}, Steps: []actions.Step{{Target: volume, Effects: actions.Destroys.On(volume)}}}
		if r.reg.Check(t.Context(), r.env, p); actions.HasFinding(p.Findings, "dependents/store") != want {
			t.Errorf("%s: got %q, want a block: %v", name, said(p.Findings), want)
		}
	}
}

// content is a Comparer that finds no loss.
type content struct{ losing }

func (c content) Compare(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place, _ actions.Consent) []actions.Comparison {
	return c.Glance(ctx, env, p, places)
}

func TestAnOldAddressPausesUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	r.env.Comparer = content{}
	app := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "app", Image: image, Networks: []string{"bridge"}})
	r.add(lab.ContainerSpec{Name: "edge", Env: []string{"UPSTREAM=" + r.get(t, app).Addresses[0]}})
	l.Push(image)

	run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, app), actions.Interrupted)
	if !strings.Contains(run.Error, "the settings of edge") || r.get(t, app) != nil {
		t.Errorf("got %q, want edge named and the old container hidden", run.Error)
	}

	_, err := r.reg.Build(t.Context(), r.env, containers.RecreateID, []fleet.Target{r.named(t, app).Target()}, sweeping)
	if err == nil || errors.Is(err, actions.ErrNothingToDo) || !strings.Contains(err.Error(), "runs resume "+run.ID) {
		t.Errorf("the same update again: got %v, want the unfinished run named", err)
	}

	id, err := r.Resume(t.Context(), run.ID, confirmed)
	if run = r.ended(t, id, err); run.Status != actions.Succeeded {
		t.Errorf("resume: got %s (%s), want done", run.Status, run.Error)
	}
}

func TestALinkBlocksOnlyTheRecreateOfADatabase(t *testing.T) {
	t.Parallel()
	data := []lab.MountSpec{{Name: "files", Target: "/data"}}
	for want, spec := range map[actions.Level]lab.ContainerSpec{
		actions.Note:  {Name: "web"},
		actions.Warn:  {Name: "uploads", Mounts: data},
		actions.Block: {Name: "db", Mounts: data, Command: []string{"redis-server"}},
	} {
		l, r := newLab(t)
		mail := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "mail"})
		spec.Image, spec.Links = image, []lab.LinkSpec{{ID: mail.ID, Alias: "mail"}}
		target := r.addService("tokyo-1", "", spec)
		l.Push(image)

		p := r.build(t, containers.RecreateID, atOnce, target)
		if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "compose/visible" && f.Level == want }) {
			t.Errorf("%s: got %q, want the level %v", spec.Name, said(p.Findings), want)
		}
	}
}

func TestTheProblemOfAWithdrawnImageCanBeDismissed(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	api, twin := r.add(lab.ContainerSpec{Name: "api"}), r.add(lab.ContainerSpec{Name: "twin"})
	l.Push(image)
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)
	run := r.carryOut(t, r.build(t, containers.RecreateID, atOnce, api, twin), actions.Failed)

	r.look(t)
	problems := containers.RejectedImages([]actions.RunRecord{run}, r.state)
	if len(problems) == 0 || !strings.Contains(problems[0].Do, "runs dismiss "+run.ID) {
		t.Fatalf("got %v, want the command that ends the problem", problems)
	}

	if err := runner.Dismiss(t.Context(), r.env, run, "withdrawn"); err != nil {
		t.Fatal(err)
	}
	run, err := r.env.Ledger.Run(t.Context(), run.ID)
	if got := containers.RejectedImages([]actions.RunRecord{run}, r.state); err != nil || got != nil {
		t.Errorf("got %v and %v, want no problem", got, err)
	}
	r.wantSkipped(t, api, "failed in run "+run.ID)
}

func TestAnotherAccountLearnsHowToGoBack(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	other := newRig(t, r.specs)
	wiki := r.addProject("wiki")
	old := r.named(t, wiki).ImageID
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, sweeping, wiki), actions.Succeeded)

	_, err := other.reg.Build(t.Context(), other.env, "container.rollback", []fleet.Target{r.named(t, wiki).Target()}, nil)
	if !errors.Is(err, actions.ErrNoWay) || !strings.Contains(err.Error(), "--image "+old) {
		t.Errorf("got %v, want the command that installs %s", err, old)
	}
}

func TestAFastClockExpiresNothing(t *testing.T) {
	t.Parallel()
	const fast = 8 * 24 * time.Hour
	l, r := newLabWithClock(t, func() time.Time { return time.Now().Add(-fast) })
	plain := r.addService("tokyo-1", "", lab.ContainerSpec{Name: "plain", Image: image})
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, atOnce, plain), actions.Succeeded)

	later := *r.env
	later.Now = func() time.Time { return time.Now().Add(fast) }
	r.env = &later
	r.wantSkipped(t, plain, "1 current")
}

func TestAnUpdateNamesAJobWhoseContainerIsGone(t *testing.T) {
	t.Parallel()
	for job, want := range map[string]actions.Level{"db-migrate": actions.Warn, "fix-owners": actions.Note} {
		l, r := newLab(t)
		app := r.addService("tokyo-1", job+":service_completed_successfully:false", lab.ContainerSpec{Name: "app", Image: image})
		l.Push(image)

		p := r.build(t, containers.RecreateID, atOnce, app)
		if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "job/skipped" && f.Level == want }) {
			t.Errorf("%s: got %q, want the level %v", job, said(p.Findings), want)
		}
	}
}

func TestTheRollbackOfARenamedContainerSaysHowToGoOn(t *testing.T) {
	t.Parallel()
	l, r := newLab(t)
	wiki := r.add(lab.ContainerSpec{Name: "wiki"})
	l.Push(image)
	r.carryOut(t, r.build(t, containers.RecreateID, atOnce, wiki), actions.Succeeded)

	e, _ := r.set.Engine("tokyo-1")
	renamed := r.named(t, wiki).Target()
	if err := e.Rename(t.Context(), renamed.ID, "docs"); err != nil {
		t.Fatal(err)
	}
	renamed.Name = "docs"

	_, err := r.reg.Build(t.Context(), r.env, "container.rollback", []fleet.Target{renamed}, nil)
	if !errors.Is(err, actions.ErrNoWay) || !strings.Contains(err.Error(), "containers rename tokyo-1/docs wiki") {
		t.Errorf("got %v, want the command that renames it back", err)
	}
}
