package team

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/team/database"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// stall starts a run that stays in a step until the returned function is called.
func (b *bastion) stall(w *world, kind, step string) (id string, wake func()) {
	reached, woken := make(chan bool), make(chan bool)
	w.during = func(name string) error {
		if name == step {
			reached <- true
			<-woken
		}
		return nil
	}
	id, err := b.runner.Start(b.t.Context(), b.plan(kind, host(step[2:])), yes)
	must(b.t, err)
	<-reached
	w.during = nil
	return id, func() { close(woken) }
}

func TestASilentRunIsResumedElsewhereAndFenced(t *testing.T) {
	d, w, aoi, ren := pair(t)
	id, wake := aoi.stall(w, "test.act", "a h1")
	if _, err := ren.runner.Resume(t.Context(), id, yes); err == nil || !ren.plan("test.act", host("h1")).Blocked() {
		t.Fatalf("while its lease lasts: %v", err)
	}
	d.Must("UPDATE ringside.runs SET lease = now()")
	if p := ren.plan("test.act", host("h1")); p.Blocked() || p.Findings[0].ID() != "lease/expired" || p.Findings[0].Level != actions.Warn {
		t.Errorf("after its lease: %+v", p.Findings)
	}
	if run := ren.wait(ren.runner.Resume(t.Context(), id, yes)); run.Status != actions.Succeeded {
		t.Errorf("resumed: %+v", run)
	}
	wake()
	if run := aoi.wait(id, nil); !strings.Contains(run.Error, "taken over by ren") || !w.has("a h1") {
		t.Errorf("the former owner must stop, and undo nothing: %+v", run)
	}
	_, err := aoi.Runs(t.Context(), actions.RunQuery{})
	if run, _ := aoi.journal.Run(t.Context(), id); err != nil || run.Status != actions.Succeeded {
		t.Errorf("its journal did not follow: %+v, %v", run, err)
	}
}

func TestALeaseIsRenewedDuringALongStep(t *testing.T) {
	d, w, aoi, _ := pair(t)
	aoi.env.Fleet.Team.Lease = 300 * time.Millisecond
	id, wake := aoi.stall(w, "test.act", "a h1")
	eventually(t, func() (renewed bool) {
		d.Must("SELECT lease > began + interval '600 ms' FROM ringside.runs", &renewed)
		return renewed
	})
	wake()
	aoi.wait(id, nil)
}

func TestAResumeIsAdvisedOnlyWhereItWorks(t *testing.T) {
	for kind, want := range map[string]string{"test.act": "runs resume", "test.local": "can continue it"} {
		t.Run(kind, func(t *testing.T) {
			d, w, aoi, ren := pair(t)
			id, wake := aoi.stall(w, kind, "b h1")
			d.Must("UPDATE ringside.runs SET lease = now()")

			findings := ren.plan(kind, host("h1")).Findings
			isWanted := func(f actions.Finding) bool { return f.ID() == "left/paused" && strings.Contains(f.Line(), want) }
			if !slices.ContainsFunc(findings, isWanted) {
				t.Errorf("got %+v, want a note with %q", findings, want)
			}
			wake()
			aoi.wait(id, nil)
		})
	}
}

func TestARunWithLocalFilesNamesItsBastion(t *testing.T) {
	_, _, aoi, ren := pair(t)
	run := aoi.wait(aoi.runner.Start(t.Context(), aoi.plan("test.local", host("h1")), yes))
	_, err := ren.runner.Rollback(t.Context(), run.ID, yes)
	refused(t, "on another bastion", err, "depends on the files of "+home(run))
	aoi.wait(aoi.runner.Rollback(t.Context(), run.ID, yes))
}

func TestWithoutTheDatabase(t *testing.T) {
	_, w, aoi, ren := pair(t)
	ctx := t.Context()
	own := aoi.wait(aoi.runner.Start(ctx, aoi.plan("test.act", host("own")), yes))
	theirs := ren.wait(ren.runner.Start(ctx, ren.plan("test.act", host("theirs")), yes))
	must(t, ren.Hold(ctx, actions.Hold{Target: host("held"), Why: "seen", Since: time.Now()}))
	aoi.State(ctx)
	aoi.link.Cut(true)

	later := open(t, aoi.env.Fleet, aoi.o.Dir, "aoi", w) // another process has only the files
	if holds, err := later.Holds(ctx); err != nil || len(holds) != 1 || later.State(ctx).Err == nil || later.State(ctx).At.IsZero() {
		t.Errorf("the holds last seen: %+v, %v", holds, err)
	}
	if run := aoi.wait(aoi.runner.Rollback(ctx, own.ID, yes)); run.Status != actions.RolledBack || w.has("a own") {
		t.Errorf("the rollback of a local run: %+v", run)
	}
	_, err := aoi.runner.Rollback(ctx, theirs.ID, yes)
	refused(t, "the rollback of another bastion's run", err, "recorded by "+home(theirs))
	urgent := aoi.wait(aoi.runner.Start(ctx, aoi.plan("test.back", host("back")), yes))
	if _, err := aoi.runner.Start(ctx, aoi.plan("test.act", host("h1")), yes); !errors.Is(err, actions.ErrBlocked) {
		t.Errorf("a new plan: %v", err)
	}
	rival, wake := ren.stall(w, "test.act", "a h1")
	forced := aoi.wait(aoi.runner.Start(ctx, aoi.plan("test.act", host("h1")), actions.Approval{Confirmed: true, Override: "it cannot wait"}))
	wake()
	ren.wait(rival, nil)
	must(t, errors.Join(runnertest.ReleaseAll(ctx, aoi, host("held")), aoi.Hold(ctx, actions.Hold{Target: host("new"), Why: "offline", Since: time.Now()})))

	aoi.reconnect()
	for id, want := range map[string]actions.Status{own.ID: actions.RolledBack, urgent.ID: actions.Succeeded, forced.ID: actions.Succeeded} {
		if run, err := ren.Run(ctx, id); err != nil || run.Status != want || run.Steps[2].Status != want {
			t.Errorf("uploaded: %+v, %v", run, err)
		}
	}
	if holds, err := ren.Holds(ctx); err != nil || len(holds) != 1 || holds[0].Why != "offline" {
		t.Errorf("holds afterwards: %+v, %v", holds, err)
	}
	if got := ren.State(ctx).Overlaps; len(got) != 1 || got[0].Run != forced.ID || got[0].Other != rival {
		t.Errorf("overlaps: %+v", got)
	}
	if files, _ := waiting[any](aoi.Ledger, "*"); len(files) > 0 {
		t.Errorf("left in the outbox: %v", files)
	}
}

func TestARunThatLosesTheDatabaseUndoesItsGroupAndStops(t *testing.T) {
	_, w, aoi, ren := pair(t)
	id, wake := aoi.stall(w, "test.act", "a h1")
	aoi.link.Cut(true)
	wake()
	if run := aoi.wait(id, nil); run.Status != actions.Interrupted || w.has("a h1") || w.has("b h1") {
		t.Errorf("%+v", run)
	}
	aoi.reconnect()
	if run, err := ren.Run(t.Context(), id); err != nil || !run.Unfinished() || run.Steps[0].Status != actions.RolledBack || run.Steps[1].Acted {
		t.Errorf("%+v, %v", run, err)
	}
	if run := ren.wait(ren.runner.Resume(t.Context(), id, yes)); run.Status != actions.Succeeded {
		t.Errorf("%+v", run)
	}
}

func TestARunOutlastsLostConnections(t *testing.T) {
	_, w, aoi, _ := pair(t)
	id, wake := aoi.stall(w, "test.act", "a h1")
	aoi.link.Cut(false)
	if wake(); aoi.wait(id, nil).Status != actions.Succeeded {
		t.Errorf("%+v", aoi.wait(id, nil))
	}
}

func TestJoiningUploadsTheLedger(t *testing.T) {
	_, _, aoi, ren := pair(t)
	ctx := t.Context()
	for range joinBatch + 5 {
		run := sample("earlier", host("h1"))
		must(t, errors.Join(aoi.journal.Begin(ctx, run), aoi.journal.End(ctx, run.ID, actions.Succeeded, "", time.Now())))
	}
	must(t, aoi.journal.Hold(ctx, actions.Hold{Target: host("h1"), Why: "\x1b[2Jearlier", Since: time.Now()}))
	n, err := aoi.Sync(ctx)
	again, _ := aoi.Sync(ctx)
	runs, _ := ren.Runs(ctx, actions.RunQuery{})
	holds, _ := ren.Holds(ctx)
	if err != nil || n != joinBatch+5 || again != 0 || len(runs) != n || len(holds) != 1 || holds[0].Why != "earlier" {
		t.Errorf("uploaded %d, then %d: %v; the team has %d runs and %+v", n, again, err, len(runs), holds)
	}
}

func TestRecordsAreShared(t *testing.T) {
	d, _, aoi, ren := pair(t)
	put := func(b *bastion, file, text string) {
		must(t, records.Save(filepath.Join(b.o.Dir, file), records.Text(text)))
	}
	has := func(b *bastion, file, want string) {
		t.Helper()
		if got, _ := os.ReadFile(filepath.Join(b.o.Dir, file)); string(got) != want {
			t.Errorf("%s: %q, want %q", file, got, want)
		}
	}
	swap := func(order ...*bastion) {
		for _, b := range order {
			must(t, b.swapRecords(t.Context()))
		}
	}
	for _, b := range []*bastion{aoi, ren} {
		fleet.Changes.Set(b.env.Fleet, fleet.Change{Name: "ntp"})
		fleet.Templates.Set(b.env.Fleet, fleet.Template{Name: "eval"})
		put(b, "sandboxes-2026-12.jsonl", b.bastion)
	}
	d.Must(`INSERT INTO ringside.records VALUES ('ledger.db', '', 1, nextval('ringside.tokens')), ('changes/../x.json', 'x', 1, nextval('ringside.tokens'))`)
	put(aoi, "changes/ntp/h1.json", "1")
	put(aoi, "changes/private/h1.json", "1")
	swap(aoi, ren, aoi)
	has(ren, "changes/ntp/h1.json", "1")
	has(ren, "changes/private/h1.json", "")
	has(ren, "x.json", "")
	has(aoi, "sandboxes-2026-12.jsonl", aoi.bastion)
	has(aoi, "sandboxes-2026-12."+ren.bastion+".jsonl", ren.bastion)
	put(ren, "changes/ntp/h1.json", "earlier")
	must(t, os.Chtimes(filepath.Join(ren.o.Dir, "changes/ntp/h1.json"), time.Time{}, time.Now().Add(-time.Hour)))
	put(aoi, "changes/ntp/h1.json", "later")
	swap(aoi, ren, aoi)
	has(aoi, "changes/ntp/h1.json", "later")
	has(ren, "changes/ntp/h1.json", "later")
}

func TestLeasesAndReadings(t *testing.T) {
	_, _, aoi, ren := pair(t)
	ctx := t.Context()
	claim := func(b *bastion, length time.Duration) database.Lease {
		l, err := b.DB.Claim(ctx, "reap", b.bastion, length)
		must(t, err)
		return l
	}
	first, denied, renewed := claim(aoi, time.Hour), claim(ren, time.Hour), claim(aoi, time.Hour)
	claim(aoi, 0)
	if next := claim(ren, time.Hour); !first.Mine || denied.Mine || denied.Holder != aoi.bastion || renewed != first || !next.Mine || next.Token <= first.Token {
		t.Errorf("%+v %+v %+v %+v", first, denied, renewed, next)
	}
	at := time.Now().Add(-time.Hour)
	must(t, aoi.DB.Publish(ctx, database.Reading{Source: "bmc/h1", Body: "on", At: at}, database.Reading{Source: "docker/e1", At: at}))
	must(t, aoi.DB.Publish(ctx, database.Reading{Source: "bmc/h1", Body: "older", At: at.Add(-time.Hour)}))
	list, next, err := ren.DB.Readings(ctx, "bmc/", 0)
	if err != nil || len(list) != 1 || list[0].Body != "on" || list[0].At.Sub(at).Abs() > time.Minute {
		t.Errorf("%+v, %v", list, err)
	}
	if list, same, err := ren.DB.Readings(ctx, "bmc/", next); err != nil || len(list) > 0 || same != next {
		t.Errorf("nothing is new: %+v, %v", list, err)
	}
}

func TestSchemaVersions(t *testing.T) {
	t.Parallel()
	d := teamtest.Empty(t)
	b := open(t, d.Join(&fleet.Fleet{}, "postgres", d.Pooled), t.TempDir(), "", &world{})
	refused(t, "without a schema", b.State(t.Context()).Err, "run ringside team init")
	for want := range 2 {
		if was, err := b.DB.Init(t.Context()); err != nil || was != want*database.Version {
			t.Errorf("found schema %d: %v", was, err)
		}
	}
	must(t, b.State(t.Context()).Err)
	refused(t, "an older program", d.Exec("postgres", "SELECT ringside.expect(0, '{}')"), "upgrade ringside")
	d.Must("INSERT INTO ringside.versions VALUES (99)")
	_, err := b.DB.Init(t.Context())
	refused(t, "a newer schema", err, "upgrade ringside")
}
