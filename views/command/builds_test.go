//go:build linux

package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// twoServices returns a lab in which "web" and "api" have release 1 live on blue. Tests
// that use it do not run in parallel: while Packer and Puppet are running, the lab's proxy
// can take longer than the few seconds allowed for a switch.
func twoServices(t *testing.T) *bench {
	t.Helper()
	return twoServicesOn(t, "")
}

// twoServicesOn also labels web's release with the digest of its base, if one is given.
func twoServicesOn(t *testing.T, baseDigest string) *bench {
	t.Helper()
	o := lab.Options{Seed: 1, Engines: []lab.EngineOptions{{Name: "e", Environment: "verification", PullTakes: time.Millisecond}}}
	for _, name := range []string{"web", "api"} {
		o.Engines[0].Containers = append(o.Engines[0].Containers, lab.ContainerSpec{Name: name + "-blue", Image: "team/" + name + ":1",
			Labels: map[string]string{fleet.LabelService: name, fleet.LabelColour: "blue", fleet.LabelImage: "team/" + name + ":1"}})
		o.Services = append(o.Services, lab.ServiceOptions{Name: name, Engines: []string{"e"}, Image: "team/" + name, Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 1, Within: time.Minute}, Verify: time.Millisecond, Drain: time.Millisecond})
	}
	if baseDigest != "" {
		o.Engines[0].Containers[0].Labels[fleet.LabelBaseDigest] = baseDigest
	}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	l.Lack("team/web:2")
	l.Lack("team/api:2")
	return builderOn(t, l)
}

// builderOn returns a bench with a build for each service, and a Packer that never pauses.
func builderOn(t *testing.T, l *lab.Lab) *bench {
	dir := t.TempDir()
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}}
	b.change = func(f *fleet.Fleet) {
		p, err := l.AddBuilds(f)
		if err != nil {
			t.Error(err)
		}
		p.Pause, b.builder = func(context.Context, string) error { return nil }, p
	}
	return b
}

func (b *bench) says(t *testing.T, code int, line string, parts ...string) string {
	t.Helper()
	r := b.line(t, line+" --read-timeout 1m")
	for _, part := range append(parts, "") {
		if r.code != code || !strings.Contains(r.out+r.err, part) {
			t.Fatalf("%s: want exit %d and %q: %+v", line, code, part, r)
		}
	}
	return r.out
}

// live checks the colour and version of each service, and that a built image is referenced
// by digest.
func (b *bench) live(t *testing.T, want string) {
	t.Helper()
	var got []string
	for _, s := range decode(t, b.says(t, 0, "services list -o json")) {
		got = append(got, fmt.Sprint(s["service"], " ", s["live"], " ", s["version"]))
		if s["live"] == "green" {
			b.says(t, 0, fmt.Sprint("builds show -o json ", s["service"]), s["digest"].(string))
		}
	}
	if strings.Join(got, ", ") != want {
		t.Fatalf("live: %q, want %q", got, want)
	}
}

func (b *bench) lastRun(t *testing.T) string {
	return decode(t, b.says(t, 0, "runs list -o json"))[0]["id"].(string)
}

func TestBuild(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	b.says(t, cli.ExitUsage, "build nope", `there is no build "nope"`)
	b.says(t, cli.ExitUsage, "build storage-node --swap", "nothing to deploy to")
	b.says(t, 0, "build web --image-tag 2 -y", "to deploy it: ringside demo deploy web team/web:2@sha256:")
	b.says(t, 0, "runs show --logs "+b.lastRun(t), "Build log", "make -C /src/web install")
	b.says(t, 0, "builds show web", "base      debian:12.9 sha256:")
	b.says(t, cli.ExitPlanned, "build web --image-tag 2 --dry-run", "last time", "replaces team/web:2")
	if r := b.typed(t, "no\n", "build", "web", "--image-tag", "2", "--swap", "--read-timeout", "1m"); !strings.Contains(strings.ToLower(strings.ReplaceAll(r.err, `"`, "")), "type web") {
		t.Errorf("it does not ask for the name of the service: %+v", r)
	}
	b.says(t, 0, "build storage-node -y", "storage-node.qcow2 has sha256")
	if rows := decode(t, b.says(t, 0, "builds images -o json")); len(rows) != 2 || len(rows[0]["sha256"].(string)) != 64 {
		t.Errorf("machine images: %v", rows)
	}
	b.live(t, "web blue 1, api blue 1")
}

func TestRebuildStopsAtTheFirstBadService(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	add := b.change
	b.change = func(f *fleet.Fleet) {
		add(f)
		f.Services[1].Gate.Command = []string{"false"}
	}
	b.says(t, cli.ExitFailed, "build rebuild web api --image-tag 2 -y --reason cve", "gate command false")
	b.live(t, "web green 2, api blue 1")
	b.says(t, 0, "services history web", "deploy and swap", "done")
	b.says(t, 0, "runs rollback -y --reason test "+b.lastRun(t))
	b.live(t, "web blue 1, api blue 1")
}

// Promise (way back): The rollback of a rebuild is refused if an old colour can no longer serve its users.
func TestRebuildRollbackNeedsTheOldColours(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	b.says(t, 0, "build rebuild web api --image-tag 2 -y --reason cve")
	run := b.lastRun(t)
	b.says(t, 0, "retire web -y --reason test --override test")
	b.says(t, cli.ExitBlocked, "runs rollback -y --reason test "+run, "blue is not ready for users")
	b.live(t, "web green 2, api green 2")
}

// building starts a run that builds web and then swaps, and pauses it in Packer. It returns
// the run, and a function that lets the run continue and returns its result.
func (b *bench) building(t *testing.T, env map[string]string) (run string, wait func() result) {
	building, finish, ended := make(chan struct{}), make(chan struct{}), make(chan result)
	slow := &bench{lab: b.lab, env: env}
	slow.change = func(f *fleet.Fleet) {
		p, _ := b.lab.AddBuilds(f)
		hold := sync.OnceFunc(func() { close(building); <-finish })
		p.Pause, slow.builder = func(context.Context, string) error { hold(); return nil }, p
	}
	go func() { ended <- slow.line(t, "build web --image-tag 3 --swap -y --reason test --read-timeout 1m") }()
	select {
	case <-building:
	case r := <-ended:
		t.Fatalf("%+v", r)
	}
	wait = sync.OnceValue(func() result { close(finish); return <-ended })
	t.Cleanup(func() { wait() })
	return (&bench{lab: b.lab, env: env}).lastRun(t), wait
}

// Promise (way back): A run that is still building does not block the rollback of its service, and does not deploy afterwards.
func TestRollbackWhileBuilding(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	b.says(t, 0, "build rebuild web --image-tag 2 -y --reason cve")
	run, wait := b.building(t, b.env)
	b.says(t, cli.ExitBlocked, "swap web -y --reason test", "locked by")
	b.says(t, 0, "rollback web -y --reason test", "the rollback runs first")
	if r := wait(); r.code != cli.ExitFailed || !strings.Contains(r.err, "failed: stopped: it gave way to a rollback") || strings.Contains(r.err, "ledger") || strings.Contains(r.err, "stay locked") {
		t.Errorf("%+v", r)
	}
	b.says(t, 0, "runs show "+run, "it gave way to a rollback")
	if r := b.line(t, "runs resume -y --reason test --read-timeout 1m "+run); r.code == 0 {
		t.Errorf("a resume replaced the live colour: %+v", r)
	}
	b.live(t, "web blue 1, api blue 1")
}

// The build has its own ledger, as it would on another machine.
func TestRollbackWhileSomebodyElseIsBuilding(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for _, back := range []string{"rollback web", "runs rollback "} {
		t.Run(back, func(t *testing.T) {
			b := twoServices(t)
			if b.says(t, 0, "build rebuild web --image-tag 2 -y --reason cve"); back != "rollback web" {
				back += b.lastRun(t)
			}
			_, wait := b.building(t, map[string]string{"HOME": b.env["HOME"], "XDG_STATE_HOME": t.TempDir()})
			b.says(t, cli.ExitBlocked, "swap web -y --reason test", "locked by")
			b.says(t, cli.ExitPlanned, "rollback web --dry-run -o json", "the rollback runs first")
			b.says(t, 0, back+" -y --reason test")
			wantResult(t, wait(), cli.ExitFailed, "it gave way to a rollback of web")
			b.live(t, "web blue 1, api blue 1")
		})
	}
}

func TestBuildDoesNotDeployWithoutCheckingItsLock(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	_, wait := b.building(t, b.env)
	b.lab.Engine("e").Refuse("GET /containers/ringside-lock-web/json", 500, "too busy", 1)
	wantResult(t, wait(), cli.ExitFailed, "cannot tell whether this run still holds the lock")
	b.live(t, "web blue 1, api blue 1")
}

func TestRollbackTakesOverFromABuildThatDeploys(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for _, machine := range []string{"same", "other"} {
		t.Run(machine, func(t *testing.T) {
			b := twoServices(t)
			b.says(t, 0, "build rebuild web --image-tag 2 -y --reason cve")
			env := b.env
			if machine == "other" {
				env = map[string]string{"HOME": b.env["HOME"], "XDG_STATE_HOME": t.TempDir()}
			}

			_, wait := b.building(t, env)
			arrived, release := b.lab.Engine("e").Hold("POST /containers/*/start")
			defer release()
			ended := make(chan result, 1)
			go func() { ended <- wait() }()
			select {
			case <-arrived:
			case r := <-ended:
				t.Fatalf("%+v", r)
			}

			b.says(t, 0, "rollback web -y --reason test", "takes over")
			wantResult(t, <-ended, cli.ExitFailed, "took over")
			b.live(t, "web green 2, api blue 1")
		})
	}
}

// The run that deploys last has the older ID.
func TestRollbackAfterAnOlderRunWasResumed(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := twoServices(t)
	add := b.change
	b.change = func(f *fleet.Fleet) {
		add(f)
		b.builder.(*lab.Packer).Pause = func(context.Context, string) error { return errors.New("no mirror") }
	}
	b.says(t, cli.ExitFailed, "build web --image-tag 3 --swap -y --reason test")
	older := b.lastRun(t)
	b.change = add
	b.says(t, 0, "build web --image-tag 2 --swap -y --reason test")
	b.says(t, 0, "build web --image-tag 4 --swap -y --reason test")
	b.says(t, 0, "retire web -y --reason test --override test")
	b.says(t, 0, "runs resume -y --reason test "+older)
	b.live(t, "web green 3, api blue 1")
	b.says(t, 0, "rollback web -y --reason test")
	b.live(t, "web blue 4, api blue 1")
}

func TestRebuildOnAFlawedBase(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	add, flawed := b.change, "debian:12.9"
	b.change = func(f *fleet.Fleet) { add(f); fleet.FlawedBases.Set(f, fleet.Base{Name: "CVE-1", Image: flawed}) }
	b.says(t, 0, "build web --image-tag 2 -y --reason test", "the flawed base CVE-1")
	flawed = fmt.Sprint("debian@", decode(t, b.says(t, 0, "builds show web -o json"))[0]["base_digest"])
	b.says(t, cli.ExitBlocked, "build rebuild web -y --reason cve", "the flawed base CVE-1")
	flawed = "debian@sha256:" + strings.Repeat("0", 64)
	b.says(t, cli.ExitPlanned, "build rebuild web --dry-run")
	b.lab.Lack("debian:12.9")
	b.says(t, cli.ExitPlanned, "build rebuild web --dry-run -o json", "cannot tell whether debian:12.9 is the flawed base CVE-1")
}

func TestRebuildNamesTheServiceWhoseBaseIsUnchanged(t *testing.T) {
	t.Parallel()
	b := twoServices(t)
	b.says(t, 0, "build web --image-tag 2 -y")
	baseDigest := fmt.Sprint(decode(t, b.says(t, 0, "builds show web -o json"))[0]["base_digest"])

	b = twoServicesOn(t, baseDigest)
	b.says(t, 0, "build rebuild web api --image-tag 2 -y --reason cve", "No base has changed for web:")
}

// labFleet is what a child process needs to know about a lab.
type labFleet struct {
	Engines  []fleet.Engine
	Services []fleet.Service
	Builds   []fleet.Build
}

// TestBuildAndSwapKilled kills Ringside at various points in a run that builds, deploys and
// swaps.
func TestBuildAndSwapKilled(t *testing.T) {
	if args := os.Getenv("RINGSIDE_TEST_CHILD"); args != "" {
		a := newApp(cli.Options{Args: strings.Fields(args)})
		if l := new(labFleet); json.Unmarshal([]byte(os.Getenv("RINGSIDE_TEST_LAB")), l) == nil {
			a.Embedded = &cli.Embedded{Fleet: &fleet.Fleet{Engines: l.Engines, Services: l.Services}, Dir: filepath.Join(os.Getenv("XDG_STATE_HOME"), "ringside")}
			fleet.Builds.Set(a.Embedded.Fleet, l.Builds...)
		}
		a.Stores.SharedLedger = mortal{a.Stores.Ledger(), os.Getenv("RINGSIDE_TEST_POINT")}
		os.Exit(execute(t, a))
	}
	points := []string{"before done: switch haproxy to green"}
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		points = nil
		for _, step := range []string{"build web with packer", "push team/web:2", "check that no rollback came first", "gate of green: 35 good test requests in a row", "switch haproxy to green"} {
			points = append(points, "after running: "+step, "before done: "+step, "after done: "+step)
		}
	}
	for _, point := range points {
		for then, want := range map[string]string{"resume": "web green 2, api blue 1", "rollback": "web blue 1, api blue 1"} {
			t.Run(point+", "+then, func(t *testing.T) {
				w, b := newWorkshop(t), twoServices(t)
				b.env["XDG_STATE_HOME"] = w.dir
				f := b.lab.Fleet()
				b.change(f)
				b.lab.Engine("e").AddImage(lab.ImageSpec{Ref: "made:1", Base: "debian:12.9"})
				text, _ := json.Marshal(labFleet{f.Engines, f.Services, fleet.Builds.Of(f)})
				w.env = append(w.env, "RINGSIDE_TEST_LAB="+string(text))
				w.write("bin/docker", "#!/bin/sh\n")
				w.write("bin/packer", `#!/bin/sh
echo '{"builds": [{"builder_type": "docker", "artifact_id": "made:1"}]}' >packer-manifest.json`)
				cmd, out := w.child("build web --image-tag 2 --swap -y --reason test", point)
				if cmd.Run(); cmd.ProcessState.ExitCode() != -1 {
					t.Fatalf("it was not killed:\n%s", out)
				}
				before := w.latest()
				b.says(t, 0, "runs "+then+" -y --reason test "+b.lastRun(t))
				b.live(t, want)
				if after := w.latest(); before["state"] == "built" && after["began"] != before["began"] {
					t.Errorf("it was built twice: %v, %v", before, after)
				}
				if all := decode(t, b.says(t, 0, "containers list -o json")); then == "rollback" && len(all) != 2 {
					t.Errorf("containers after the rollback: %v", all)
				}
			})
		}
	}
}

// script replaces Packer with a shell script.
func (w *workshop) script(text string) {
	w.write("bin/packer", "#!/bin/sh\n"+text)
	w.template(nullBuilder, "")
}

func TestBuildFloods(t *testing.T) {
	if os.Getenv("RINGSIDE_REQUIRE_PACKER")+os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("set RINGSIDE_TEST_ALL=1")
	}
	w := newWorkshop(t)
	w.script(`yes "1,,ui,say,$(printf %090d 0)" | head -n 1000000; head -c 100000000 /dev/zero; echo; echo the end; exit 1`)
	cmd, out := w.child("build x -y", "")
	cmd.Run()
	if peak := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss; !strings.Contains(out.String(), "(a line of 97656 KB was omitted)") || out.Len() > 1<<20 {
		t.Errorf("%d bytes: %.500s", out.Len(), out)
	} else {
		t.Logf("peak memory: %d MB; CPU: %v", peak>>10, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
	}
	if w.ended("failed"); len(w.want(0, "runs show --logs "+w.latest()["run"].(string), "the end")) > 1<<20 {
		t.Error("the run keeps too much")
	}
}

// Promise (bounds): A build that is killed together with its supervisor is cleaned up by the next one.
func TestBuildAfterAPowerCut(t *testing.T) {
	w := newWorkshop(t)
	w.script(`[ ! -e $WORKSHOP/supervisor ] || exit 7; mktemp; echo $PPID >$WORKSHOP/supervisor; exec sleep 600`)
	cmd, _ := w.child("build x -y", "")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w.until("the build", w.runs("sleep 600"))
	w.want(0, "builds list", "running")
	cmd.Process.Signal(syscall.SIGSTOP)
	w.sh(`until grep -q '^State:.T' /proc/$1/status; do :; done; kill -9 $(cat supervisor) $1`, fmt.Sprint(cmd.Process.Pid))
	cmd.Wait()
	if r := w.latest(); r["state"] != "killed" || w.left() == "" {
		t.Fatalf("%v; left: %s", r, w.left())
	}
	w.want(cli.ExitFailed, "build x -y", "exit status 7")
	w.ended("failed")
}

// start runs a command in the background, and returns once the file "awaited" exists.
func (w *workshop) start(cmd *exec.Cmd) {
	w.t.Helper()
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.until("the build", w.has("awaited"))
}

func (w *workshop) has(name string) func() bool {
	return func() bool { _, err := os.Stat(filepath.Join(w.dir, name)); return err == nil }
}

// await defines a shell function that creates "awaited" and waits for the file "go".
const await = `await() { touch $WORKSHOP/awaited; until [ -e $WORKSHOP/go ] || [ ! -e $WORKSHOP ]; do echo waiting; sleep 0.1; done; }; `

func TestNextBuildLetsAKilledOneCleanUp(t *testing.T) {
	w := newWorkshop(t)
	w.script(await + `[ ! -e $WORKSHOP/awaited ] || exit 7; trap 'await; touch $WORKSHOP/cleaned; exit' INT; touch $WORKSHOP/awaited; while :; do sleep 0.1; done`)
	first, _ := w.child("build x -y", "")
	w.start(first)
	first.Process.Kill()
	first.Wait()
	next, out := w.child("build x -y", "")
	said := new(stream)
	next.Stderr = said
	w.start(next)
	w.until("the next build", func() bool {
		return strings.Contains(said.String(), "waiting for an earlier build") || strings.Contains(said.String(), "exit status 7")
	})
	w.write("go", "")
	if next.Wait(); !w.has("cleaned")() || !strings.Contains(said.String(), "exit status 7") {
		t.Errorf("the first one was cut short, or the next did not run:\n%s%s", said, out)
	}
	w.ended("failed")
}

// A build that is running when the SSH session is lost still finishes.
func TestBuildOutlastsItsSession(t *testing.T) {
	for _, lost := range []string{"pipe", "terminal"} {
		t.Run(lost, func(t *testing.T) {
			if lost == "terminal" && os.Getenv("RINGSIDE_TEST_ALL") == "" {
				t.Skip("set RINGSIDE_TEST_ALL=1")
			}
			w := newWorkshop(t)
			w.script(await + `await; echo '{"builds": [{"builder_type": "openstack", "artifact_id": "1"}]}' >packer-manifest.json; echo finished`)
			cmd, _ := w.child("build x -y", "")
			labtest.WithoutTerminal(cmd)
			cmd.Stderr = nil
			pipe, _ := cmd.StderrPipe()
			if lost == "pipe" {
				pipe.Close()
				w.start(cmd)
				run := w.latest()["run"].(string)
				w.until("a line that it cannot print", func() bool {
					return strings.Contains(w.want(0, "runs show "+run), "waiting") || w.latest()["state"] != "running"
				})
			} else {
				w.start(cmd)
				go io.Copy(io.Discard, pipe)
				for range 2 { // longer than Ringside waits for any other step
					cmd.Process.Signal(syscall.SIGHUP)
					time.Sleep((cli.TidyTime + cli.SafePoint + cli.SignalPatience + 5*time.Second) / 2)
				}
			}
			w.write("go", "")
			cmd.Wait()
			w.ended("built")
			w.want(0, "runs list -o json", `"status":"done"`)
		})
	}
}

func TestSandboxFromABuild(t *testing.T) {
	w := newWorkshop(t)
	w.script(`echo '{"builds": [{"builder_type": "amazon-ebs", "artifact_id": "east:ami-1,west:ami-2"}]}' >packer-manifest.json`)
	w.write("ringside.yaml", `environment: verification
builds: [{name: x, packer: src/x.json}]
clouds: [{name: c, aws: default, region: west, endpoint: "http://127.0.0.1:1"}]
sandboxes: [{name: vm, cloud: c, image: "build:x", size: t3.large}]`)
	w.want(cli.ExitUsage, "sandbox up vm --dry-run", "x has no machine image yet")
	w.want(0, "build x -y")
	w.want(cli.ExitFailed, "check", "an instance (ami-2, t3.large)") // the cloud does not answer
}

func TestBuildReachesAnotherSite(t *testing.T) {
	const near, far = "registry.tyo.example:5000/team/worker", "registry.sha.example:5000/team/worker"
	l, err := lab.Start(lab.Options{Seed: 1, Sites: true, Engines: []lab.EngineOptions{{Name: "t", Site: "tokyo"}, {Name: "s", Site: "shanghai", PullTakes: time.Millisecond}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"s"}, Image: near, Images: map[string]string{"shanghai": far}, Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 1, Within: time.Minute}}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	b := builderOn(t, l)
	if os.Getenv("RINGSIDE_TEST_ALL") != "" { // slow: copies 54 MB
		b.says(t, 0, "build web --image-tag 2 --deploy -y --reason test", "copy team/worker:2 to shanghai")
		pushed, _ := l.Registry("tokyo").Digest("team/worker", "2")
		b.says(t, 0, "services list -o json", `"other_digest":"`+pushed+`"`)
	}
	b.says(t, cli.ExitPlanned, "build web --image-tag 3 --deploy --dry-run", "copy team/worker:3 to shanghai")
	add := b.change
	b.change = func(f *fleet.Fleet) { add(f); f.Syncs = nil }
	b.says(t, cli.ExitBlocked, "build web --image-tag 3 --deploy --dry-run", "no sync copies")
}
