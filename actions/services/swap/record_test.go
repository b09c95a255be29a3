//go:build unix

package swap_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/planning/summary"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// prune removes what "docker system prune" does.
func (r *rig) prune(t *testing.T) {
	t.Helper()
	r.remove(t, func(c *docker.Container) bool { return c.State == docker.Created || c.State == docker.Exited })
}

func (r *rig) remove(t *testing.T, doomed func(*docker.Container) bool) {
	t.Helper()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		list, err := e.Brief(t.Context())
		for _, c := range list {
			if doomed(c) {
				err = errors.Join(err, e.Remove(t.Context(), c.ID, true, false))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// pruneVolumes removes the records, as "docker volume prune --all" does.
func (r *rig) pruneVolumes(t *testing.T) {
	t.Helper()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		records, err := e.Records(t.Context())
		if err != nil || len(records) != 1 {
			t.Fatalf("%s has %d records, want 1: %v", name, len(records), err)
		}
		if err := e.RemoveVolume(t.Context(), records[0].Volume); err != nil {
			t.Fatal(err)
		}
	}
}

// elsewhere returns a rig on another machine, which shares only the fleet.
func (r *rig) elsewhere(t *testing.T) *rig {
	t.Helper()
	_, other := stage(t, r.fleet)
	other.env.Actor.Machine = "another"
	other.env.Actor.Host = "another-bastion"
	return other
}

func (r *rig) editCompose(t *testing.T, old, with string) {
	t.Helper()
	text, err := os.ReadFile(r.s.Compose.File)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("no %q in %s: %v", old, text, err)
	}
	if err := os.WriteFile(r.s.Compose.File, []byte(strings.Replace(string(text), old, with, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (r *rig) problemsNow(t *testing.T) []problem.Problem {
	t.Helper()
	list := []deployed.Service{r.look(t)}
	services.Mark(list, nil, services.Runs(t.Context(), r.env, r.s))
	return servicerules.Problems(list)
}

// follow runs a recommended command.
func (r *rig) follow(t *testing.T, a *advice.Advice) {
	t.Helper()
	args := actions.Args{}
	maps.Copy(args, a.Args)
	for _, flag := range a.Flags {
		args[flag] = "true"
	}
	r.done(t, a.Action, args)
}

// cure expects one problem, and that its advice ends it.
func (r *rig) cure(t *testing.T, text string) {
	t.Helper()
	found := r.problemsNow(t)
	if len(found) != 1 || !strings.Contains(found[0].Text, text) {
		t.Fatalf("problems: %+v, want one with %q", found, text)
	}
	r.follow(t, found[0].Advice)
	if left := r.problemsNow(t); len(left) > 0 {
		t.Errorf("after %s: %+v", found[0].Advice, left)
	}
}

func (r *rig) wantLive(t *testing.T, version string) {
	t.Helper()
	st := r.look(t)
	if got, _ := st.Colour(st.Live).Release(); st.Live == "" || got.Version != version {
		t.Errorf("live is %q %s, want %s", st.Live, got.Version, version)
	}
}

// Promise (way back): After a prune, a swap or rollback from any machine recreates the parts that a release has lost.
func TestLostPartsComeBack(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*fleet.Service){"with web": nil, "without web": headless} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := roleOptions(shape{})
			o.Engines[0].Containers, o.Engines[1].Containers = nil, nil
			l, _, r := roleLab(t, o, change)
			r.done(t, "service.deploy", release("2"))
			r.done(t, "service.deploy", actions.Args{"image": "3"})

			r.prune(t)
			r.elsewhere(t).done(t, "service.swap", nil)
			work(t, l, "2 3", all("3"))
			finds(t, r.build(t, "service.deploy", release("@live")), "job/done", actions.Note)

			r.prune(t)
			r.pruneVolumes(t)
			r.elsewhere(t).done(t, "service.rollback", nil)
			work(t, l, "2 3", all("2"))

			r.remove(t, func(c *docker.Container) bool { return c.Labels[fleet.LabelRole] == "worker" })
			r.cure(t, "worker on tokyo-1 has no container")
			work(t, l, "2 3", all("2"))
		})
	}
}

func TestLostWebComesBackUnlessRetired(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", release("3"))
	r.remove(t, func(c *docker.Container) bool { return c.Labels[fleet.LabelColour] == "green" })
	r.done(t, "service.rollback", nil)
	r.wantLive(t, "2")

	r.done(t, "service.swap", nil)
	r.pruneVolumes(t)
	r.done(t, "service.rollback", nil)
	r.remove(t, func(c *docker.Container) bool { return c.Labels[fleet.LabelColour] == "blue" })
	r.done(t, "service.swap", nil)
	r.wantLive(t, "3")

	r.done(t, "service.retire", nil)
	if _, err := r.reg.Build(t.Context(), r.env, "service.swap", []fleet.Target{r.s.Target()}, nil); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("swap to a retired release: %v", err)
	}
}

func TestPartThatCannotComeBackIsNamed(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{}), nil)
	r.editCompose(t, "  worker:\n", "  worker:\n    environment: {QUEUE_PASSWORD: first-of-two}\n")
	r.done(t, "service.deploy", release("2"))
	r.editCompose(t, "first-of-two", "second-of-two")
	r.done(t, "service.deploy", release("3"))
	r.prune(t)

	rec := r.act(t, "service.rollback", nil)
	fails(t, rec, "cannot recreate worker on tokyo-1")
	fails(t, rec, "QUEUE_PASSWORD")
	r.wantLive(t, "2")
	work(t, l, "2 3", "cron 2, worker 3, worker 3")

	r.editCompose(t, "second-of-two", "first-of-two")
	id, err := r.Resume(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.Succeeded {
		t.Errorf("resume: %s\n%s", rec.Status, steps(rec))
	}
	work(t, l, "2 3", all("2"))
}

func TestFactsOutliveContainers(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	other := r.elsewhere(t)
	r.done(t, "service.deploy", release("2"))
	fails(t, r.act(t, "service.deploy", release("badworker")), "the worker")
	if got := other.look(t).Blue.Failed; got != "watch" {
		t.Errorf("blue has failed %q, want its watch", got)
	}
	finds(t, other.build(t, "service.swap", nil), "watch/failed-before", actions.Warn)
	back := other.build(t, "service.rollback", nil)
	finds(t, back, "watch/failed-before", actions.Warn)
	if text := said(back.Findings); strings.Contains(text, "ringside swap") {
		t.Errorf("a swap to the failed release is recommended:\n%s", text)
	}

	r.done(t, "service.deploy", release("3", "contract-migration"))
	r.done(t, "service.deploy", release("@live"))
	r.done(t, "service.retire", nil)
	r.prune(t)
	r.pruneVolumes(t)
	finds(t, other.build(t, "service.deploy", release("badworker")), "watch/failed-before", actions.Warn)
	finds(t, other.build(t, "service.deploy", release("2", "skip-jobs")), "migration/earlier", actions.Block)
	if p := other.build(t, "service.deploy", release("4")); slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Level > actions.Note }) {
		t.Errorf("a newer release:\n%s", said(p.Findings))
	}
}

// Promise (way back): A rollback takes over from the service's deploy or swap, also from another machine, with no override.
func TestRollbackTakesOver(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for machine, wanted := range map[string]map[string]string{ // the release that users end up on, by the step that the deploy has done
		"same":  {"job/migrate": "2", "start-singletons": "3"},
		"other": {"gate": "3", "switch": "3", "watch": "3"},
	} {
		for key, want := range wanted {
			t.Run(key+" "+machine, func(t *testing.T) {
				t.Parallel()
				l, _, r := roleLab(t, roleOptions(shape{verify: 50 * time.Millisecond}), nil)
				r.done(t, "service.deploy", release("2"))
				r.done(t, "service.deploy", release("3"))

				deploy, reached, locked := r.build(t, "service.deploy", release("4")), make(chan struct{}), make(chan struct{})
				step := &deploy.Steps[slices.IndexFunc(deploy.Steps, func(s actions.Step) bool { return s.Key == key })]
				do := step.Do
				step.Do = func(ctx context.Context, pr actions.Progress) error {
					err := do(ctx, pr)
					close(reached)
					<-locked
					return err
				}
				first, err := r.Start(t.Context(), deploy, confirmed)
				if err != nil {
					t.Fatal(err)
				}
				until(t, "the step "+key, func() bool {
					select {
					case <-reached:
						return true
					default:
						return false
					}
				})
				if found := r.problemsNow(t); len(found) > 0 {
					t.Errorf("problems during a healthy deploy: %+v", found)
				}

				second := r
				if machine == "other" {
					second = r.elsewhere(t)
				}
				id, err := second.Start(t.Context(), second.build(t, "service.rollback", nil), confirmed)
				close(locked)
				if rec := second.ended(t, id, err); rec.Status != actions.Succeeded {
					t.Errorf("the rollback: %s\n%s", rec.Status, steps(rec))
				}
				if rec := r.ended(t, first, nil); !strings.Contains(rec.Error+steps(rec), "took over") {
					t.Errorf("the deploy: %s %s\n%s", rec.Status, rec.Error, steps(rec))
				} else if verdict := strings.Join(verdict.Lines(&rec), " "); machine == "other" && strings.Contains(verdict, "Users of web are on") {
					t.Errorf("the deploy says where users are: %s", verdict)
				}
				r.wantLive(t, want)
				work(t, l, "2 3 4", all(want))
			})
		}
	}
}

func TestWorkerThatWasAskedToStopStartsAgain(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"always", "no"} {
		l, _, r := roleLab(t, roleOptions(shape{}), func(s *fleet.Service) { s.Roles = appRoles[1:2] })
		r.editCompose(t, "worker]\n    network_mode: bridge\n    restart: always", fmt.Sprintf("worker]\n    network_mode: bridge\n    restart: %q", policy))
		r.done(t, "service.deploy", release("2"))
		r.done(t, "service.deploy", actions.Args{"image": "3"})
		end := l.Engine("tokyo-1").Refuse("POST /containers/*/stop", 500, "the answer was lost", 1)
		fails(t, r.act(t, "service.swap", nil), "the answer was lost")
		end()

		if rec := r.done(t, "service.rollback", nil); strings.Count(steps(rec), "was asked to stop") != 1 {
			t.Errorf("restart: %s: want one worker to be stopped and started:\n%s", policy, steps(rec))
		}
		work(t, l, "", "worker 2, worker 2")
	}
}

func TestComposeProjectIsAdopted(t *testing.T) {
	t.Parallel()
	o := roleOptions(shape{compose: "    volumes: [/uploads]\n"})
	uploads := strings.Repeat("a", 64)
	o.Engines[0].Containers, o.Engines[1].Containers = nil, nil
	o.Services[0].Engines = []string{"tokyo-1"}
	_, _, r := roleLab(t, o, nil)
	in, err := compose.Read(t.Context(), compose.Source{File: r.s.Compose.File, Service: "web"})
	if err != nil {
		t.Fatal(err)
	}

	e, _ := r.world.Engine("tokyo-1")
	tag := "4"
	up := func(service string, n int) {
		var spec docker.Spec
		if service == "web" {
			spec = in.Clone()
			spec.Inherit(map[string]string{"/uploads": uploads}, nil)
			_ = spec.Publish("127.0.0.1", r.s.Ports.On("tokyo-1").Blue, 8080)
		}
		spec.Config.Image = "team/web:" + tag
		spec.Config.Labels = map[string]string{"com.docker.compose.project": in.Project, "com.docker.compose.service": service}
		_, unpulled := e.Pull(t.Context(), spec.Config.Image, func(docker.PullProgress) {})
		id, _, err := e.Create(t.Context(), fmt.Sprintf("shop-%s-%d", service, n), spec)
		if err = errors.Join(unpulled, err, e.Start(t.Context(), id)); err != nil {
			t.Fatal(err)
		}
	}
	wantRunning := func(want string) {
		t.Helper()
		list, err := e.Brief(t.Context(), "com.docker.compose.project")
		var got []string
		for _, c := range list {
			if c.State == docker.Running {
				got = append(got, c.Service)
			}
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("the project runs %v (%v), want %s", got, err, want)
		}
	}
	for _, service := range []string{"web", "worker", "cron", "db"} {
		up(service, 1)
	}

	fails(t, r.act(t, "service.deploy", release("badworker")), "the worker")
	wantRunning("cron db web worker")
	r.done(t, "service.deploy", actions.Args{"image": "@live"})
	if st := r.look(t); st.Green.Engines[0].Container.ImageID != st.Blue.Engines[0].Container.ImageID {
		t.Error("@live did not deploy the project's image")
	}

	r.done(t, "service.deploy", actions.Args{"image": "2"})
	tag = "3" // someone updates the project with Compose once more
	for _, service := range []string{"web", "worker"} {
		r.remove(t, func(c *docker.Container) bool { return c.Name == "shop-"+service+"-1" })
		up(service, 1)
	}
	r.done(t, "service.swap", nil)
	wantRunning("db")
	green := r.look(t).Green.Engines[0].Container
	if got, err := services.UnnamedVolumes(t.Context(), e, green.ID); got["/uploads"] != uploads {
		t.Errorf("green has the volumes %v (%v), want that of the project", got, err)
	}

	up("cron", 2)
	r.cure(t, "a singleton runs more than once: cron")
	r.prune(t)
	r.elsewhere(t).done(t, "service.rollback", nil)
	r.wantLive(t, "3")
	if worker, err := e.Get(t.Context(), "shop-worker-1"); err != nil || worker.ImageID != r.look(t).Blue.Engines[0].Container.ImageID {
		t.Errorf("the worker came back as %+v (%v), want the image of the last update", worker, err)
	}
	wantRunning("cron db web worker")

	if err := e.Put(t.Context(), "shop-web-1", []docker.File{{Target: "/uploads/PG_VERSION", Content: "16"}}); err != nil {
		t.Fatal(err)
	}
	finds(t, r.build(t, "service.deploy", release("3")), "volume/database", actions.Block)

	r.pruneVolumes(t)
	r.remove(t, func(c *docker.Container) bool { return c.Service != "db" })
	fresh := r.build(t, "service.deploy", release("3"))
	if finds(t, fresh, "volume/carried", actions.Note); !strings.Contains(string(fresh.Params), uploads) {
		t.Errorf("with record and containers gone, the plan lacks the uploads: %s", fresh.Params)
	}
}

func TestDeployPastADeadEngine(t *testing.T) {
	t.Parallel()
	for dead, working := range map[string]string{"tokyo-2": "cron 3, worker 2, worker 3", "tokyo-1": "cron 2, worker 2, worker 3"} {
		t.Run(dead, func(t *testing.T) {
			t.Parallel()
			l, _, r := roleLab(t, roleOptions(shape{}), nil)
			r.done(t, "service.deploy", release("2"))
			back := l.Engine(dead).Refuse("GET /containers/json", 500, "the host is down", 1<<30)

			blocked := r.build(t, "service.deploy", actions.Args{"image": "3"})
			r.follow(t, blocked.Findings[slices.IndexFunc(blocked.Findings, func(f actions.Finding) bool { return f.ID() == "engine/unread" })].Advice)
			r.done(t, "service.swap", nil)
			work(t, l, "2 3", working)
			proxy := l.Proxies("web")[0]
			if got, want := proxy.Out(), r.s.Ports.On(dead).Address(fleet.Blue); !slices.Equal(got, []string{want}) {
				t.Errorf("taken out: %v, want %s", got, want)
			}

			back()
			r.wantLive(t, "3")
			r.cure(t, dead+" gets no users")
			work(t, l, "2 3", all("3"))
			if r.done(t, "service.deploy", release("4")); len(proxy.Out()) > 0 {
				t.Errorf("still taken out: %v", proxy.Out())
			}
		})
	}
}

func TestLiveImageAgainAndOldImages(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", release("3"))
	l.Lack("team/web:3")

	rec := r.done(t, "service.deploy", actions.Args{"image": "@live"})
	if want := "Ready: green 3. Still live: blue 3. To switch, run: ringside swap web"; !slices.Contains(verdict.Lines(&rec), want) {
		t.Errorf("verdict: %q, want %q", verdict.Lines(&rec), want)
	}
	r.done(t, "service.swap", nil)

	removed := steps(r.done(t, "service.retire", actions.Args{"keep-images": "2"}))
	if strings.Count(removed, "remove the image of") != 2 {
		t.Errorf("want one image to go from each engine:\n%s", removed)
	}
	if removed = steps(r.done(t, "service.retire", actions.Args{"keep-images": "1"})); strings.Contains(removed, "image of 3") {
		t.Errorf("the live image was removed:\n%s", removed)
	}
}

func TestWorkerMayRecycleItself(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	o := roleOptions(shape{verify: 3 * time.Second})
	o.Releases["team/web:recycles"] = lab.Release{Recycles: 1500 * time.Millisecond}
	_, _, r := roleLab(t, o, nil)
	r.done(t, "service.deploy", release("recycles"))
	until(t, "a restart", func() bool {
		return slices.ContainsFunc(r.look(t).Green.Engines[0].Roles, func(x deployed.Role) bool { return x.Restarts > 0 })
	})
}

func TestRetireRemovesReplacedWorkers(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{}), func(s *fleet.Service) { s.Roles = appRoles[1:2] })
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	r.done(t, "service.deploy", release("3"))
	r.done(t, "service.retire", nil)

	work(t, l, "", "worker 3, worker 3")
	if left := r.look(t).Green.Engines[0].Roles; len(left) != 1 {
		t.Errorf("green has %d workers on one engine, want only the live one", len(left))
	}
}

func TestResumeWarnsOfTheFailedWatch(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	rec := r.act(t, "service.deploy", release("badworker"))
	fails(t, rec, "the worker")

	p, err := runner.Rebuild(t.Context(), r.env, r.reg, rec, false)
	if err != nil {
		t.Fatal(err)
	}
	finds(t, p, "watch/failed-before", actions.Warn)
	if got := summary.Of(p)[0]; strings.Contains(got, "after the job") {
		t.Errorf("%q announces a job that has run", got)
	}
}
