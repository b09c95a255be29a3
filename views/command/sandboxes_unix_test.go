//go:build unix

package command

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/base/shellquote"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/sandbox"
)

// workplace is a working directory in which a shell can run this program as ringside.
type workplace struct {
	t   *testing.T
	dir string
}

func newWorkplace(t *testing.T, files map[string]string) workplace {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	w := workplace{t, t.TempDir()}
	files["ringside"] = "#!/bin/sh\nRINGSIDE_TEST_MAIN=1 exec " + shellquote.Quote(self) + ` "$@"`
	for name, text := range files {
		// Write the files from a shell, because an executable cannot be run while this process
		// has it open for writing.
		cmd := exec.Command("sh", "-c", `cat >"$0" && chmod 700 "$0"`, filepath.Join(w.dir, name))
		if cmd.Stdin = strings.NewReader(text); cmd.Run() != nil {
			t.Fatal("cannot write", name)
		}
	}
	return w
}

// shell returns a command that runs script on a machine with its own ledger and locks.
func (w workplace) shell(machine, script string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), "sh", "-ec", script)
	state := filepath.Join(w.dir, machine)
	cmd.Dir, cmd.Env = w.dir, append(env, "PATH="+w.dir+":"+os.Getenv("PATH"), "HOME="+state, "XDG_STATE_HOME="+state, "RINGSIDE_SHARED="+state+".shared")
	return cmd
}

func (w workplace) run(machine, script string, env ...string) string {
	w.t.Helper()
	out, err := w.shell(machine, script, env...).CombinedOutput()
	if err != nil {
		w.t.Errorf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func (w workplace) set() *sandbox.Set {
	f, err := fleet.Load(w.t.Context(), filepath.Join(w.dir, "ringside.yaml"))
	if err != nil {
		w.t.Fatal(err)
	}
	engines := docker.NewSet(f.Engines)
	w.t.Cleanup(func() { engines.Close() })
	return sandbox.NewSet(f, engines, &cloud.Set{}, "")
}

// sandboxPage returns the text of docs/guides/sandboxes.md, along with a workplace that has two
// engines and the files from that page.
func sandboxPage(t *testing.T) (page string, w workplace) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "" {
		t.Skip("slow: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	page = pages(t)["../../docs/guides/sandboxes.md"]
	images := []string{"postgres:16.4", "registry.example/team/shop:4.0"}
	l, err := lab.Start(lab.Options{Speed: 100, Engines: []lab.EngineOptions{{Name: "a", Images: images}, {Name: "b", Images: images}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	files := map[string]string{"make": "#!/bin/sh\necho \"made $*\""}
	for _, m := range regexp.MustCompile("(?s)`([a-z]+\\.yaml|\\.env)`:\n\n```[a-z]+\n(.*?)```").FindAllStringSubmatch(page, -1) {
		files[m[1]] = m[2]
	}
	files["ringside.yaml"] += fmt.Sprintf("engines:\n  - {name: a, address: %q}\n  - {name: b, address: %q}\n", l.Engine("a").Address(), l.Engine("b").Address())
	return page, newWorkplace(t, files)
}

// The only addition to the guide's commands is the answer to their question.
func TestSandboxGuide(t *testing.T) {
	_, w := sandboxPage(t)
	said := w.run("desk", "ringside check")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(pages(t)["../../docs/guides/sandboxes.md"], -1) {
		for line := range strings.Lines(block[1]) {
			line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
			if !slices.Contains([]string{"list", "show", "reap"}, strings.Fields(line)[2]) {
				line += " --yes --accept none --as tanaka"
			}
			said += w.run("desk", line)
		}
	}
	if set := w.set(); !strings.Contains(said, "web:8080 at 127.0.0.1:") || len(set.Survey(t.Context(), set.Providers).Sandboxes) > 0 {
		t.Errorf("want an address, and no sandbox in the end:\n%s", said)
	}
}

func TestSandboxesInCI(t *testing.T) {
	page, w := sandboxPage(t)
	for system, c := range map[string]struct {
		line, between string // the pattern for a shell line, and what the CI system runs between lines
		env           []string
	}{
		"GitLab":  {`(?m)^    - (.*)$`, "", []string{"CI_JOB_ID=48213"}},
		"Jenkins": {`(?m)sh '(.*)'$`, "unset SANDBOX_DB_HOST SANDBOX_DB_PORT", []string{"BUILD_TAG=jenkins-Shop-feature%2Ftax report-7"}},
		"GitHub": {`(?m) run: (.*)$`, `set -a; . "$GITHUB_ENV"; set +a`,
			[]string{"GITHUB_RUN_ID=1658821493", "GITHUB_RUN_ATTEMPT=1", "GITHUB_JOB=test", "GITHUB_ENV=./github.env"}},
	} {
		block := regexp.MustCompile("(?s)### " + system + "\n.*?```[a-z]+\n(.*?)```").FindStringSubmatch(page)[1]
		script := ""
		for _, m := range regexp.MustCompile(c.line).FindAllStringSubmatch(block, -1) {
			script += m[1] + "\n" + c.between + "\n"
		}
		out := w.run("runner", script, c.env...)
		if !regexp.MustCompile(`made test DB=127\.0\.0\.1:\d+\n`).MatchString(out) || !strings.Contains(out, "deleted container") {
			t.Errorf("%s:\n%s", system, out)
		}
		if !strings.Contains(out, "its database port 5432 is published only on 127.0.0.1") {
			t.Errorf("%s was not told where its port is:\n%s", system, out)
		}
		if set := w.set(); len(set.Survey(t.Context(), set.Providers).Sandboxes) > 0 {
			t.Errorf("%s left its sandbox behind", system)
		}
	}
}

// The outcome depends on how the processes happen to interleave, so this test does not run
// by default.
func TestJobStartedManyTimesAtOnce(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("set RINGSIDE_TEST_ALL=1")
	}
	_, w := sandboxPage(t)
	outs := make([]string, 4)
	var wg sync.WaitGroup
	for i := range outs {
		wg.Go(func() {
			outs[i] = w.run(fmt.Sprint("runner", i/2), fmt.Sprintf("ringside sandbox up ci --job 7 --wait-healthy -o env --engine %c 2>%d.log || { cat %[2]d.log; exit 1; }", "ab"[i/2], i))
		})
	}
	wg.Wait()
	if set := w.set(); len(slices.Compact(outs)) != 1 || len(set.Survey(t.Context(), set.Providers).Sandboxes) != 1 {
		t.Error(outs)
	}
}

// Fifty sandboxes are created and reaped on two real engines, by two machines whose
// processes are killed at random moments. Unrelated resources with similar names and labels
// are also present.
func TestRealFiftySandboxes(t *testing.T) {
	engines := []string{os.Getenv("RINGSIDE_TEST_ENGINE_A"), os.Getenv("RINGSIDE_TEST_ENGINE_B")}
	if os.Getenv("RINGSIDE_TEST_ALL") == "" || engines[0] == "" {
		t.Skip("slow: set RINGSIDE_TEST_ALL=1, and see .ci/engines")
	}
	w := newWorkplace(t, map[string]string{
		"ringside.yaml": fmt.Sprintf("environment: development\nengines:\n  - {name: a, address: %q}\n  - {name: b, address: %q}\nsandboxes:\n  - {name: fifty, compose: fifty.yaml, grace: 1s}\n", engines[0], engines[1]),
		"fifty.yaml": `services:
  web: {image: fifty-image, command: [-every, 1h], mem_limit: 32m, ports: ["8080"], volumes: [/scratch, "fifty-external:/external:ro"], depends_on: [db]}
  db: {image: ringside-test/app:v1, command: [-every, 1h], mem_limit: 32m, volumes: ["data:/data"]}
volumes: {data: {}, fifty-external: {external: true}}`})
	onBoth := func(script string) string {
		return w.run("", script, "DOCKER_HOST="+engines[0]) + w.run("", script, "DOCKER_HOST="+engines[1])
	}
	const labels = "--label ringside.sandbox=fifty-1 --label ringside.sandbox.id=0123456789ab --label com.docker.compose.project=fifty-1"
	onBoth(`printf 'FROM ringside-test/app:v1\nVOLUME /from-image\n' | DOCKER_BUILDKIT=0 docker build -q -t fifty-image -
		docker volume create fifty-external; docker volume create ` + labels + ` fifty-1_other; docker network create ` + labels + ` fifty-1_other
		docker run -d --name fifty-1-other-1 --network fifty-1_other ` + labels + ` ringside-test/app:v1 -every 1h`)
	t.Cleanup(func() {
		for _, e := range engines {
			_ = exec.Command("sh", "-c", "export DOCKER_HOST=$0; docker rm -f fifty-1-other-1; docker network rm fifty-1_other; docker volume rm fifty-1_other fifty-external; docker rmi fifty-image", e).Run()
		}
	})
	const census = `docker ps -aq -f name=fifty | xargs docker inspect -f '{{.Name}} {{.Id}} {{.State.Status}} {{.State.StartedAt}}' | sort
		docker network ls -f name=fifty; docker volume ls -f name=fifty`
	before := onBoth(census)

	var kills atomic.Int64
	// killed runs a command and kills it after a random fraction of limit.
	killed := func(machine int, args string, limit time.Duration) {
		cmd := w.shell(fmt.Sprint("bastion", machine%2), "exec ringside sandbox "+args)
		if err := cmd.Start(); err != nil {
			t.Error(err)
			return
		}
		defer time.AfterFunc(rand.N(limit), func() { cmd.Process.Kill() }).Stop()
		if cmd.Wait(); cmd.ProcessState.ExitCode() == -1 {
			kills.Add(1)
		}
	}
	up := func(i int) string {
		return fmt.Sprintf("up fifty --name fifty-%d --wait --yes %s", i, []string{"--owner wang", fmt.Sprint("--job ", i)}[i%2])
	}
	began := time.Now()
	w.run("bastion0", "ringside sandbox "+up(0))
	takes := time.Since(began)
	var wg sync.WaitGroup
	for lane := range 2 {
		wg.Go(func() {
			for i := 1 + lane; i < 50; i += 2 {
				killed(i, up(i), 2*takes)
				w.run(fmt.Sprint("bastion", (i+1)%2), "ringside sandbox "+up(i))
			}
		})
	}
	wg.Wait()
	for i := 50; i < 56; i++ { // these are abandoned
		killed(i, up(i), takes)
	}
	set := w.set()
	all := set.Survey(t.Context(), set.Providers).Sandboxes
	whole := map[string]int{}
	for _, s := range all {
		if s.State(time.Now()) == sandbox.Running && len(s.Parts) == 6 {
			whole[s.RunsOn.Name]++
		}
		place, _ := set.Provider(s.RunsOn.Name)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, err := sandbox.Handle{Set: set, Provider: place, ID: s.ID}.Update(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error { s.Ends = time.Now(); return nil })
		if cancel(); err != nil {
			t.Error(err)
		}
	}
	mounts := onBoth(`docker ps -aq -f name=fifty | xargs docker inspect -f '{{range .Mounts}}{{println .Name}}{{end}}'`)
	if whole["a"]+whole["b"] < 50 || len(all) > 56 || regexp.MustCompile(`[0-9a-f]{64}`).MatchString(mounts) {
		t.Errorf("whole sandboxes: %v of %d; their volumes: %s", whole, len(all), mounts)
	}
	upKills, upTook := kills.Swap(0), time.Since(began)
	for round := 0; len(set.Survey(t.Context(), set.Providers).Sandboxes) > 0 && round < 300; round++ {
		for machine := range 2 {
			wg.Go(func() { killed(machine, "reap --yes", 4*time.Second+2*takes) })
		}
		wg.Wait()
	}
	if after := onBoth(census); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
	t.Logf("first up %v; %v of %d up in %v with %d kills; reaped in %v with %d kills", takes, whole, len(all), upTook, upKills, time.Since(began)-upTook, kills.Load())
}
