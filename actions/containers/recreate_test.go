package containers_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// named inspects the container that has the target's name now.
func (r *rig) named(t *testing.T, target fleet.Target) *docker.Detail {
	t.Helper()
	e, _ := r.set.Engine(target.Scope)
	d, err := e.Inspect(t.Context(), target.Name)
	if err != nil {
		t.Fatal(err)
	}
	return d.Plain
}

func (r *rig) recreate(t *testing.T, target fleet.Target, args actions.Args) actions.RunRecord {
	t.Helper()
	id, err := r.Start(t.Context(), r.build(t, "container.recreate", args, target), confirmed)
	return r.ended(t, id, err)
}

func (r *rig) rollBack(t *testing.T, run actions.RunRecord) actions.RunRecord {
	t.Helper()
	id, err := r.Rollback(t.Context(), run.ID, confirmed)
	return r.ended(t, id, err)
}

func (r *rig) isBack(t *testing.T, old fleet.Target) {
	t.Helper()
	e, _ := r.set.Engine(old.Scope)
	left, err := e.Labelled(t.Context(), "ringside.recreated")
	left = slices.DeleteFunc(left, func(c *docker.Container) bool { return !strings.HasPrefix(c.Name, old.Name) })
	if c := r.named(t, old); c.ID != old.ID || c.State != docker.Running || c.Policy != "always" || err != nil || len(left) > 0 {
		t.Fatalf("the old container is not back: %+v; left: %v, %v", c.Container, left, err)
	}
}

func labWithOld(t *testing.T) (*lab.Lab, *rig, fleet.Target) {
	l, r := newLab(t)
	id := l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "db", Image: image, Policy: "always", Env: []string{"DB_PASSWORD=hunter2-hunter2"}, Networks: []string{"back", "front"},
		Mounts: []lab.MountSpec{{Name: strings.Repeat("a", 64), Target: "/data"}}})
	return l, r, fleet.Target{Kind: fleet.KindContainer, Scope: "tokyo-1", ID: id, Name: "db", Environment: "development"}
}

func TestRecreate(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	if _, err := r.reg.Build(t.Context(), r.env, "container.recreate", []fleet.Target{old}, nil); !errors.Is(err, actions.ErrNothingToDo) {
		t.Fatalf("without a newer image: %v", err)
	}
	l.Engine("tokyo-1").Refuse("GET /distribution/*", http.StatusInternalServerError, "connection refused", 1)
	if _, err := r.reg.Build(t.Context(), r.env, "container.recreate", []fleet.Target{old}, nil); err == nil || errors.Is(err, actions.ErrNothingToDo) {
		t.Fatalf("with the registry down: %v", err)
	}
	l.Push(image)
	before := r.named(t, old)
	run := r.recreate(t, old, actions.Args{"verify": "0"})
	after := r.named(t, old)
	if run.Status != actions.Succeeded || after.ImageID == before.ImageID || after.State != docker.Running || after.Policy != "always" ||
		!slices.Equal(after.MountList, before.MountList) || !slices.Equal(after.Networks, before.Networks) {
		t.Fatalf("%s %s\n%+v\n%+v", run.Status, run.Error, after.Container, after.MountList)
	}
	// Inspect masks a password once it is known, so read the real value another way.
	e, _ := r.set.Engine(old.Scope)
	if o, err := e.Original(t.Context(), after.ID); err != nil {
		t.Fatal(err)
	} else if env := o.Successor(image, nil).Config.Env; !slices.Equal(env, []string{"DB_PASSWORD=hunter2-hunter2"}) {
		t.Fatalf("the new container has the variables %q", env)
	}
	if aside := r.get(t, old); aside.State != docker.Exited || aside.Policy != "no" || bytes.Contains(run.Params, []byte("hunter2")) {
		t.Fatalf("%+v\n%s", aside, run.Params)
	}
	r.rollBack(t, run)
	r.isBack(t, old)
}

// Promise (way back): If any step of a recreate fails, the old container runs again under its name.
func TestRecreateFailsSafely(t *testing.T) {
	t.Parallel()
	for _, call := range []string{"POST /containers/create", "POST /networks/*/connect", "POST /containers/*/stop", "POST /containers/*/update", "POST /containers/*/rename", "POST /containers/*/start"} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			l, r, old := labWithOld(t)
			l.Push(image)
			l.Engine("tokyo-1").Refuse(call, http.StatusInternalServerError, "no", 1)
			run := r.recreate(t, old, actions.Args{"verify": "0"})
			if run.Status == actions.Succeeded {
				t.Fatalf("%+v", run)
			}
			r.isBack(t, old)
			if run = r.recreate(t, old, actions.Args{"verify": "0"}); run.Status != actions.Succeeded {
				t.Fatalf("%+v", run)
			}
		})
	}
}

// A killed run is resumed by rebuilding its plan and skipping the steps that are done.
func TestRecreateResumesAfterEveryStep(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	first := r.build(t, "container.recreate", actions.Args{"verify": "0"}, old)
	for killedAt := range len(first.Steps) + 1 {
		p, err := runner.Rebuild(t.Context(), r.env, r.reg, actions.RunRecord{Kind: first.Kind, Params: first.Params}, false)
		if err != nil {
			t.Fatal(err)
		}
		for i, s := range p.Steps {
			if done, _ := s.Done(t.Context()); done != (i < killedAt && !s.Looks) {
				t.Fatalf("after %d steps, %q is done: %v", killedAt, s.Name, done)
			}
		}
		if killedAt < len(p.Steps) {
			if err := p.Steps[killedAt].Do(t.Context(), quiet{}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

type quiet struct{}

func (quiet) Detail(string, ...any)       {}
func (quiet) Log(string, ...any)          {}
func (quiet) Amount(int64, int64, string) {}
func (quiet) Note(actions.Notes)          {}
func (quiet) SaveLog([]string) error      { return nil }

func TestRecreateDoesNotRollBackToNothing(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	run := r.recreate(t, old, actions.Args{"verify": "0"})
	l.Engine("tokyo-1").Remove(r.get(t, old).Name)
	if run = r.rollBack(t, run); run.Status == actions.RolledBack || r.named(t, old).State != docker.Running {
		t.Fatalf("%+v", run)
	}
}

func TestRealRecreateAndAttach(t *testing.T) {
	address := os.Getenv("RINGSIDE_TEST_ENGINE_B")
	if address == "" || os.Getenv("RINGSIDE_TEST_ALL") != "1" {
		t.Skip("needs RINGSIDE_TEST_ALL=1 and the engines of .ci/engines")
	}
	cli := func(in string, args ...string) string {
		const debiansClient = "/usr/bin/docker" // a current one refuses --mac-address for an engine as old as Debian's
		c := exec.Command(debiansClient, append([]string{"-H", address}, args...)...)
		c.Stdin, c.Env = strings.NewReader(in), append(os.Environ(), "DOCKER_BUILDKIT=0")
		var out bytes.Buffer
		c.Stderr = &out
		id, err := c.Output()
		if err != nil {
			t.Errorf("docker %v: %v\n%s", args, err, &out)
		}
		return strings.TrimSpace(string(id))
	}
	for tag, more := range map[string]string{"1": `CMD ["-every", "1h"]`, "2": `CMD ["-every", "50ms"]`, "bad": `CMD ["-no-such-flag"]`} {
		cli("FROM "+image+"\nENV VERSION="+tag+"\nLABEL version="+tag+"\nVOLUME /data\n"+more, "build", "-q", "-t", "recreate:"+tag, "-")
		defer cli("", "rmi", "recreate:"+tag)
	}
	for _, n := range []string{"recreate-a", "recreate-b"} {
		cli("", "network", "create", n)
		defer cli("", "network", "rm", n)
	}
	old := fleet.Target{Kind: fleet.KindContainer, Scope: "b", Name: "recreate", Environment: "development"}
	old.ID = cli("", "run", "-d", "--name", old.Name, "--restart", "always", "-e", "OWN=1", "-l", "own=1", "-m", "64m", "--network", "recreate-a", "--network-alias", "db",
		"-v", "/scratch", "--mount", "type=volume,dst=/cache", "-v", t.TempDir()+":/host:ro", "--tmpfs", "/run", "--mac-address", "02:11:22:33:44:55", "recreate:1")
	defer cli("", "rm", "-fv", old.ID)
	cli("", "network", "connect", "recreate-b", old.ID)
	r := newRig(t, []fleet.Engine{{Name: "b", Environment: "development", Address: address}})
	before := r.named(t, old)

	if run := r.recreate(t, old, actions.Args{"image": "recreate:bad", "verify": "1m"}); run.Status == actions.Succeeded {
		t.Errorf("a container that crashes: %+v", run)
	}
	r.isBack(t, old)

	run := r.recreate(t, old, actions.Args{"image": "recreate:2", "verify": "0"})
	after := r.named(t, old)
	source := func(a, b docker.Mount) bool {
		return a.Source == b.Source && a.Target == b.Target && a.ReadOnly == b.ReadOnly
	}
	if run.Status != actions.Succeeded || !slices.EqualFunc(after.MountList, before.MountList, source) || after.Limits != before.Limits || after.Hostname != before.Hostname ||
		!slices.Equal(after.Networks, before.Networks) || !slices.Contains(after.NetworkList[0].Aliases, "db") || after.NetworkList[0].MAC != "02:11:22:33:44:55" || after.Cmd[1] != "50ms" || after.Labels["own"]+after.Labels["version"] != "12" ||
		!slices.Contains(after.Env, docker.EnvVar{Name: "VERSION", Value: "2"}) || !slices.Contains(after.Env, docker.EnvVar{Name: "OWN", Value: "1"}) {
		t.Errorf("%+v\n%s", run, after.Raw)
	}

	e, _ := r.set.Engine("b")
	keys, typing := io.Pipe()
	if err := e.AttachTo(t.Context(), after.ID, docker.Attachment{In: keys, Out: closing{typing}, Opened: func(bool) {}}); err != nil || r.named(t, old).State != docker.Running {
		t.Errorf("attach: %v", err)
	}

	fresh := old
	fresh.ID = after.ID
	cli("", "stop", fresh.ID)
	early := r.build(t, "container.start", nil, fresh)
	cli("", "start", old.ID)
	id, err := r.Start(t.Context(), early, confirmed)
	if start := r.ended(t, id, err); start.Status != actions.Failed || cli("", "inspect", "-f", "{{.State.Running}}", fresh.ID) != "false" {
		t.Errorf("both run on the same volumes: %+v", start)
	}
	cli("", "stop", old.ID)
	cli("", "start", fresh.ID)
	r.rollBack(t, run)
	r.isBack(t, old)
}

// closing detaches from the container as soon as there is any output.
type closing struct{ io.Closer }

func (c closing) Write(p []byte) (int, error) { return len(p), c.Close() }

// Promise (way back): A container counts as restored only if no stop is in progress and it stays up, also after a kill.
func TestRollbackOfAKilledStop(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"container.recreate", "container.stop"} {
		for status, restarts := range map[actions.Status]bool{actions.Running: true, actions.Failed: true, actions.Succeeded: false} {
			l, r, old := labWithOld(t)
			l.Push(image)
			before := r.get(t, old).Started
			p := r.build(t, kind, nil, old)
			at := slices.IndexFunc(p.Steps, func(s actions.Step) bool { return strings.HasPrefix(s.Name, "stop") })
			p.Recorded = make([]actions.StepRecord, len(p.Steps))
			p.Recorded[at] = actions.StepRecord{Status: status, Acted: true, Started: time.Now()}
			if undone, _ := p.Steps[at].Undone(t.Context()); undone && restarts {
				t.Errorf("%s, %s: a container that may be stopping counts as restored", kind, status)
			}
			if kind == "container.recreate" { // it is watched for seconds, unless it exits
				ctx, cancel := context.WithCancel(t.Context())
				failed := make(chan error, 1)
				go func() { failed <- p.Steps[at].Undo(ctx, quiet{}) }()
				for c := r.get(t, old); restarts && (!c.Started.After(before) || c.State != docker.Running); c = r.get(t, old) {
					time.Sleep(5 * time.Millisecond)
				}
				cancel()
				err := <-failed
				if undone, _ := p.Steps[at].Undone(t.Context()); err == nil || undone {
					t.Errorf("%s: it counts as restored before it has stayed up", status)
				}
				continue
			}
			if err := p.Steps[at].Undo(t.Context(), quiet{}); err != nil {
				t.Fatal(err)
			}
			if undone, err := p.Steps[at].Undone(t.Context()); !undone || r.get(t, old).Started.After(before) != restarts {
				t.Errorf("%s: undone: %v, %v; started %v, before %v", status, undone, err, r.get(t, old).Started, before)
			}
		}
	}
}

func TestRecreateWithASharedNetwork(t *testing.T) {
	t.Parallel()
	l, r, vpn := labWithOld(t)
	guest := vpn
	guest.Name, guest.ID = "guest", l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "guest", Image: "busybox:1.36", Networks: []string{"container:" + vpn.ID}})
	l.Push(image)
	r.look(t)
	for _, kind := range []string{"container.recreate", "container.stop", "container.restart"} {
		if got := said(r.build(t, kind, nil, vpn).Findings); !strings.Contains(got, "warn dependents: cuts off the containers that share its network (guest)") {
			t.Errorf("%s:\n%s", kind, got)
		}
	}
	r.state = nil
	r.recreate(t, vpn, actions.Args{"verify": "0"})
	l.Engine("tokyo-1").Remove(r.get(t, vpn).Name)
	run := r.recreate(t, guest, actions.Args{"verify": "0"}) // there is no newer image
	if c := r.named(t, guest); run.Status != actions.Succeeded || c.Joins.Network != r.named(t, vpn).ID {
		t.Fatalf("%s %s: it joins %s", run.Status, run.Error, c.Joins.Network)
	}
	if run = r.rollBack(t, run); run.Status == actions.RolledBack || r.named(t, guest).State != docker.Running {
		t.Errorf("it was given up for a container that cannot start: %+v", run)
	}
}

func TestTheKeptContainerIsNotStartedBesideTheNewOne(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	if p := r.build(t, "container.restart", nil, fresh, old); len(p.Targets) != 1 || p.Targets[0].ID != fresh.ID || !strings.Contains(said(p.Findings), "db uses the same volumes; skipped") {
		t.Errorf("%v\n%s", p.Targets, said(p.Findings))
	}
	if _, err := r.reg.Build(t.Context(), r.env, "container.start", []fleet.Target{old}, nil); err == nil || errors.Is(err, actions.ErrNothingToDo) {
		t.Errorf("start: %v", err)
	}
	l.Engine("tokyo-1").Remove("db")
	r.build(t, "container.start", nil, old)
}

// Promise (data): A recreate stops before it touches the container if the new image changes a data path that the plan did not show.
func TestRecreateAcceptsOnlyTheChangesThatItShowed(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	const next = "ringside-test/app:v2"
	l.Push(next)
	args := actions.Args{"image": next, "verify": "0"}
	blind := r.build(t, "container.recreate", args, old)
	l.Engine("tokyo-1").AddImage(lab.ImageSpec{Ref: next, Volume: "/data/v2"})
	before := r.get(t, old).Started
	id, err := r.Start(t.Context(), blind, confirmed)
	if run := r.ended(t, id, err); run.Status != actions.Failed || !r.get(t, old).Started.Equal(before) {
		t.Fatalf("%+v", run)
	}
	r.isBack(t, old)
	if got := said(r.build(t, "container.recreate", args, old).Findings); !strings.Contains(got, "warn change: may not find its data: gets a new, empty volume at /data/v2") {
		t.Error(got)
	}
	if run := r.recreate(t, old, args); run.Status != actions.Succeeded {
		t.Errorf("%+v", run)
	}
}

func TestRecreateWarnsOfALostPin(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	old.Name, old.ID = "pinned", l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "pinned", Image: image + "@" + r.get(t, old).Digest})
	l.Push(image)
	if got := said(r.build(t, "container.recreate", nil, old).Findings); !strings.Contains(got, "warn image: is pinned to sha256:") || !strings.Contains(got, "becomes "+image) {
		t.Error(got)
	}
}

// A stop that got no answer may still end the container after the rollback.
func TestRecreateSeesAnUnansweredStopThrough(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	before := r.named(t, old).Started
	arrived, release := l.Engine("tokyo-1").Hold("POST /containers/*/stop")
	id, err := r.Start(t.Context(), r.build(t, "container.recreate", actions.Args{"verify": "0"}, old), confirmed)
	if err != nil {
		t.Fatal(err)
	}
	<-arrived
	r.Cancel(id)
	undoing := func(s actions.StepRecord) bool { return s.Key == "stop" && s.Undoing }
	for run := r.Live()[0]; run.Alive && !slices.ContainsFunc(run.Steps, undoing); run = r.Live()[0] {
		time.Sleep(5 * time.Millisecond)
	}
	release()
	run := r.ended(t, id, nil)
	r.isBack(t, old)
	if !r.named(t, old).Started.After(before) || !strings.Contains(run.Error, "restored") {
		t.Errorf("it was not started after the stop had ended: %s", run.Error)
	}
}
