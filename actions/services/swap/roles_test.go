//go:build unix

package swap_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/verdict"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

var appRoles = []fleet.Role{{Name: "migrate", Kind: fleet.Job}, {Name: "worker", Kind: fleet.Worker}, {Name: "cron", Kind: fleet.Singleton}}

func roleOptions(s shape, roles ...fleet.Role) lab.Options {
	s.releases = map[string]lab.Release{"team/web:4": {}, "team/web:good": {}, "team/web:badjob": {JobFails: true}, "team/web:badworker": {WorkerDies: true}, "team/web:slow": {JobTakes: time.Hour}}
	o := s.options()
	o.Services[0].Roles = slices.Concat(appRoles, roles)
	return o
}

// roleLab returns a lab whose service has a job, a worker and a singleton. Its first release has none.
func roleLab(t *testing.T, o lab.Options, change func(*fleet.Service)) (*lab.Lab, string, *rig) {
	t.Helper()
	labtest.Slow(t)
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := l.Fleet()
	if change != nil {
		change(&f.Services[0])
	}
	dir, r := stage(t, f)
	return l, dir, r
}

func release(tag string, flags ...string) actions.Args {
	args := actions.Args{"image": tag, "swap": "true"}
	for _, f := range flags {
		args[f] = "true"
	}
	return args
}

// work checks, by the lab's records, which jobs have run and what is working now. No two
// singletons may ever have overlapped.
func work(t *testing.T, l *lab.Lab, jobs, working string) {
	t.Helper()
	var ran, now []string
	starts := l.RoleStarts()
	slices.SortStableFunc(starts, func(a, b lab.RoleStart) int { return a.From.Compare(b.From) })
	for i, s := range starts {
		switch {
		case s.Kind == fleet.Job:
			ran = append(ran, s.Version)
		case s.To.IsZero():
			now = append(now, s.Role+" "+s.Version)
		}
		for _, o := range starts[:i] {
			if s.Kind == fleet.Singleton && o.Kind == s.Kind && (o.To.IsZero() || s.From.Before(o.To)) && (s.To.IsZero() || o.From.Before(s.To)) {
				t.Errorf("two singletons at once: %+v and %+v", s, o)
			}
		}
	}
	slices.Sort(now)
	if got := strings.Join(ran, " ") + "; " + strings.Join(now, ", "); got != jobs+"; "+working {
		t.Errorf("got  %s\nwant %s; %s", got, jobs, working)
	}
}

func all(tag string) string { return fmt.Sprintf("cron %s, worker %[1]s, worker %[1]s", tag) }

func finds(t *testing.T, p *actions.Plan, id string, level actions.Level) {
	t.Helper()
	if !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == id && f.Level == level }) {
		t.Errorf("no %s %s in:\n%s", level, id, said(p.Findings))
	}
}

func fails(t *testing.T, rec actions.RunRecord, want string) {
	t.Helper()
	if rec.Status != actions.Failed || !strings.Contains(steps(rec), want) {
		t.Errorf("%s %s, want %q\n%s", rec.Status, rec.Error, want, steps(rec))
	}
}

func headless(s *fleet.Service) { s.Traffic, s.Ports = nil, fleet.Ports{} }

func TestRolesFollowTheRelease(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*fleet.Service){"with web": nil, "without web": headless} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := roleOptions(shape{})
			if change != nil {
				o.Engines[0].Containers, o.Engines[1].Containers = nil, nil
			}
			l, _, r := roleLab(t, o, change)
			if rec := r.done(t, "service.deploy", release("2")); !strings.Contains(steps(rec), "migrated to 2") {
				t.Errorf("the job's output is not kept:\n%s", steps(rec))
			}
			work(t, l, "2", all("2"))
			r.done(t, "service.deploy", actions.Args{"image": "3"})
			work(t, l, "2 3", all("2"))
			r.done(t, "service.swap", nil)
			work(t, l, "2 3", all("3"))
			finds(t, r.build(t, "service.rollback", nil), "job/stays", actions.Note)
			r.done(t, "service.rollback", nil)
			work(t, l, "2 3", all("2"))

			finds(t, r.build(t, "service.deploy", release("3")), "job/done", actions.Note)
			r.done(t, "service.deploy", release("3"))
			finds(t, r.build(t, "service.deploy", release("2")), "job/older", actions.Warn)
			work(t, l, "2 3", all("3"))

			rec := r.act(t, "service.deploy", release("badjob"))
			fails(t, rec, "it has null values")
			id, err := r.Resume(t.Context(), rec.ID, confirmed)
			fails(t, r.ended(t, id, err), "exited with code 1")
			work(t, l, "2 3 badjob", all("3"))

			live := r.look(t).Live
			fails(t, r.act(t, "service.deploy", release("badworker")), "the worker tokyo-")
			work(t, l, "2 3 badjob badworker", all("3"))
			r.done(t, "service.retire", nil)
			st := r.look(t)
			if problems := servicerules.Problems([]deployed.Service{st}); st.Live != live || !st.Colour(live.Other()).Empty() || len(problems) > 0 {
				t.Errorf("live is %s; %s; %v", st.Live, r.picture(t), problems)
			}
		})
	}
}

func TestRolesKilledAtEveryStep(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	set := func(t *testing.T) (*lab.Lab, string, *rig) {
		l, dir, r := roleLab(t, roleOptions(shape{verify: 50 * time.Millisecond}), nil)
		r.done(t, "service.deploy", release("4"))
		return l, dir, r
	}
	_, _, r := set(t)
	planned := r.build(t, "service.deploy", release("2")).Steps
	job := slices.IndexFunc(planned, func(s actions.Step) bool { return s.Key == "job/migrate" })
	for i, s := range planned {
		if i != job && i != job-1 && s.Key != "roles" && !strings.Contains(s.Key, "-workers") && !strings.Contains(s.Key, "-singletons") {
			continue // TestKilledAtEveryStep has the others
		}
		for _, f := range fatesOf(scene{}, i) {
			t.Run(fmt.Sprint(f.point, " ", s.Key, " ", f.way), func(t *testing.T) {
				t.Parallel()
				l, dir, r := set(t)
				killed(t, dir, "service.deploy", fmt.Sprint(f.point, " ", i))
				again, status, jobs, live := r.Resume, actions.Succeeded, "4 2", "2"
				if f.way == "rollback" {
					if again, status, live = r.Rollback, actions.RolledBack, "4"; i < job || i == job && f.point == "before" {
						jobs = "4"
					}
				}
				id, err := again(t.Context(), left(t, r).ID, confirmed)
				complete(t, r, r.ended(t, id, err), status)
				work(t, l, jobs, all(live))
			})
		}
	}
}

// A job that was being followed keeps running, blocks the next deploy, and is not run again
// once its container is gone.
func TestJobWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{}), func(s *fleet.Service) { s.Roles[0].Timeout = 2 * time.Second })
	rec := r.act(t, "service.deploy", release("slow"))
	fails(t, rec, "was not stopped")
	finds(t, r.build(t, "service.deploy", release("2")), "job/running", actions.Block)
	e, _ := r.world.Engine("tokyo-1")
	if err := e.Remove(t.Context(), "web-migrate-green-"+rec.ID, true, false); err != nil {
		t.Fatal(err)
	}
	for _, again := range []func(*testing.T) (string, error){
		func(t *testing.T) (string, error) { return r.Resume(t.Context(), rec.ID, confirmed) },
		func(t *testing.T) (string, error) {
			id, err := r.Rollback(t.Context(), rec.ID, confirmed)
			r.ended(t, id, err)
			return r.Resume(t.Context(), rec.ID, confirmed)
		}} {
		id, err := again(t)
		fails(t, r.ended(t, id, err), "its container is gone")
	}
	finds(t, r.build(t, "service.deploy", release("slow")), "job/again", actions.Warn)
	r.done(t, "service.deploy", release("slow", "skip-jobs"))
	work(t, l, "slow", all("slow"))
}

func TestSilentEngineAndSingleton(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("2"))
	s := &r.fleet.Services[0]
	s.Roles = slices.Clone(s.Roles)
	s.Roles[2].Engine = "tokyo-2"
	r.done(t, "service.deploy", release("3"))
	l.Engine("tokyo-2").Hang(true)
	rec := r.act(t, "service.rollback", nil)
	fails(t, rec, "the old one may still run")
	if st := r.look(t); st.Live != fleet.Green {
		t.Errorf("users are on %s\n%s", st.Live, steps(rec))
	}
	work(t, l, "2 3", "cron 3, worker 2, worker 3")
	l.Engine("tokyo-2").Hang(false)
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	complete(t, r, r.ended(t, id, err), actions.Succeeded)
	work(t, l, "2 3", all("2"))
}

func TestContractJob(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{}), nil)
	_, err := r.reg.Build(t.Context(), r.env, "service.deploy", []fleet.Target{r.s.Target()}, actions.Args{"image": "2", "contract-migration": "true"})
	if err == nil || !strings.Contains(err.Error(), "add --swap") {
		t.Errorf("without a swap: %v", err)
	}
	finds(t, r.build(t, "service.deploy", release("2", "contract-migration")), "migration/breaks-live", actions.Warn)
	rec := r.act(t, "service.deploy", release("badworker", "contract-migration"))
	fails(t, rec, "NOT ROLLED BACK")
	if verdict.UndoingHelps(&rec) {
		t.Error("it offers a rollback, which is blocked")
	}
	if st := r.look(t); st.Live != fleet.Green {
		t.Errorf("users are on %s", st.Live)
	}
	finds(t, r.build(t, "service.rollback", nil), "migration/live", actions.Block)
	r.done(t, "service.deploy", release("3"))
	work(t, l, "badworker 3", all("3"))
}

func TestLongLivedParts(t *testing.T) {
	t.Parallel()
	o := roleOptions(shape{compose: "    depends_on: [db]\n"}, fleet.Role{Name: "db", Kind: fleet.LongLived, Engine: "tokyo-2"})
	o.Engines[1].Images = []string{"postgres:16.4"}
	_, _, r := roleLab(t, o, nil)
	finds(t, r.build(t, "service.deploy", release("2")), "depends_on/unmet", actions.Block)
	r.done(t, "service.deploy", release("2", "start-missing"))
	e, _ := r.world.Engine("tokyo-2")
	first, err := e.Get(t.Context(), "web-db-1")
	if err == nil {
		err = e.Stop(t.Context(), first.ID, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.done(t, "service.deploy", release("3", "start-missing"))
	r.done(t, "service.retire", nil)
	if now, err := e.Get(t.Context(), "web-db-1"); err != nil || now.ID != first.ID || now.State != docker.Running {
		t.Errorf("the database is %+v, %v", now, err)
	}
}

func TestPartsThatComposeWouldConnect(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}, fleet.Role{Name: "db", Kind: fleet.LongLived}), nil)
	text := `name: web
services:
  web: {build: ., ports: ["8080"], network_mode: bridge, environment: {DB_HOST: db}}
  migrate: {build: ., image: web-migrate, network_mode: bridge, environment: {DB_HOST: db}}
  worker: {build: ., network_mode: bridge, environment: {API: "http://web:8080/"}}
  cron: {image: other, network_mode: bridge}
  mailer: {build: .}
  db: {image: postgres}`
	if err := os.WriteFile(r.s.Compose.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range r.build(t, "service.deploy", release("2")).Findings {
		if slices.Contains([]string{"compose/unreachable", "compose/no-role", "compose/role-image"}, f.ID()) {
			got = append(got, strings.Join(strings.Fields(f.Text)[:4], " "))
		}
	}
	if want := []string{"cron: it runs the", "worker cannot reach the", "web on tokyo-2 cannot", "mailer has the same"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMigrationOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	o := shape{compose: "    depends_on: {migrate: {condition: service_completed_successfully}}\n  migrate: {image: \"team/web:${RINGSIDE_TAG}\"}\n"}.options()
	for i := range o.Engines {
		o.Engines[i].Containers = append(o.Engines[i].Containers, lab.ContainerSpec{Name: "web-migrate-1", Image: "team/web:1", Project: "web", Service: "migrate", State: "exited"})
	}
	_, _, r := roleLab(t, o, nil)
	finds(t, r.build(t, "service.deploy", release("2")), "depends_on/earlier", actions.Block)
}

func TestHooks(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "events")
	keep := []string{"sh", "-c", `cat >>"$0"`, file}
	_, _, r := roleLab(t, shape{}.options(), func(s *fleet.Service) {
		s.Hooks = map[fleet.Hook][]string{fleet.BeforeDeploy: keep, fleet.AfterDeploy: keep, fleet.BeforeSwap: keep, fleet.AfterSwap: keep,
			fleet.BeforeRollback: {"sleep", "600"}, fleet.AfterRollback: {"sh", "-c", `cat >>"$0"; exit 1`, file}}
	})
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.rollback", nil)
	r.fleet.Services[0].Hooks[fleet.BeforeSwap] = []string{"false"}
	fails(t, r.act(t, "service.swap", nil), "exit status 1")
	text, _ := os.ReadFile(file)
	got := hookCalls(t, text)
	if want := []string{"before_deploy 12", "after_deploy 12", "before_swap 12", "after_swap 12", "after_rollback 21"}; !slices.Equal(got, want) || r.look(t).Live != fleet.Blue {
		t.Errorf("%q; %s", got, r.picture(t))
	}
}

// The hook of a swap that is undone runs last, and not at all while users are on the new release.
func TestHookAfterAnUndoneSwap(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "events")
	l, _, r := roleLab(t, roleOptions(shape{}), func(s *fleet.Service) {
		s.Hooks = map[fleet.Hook][]string{fleet.AfterRollback: {"sh", "-c", `cat >>"$0"; exit 1`, file}}
	})
	var want []string
	called := func(rec actions.RunRecord, moves ...string) {
		t.Helper()
		text, _ := os.ReadFile(file)
		if want = append(want, moves...); !slices.Equal(hookCalls(t, text), want) {
			t.Fatalf("got %q, want %q\n%s", hookCalls(t, text), want, steps(rec))
		}
		hook := rec.Steps[slices.IndexFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Key == "undo-hook" })]
		for _, s := range rec.Steps[hook.Index+1:] {
			if moves != nil && (hook.Status != actions.RolledBack || s.Status == actions.RolledBack && s.Ended.After(hook.Ended)) {
				t.Errorf("the hook did not come after %q\n%s", s.Name, steps(rec))
			}
		}
	}
	called(r.done(t, "service.deploy", release("2")))
	called(r.act(t, "service.deploy", release("badworker")), "after_rollback badworker2")
	work(t, l, "2 badworker", all("2"))

	r.done(t, "service.deploy", actions.Args{"image": "3"})
	id, err := r.Rollback(t.Context(), r.done(t, "service.swap", nil).ID, confirmed)
	called(r.ended(t, id, err), "after_rollback 32")
	called(r.act(t, "service.deploy", release("badworker", "contract-migration")))
}

// A deploy that was killed before its job is resumed while a later deploy's job still runs.
func TestResumedJobWaitsForAnother(t *testing.T) {
	t.Parallel()
	l, dir, r := roleLab(t, roleOptions(shape{}), func(s *fleet.Service) { s.Roles[0].Timeout = 2 * time.Second })
	job := slices.IndexFunc(r.build(t, "service.deploy", release("2")).Steps, func(s actions.Step) bool { return s.Key == "job/migrate" })
	killed(t, dir, "service.deploy", fmt.Sprint("before ", job))
	first := left(t, r).ID
	e, _ := r.world.Engine("tokyo-1")
	spec := docker.Spec{}
	spec.Config.Image = "team/web:slow"
	for k, v := range map[string]string{fleet.LabelService: "web", fleet.LabelRole: "migrate", fleet.LabelRoleKind: "job", fleet.LabelRoleColour: "green", fleet.LabelRun: "later"} {
		spec.SetLabel(k, v)
	}
	_, err := e.PullFor(t.Context(), spec.Config.Image, "", docker.Summed(func(int64, int64, string) {}))
	if err == nil {
		_, _, err = e.Create(t.Context(), "other-job", spec)
	}
	if err == nil {
		err = e.Start(t.Context(), "other-job")
	}
	if err != nil {
		t.Fatal(err)
	}
	id, err := r.Resume(t.Context(), first, confirmed)
	fails(t, r.ended(t, id, err), "other-job is running")
	work(t, l, "slow", "")
	if err := e.Stop(t.Context(), "other-job", nil); err != nil {
		t.Fatal(err)
	}
	id, err = r.Resume(t.Context(), first, confirmed)
	complete(t, r, r.ended(t, id, err), actions.Succeeded)
	work(t, l, "slow 2", all("2"))
}

// Only the old colour is on the silent engine, so the new one is whole.
func TestSwapWithSilentEngineMovesWhatItCan(t *testing.T) {
	t.Parallel()
	o := roleOptions(shape{})
	o.Services[0].Colours, o.Engines[1].Containers = map[fleet.Colour][]string{fleet.Blue: {"tokyo-1"}, fleet.Green: {"tokyo-2"}}, nil
	l, _, r := roleLab(t, o, nil)
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", actions.Args{"image": "3"})
	back := l.Engine("tokyo-2").Refuse("*", 503, "the engine is busy", -1)
	rec := r.act(t, "service.swap", nil)
	fails(t, rec, "some workers were not switched")
	work(t, l, "2 3", "cron 2, worker 2, worker 3")
	back()
	if st := r.look(t); st.Live != fleet.Blue {
		t.Errorf("users are on %s\n%s", st.Live, steps(rec))
	}
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	complete(t, r, r.ended(t, id, err), actions.Succeeded)
	work(t, l, "2 3", "cron 3, worker 3")
}

// hookCalls returns the hook and the two versions of each line that hooks have read.
func hookCalls(t *testing.T, text []byte) (got []string) {
	for line := range strings.Lines(string(text)) {
		var e struct {
			Hook, Run string
			From, To  struct{ Version string }
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Run == "" {
			t.Fatal(line, err)
		}
		got = append(got, e.Hook+" "+e.From.Version+e.To.Version)
	}
	return got
}
