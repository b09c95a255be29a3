//go:build linux

package swap_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic/traffictest"
)

func output(t *testing.T, argv ...string) string {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "DOCKER_BUILDKIT=0")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", argv, err, out)
	}
	return strings.TrimSpace(string(out))
}

// postgres starts Debian's PostgreSQL on a loopback port, and returns a function that queries it with psql.
func postgres(t *testing.T, port int) func(string) string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed")
	}
	dir, err := os.MkdirTemp("", "ringside-shop-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	output(t, "chown", "postgres", dir)
	run := func(program string, args ...string) string {
		return output(t, append([]string{"env", "-C", dir, "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", filepath.Join(found[0], program)}, args...)...)
	}
	run("initdb", "--no-sync", "-A", "trust", "-D", "data")
	run("pg_ctl", "-w", "-D", "data", "-l", "log", "-o", fmt.Sprintf("-p %d -h 127.0.0.1 -k %s -F", port, dir), "start")
	t.Cleanup(func() { run("pg_ctl", "-w", "-D", "data", "-m", "immediate", "stop") })
	return func(sql string) string { return run("psql", "-XAt", "-h", dir, "-p", fmt.Sprint(port), "-c", sql) }
}

// shop returns a service with all roles on two real engines behind HAProxy, and pushes its releases.
func shop(t *testing.T, releases int) (*fleet.Fleet, func(string) string) {
	image, dir := liveEnv(t, "RINGSIDE_TEST_SERVICE")+"-shop", t.TempDir()
	p := freePorts(t, 9)
	for p[7] != p[0]+7 {
		p = freePorts(t, 9)
	}
	sql := postgres(t, p[8])
	sql(`create table migrations (release int);
		create table queue (id serial primary key, taken bool default false, done int default 0);
		create index on queue (id) where not taken;
		create table schedulers (id serial, release int, first timestamptz default clock_timestamp(), last timestamptz default clock_timestamp())`)
	output(t, "go", "build", "-ldflags=-s -w", "-o", filepath.Join(dir, "shop"), "./testdata/shop")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for n := range releases + 1 {
		write("Dockerfile", fmt.Sprintf("FROM scratch\nCOPY shop /shop\nENV RELEASE=%d BUILT=%d\n", n, time.Now().UnixNano()))
		for _, args := range [][]string{{"build", "-q", "-t", fmt.Sprint(image, ":", n), dir}, {"push", "-q", fmt.Sprint(image, ":", n)}} {
			output(t, append([]string{"docker", "-H", liveEnv(t, "RINGSIDE_TEST_ENGINE_C")}, args...)...)
		}
	}
	write("compose.yaml", fmt.Sprintf(`name: shop
x-app: &app
  image: %s:${RINGSIDE_TAG}
  network_mode: host
  restart: always
  stop_grace_period: 30s
  environment: {DATABASE: "127.0.0.1:%d", TAG: "${RINGSIDE_TAG}", DIGEST: "${RINGSIDE_DIGEST}"}
services:
  migrate: {<<: *app, command: [/shop, migrate]}
  web:
    <<: *app
    command: [/shop, "127.0.0.1:${RINGSIDE_PORT}"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker: {<<: *app, command: [/shop, worker]}
  scheduler: {<<: *app, command: [/shop, scheduler]}
`, image, p[8]))
	at := func(ports []int) (text string) {
		for _, port := range ports {
			text += fmt.Sprint(" 127.0.0.1:", port)
		}
		return text[1:]
	}
	s := fleet.Service{Name: fmt.Sprint("shop", os.Getpid()), Environment: "development", Engines: []string{"eng-a", "eng-b"}, Image: image,
		Compose: fleet.Compose{File: filepath.Join(dir, "compose.yaml"), Service: "web"},
		Ports:   fleet.Ports{Count: 2, Publish: fleet.Publish{IP: "127.0.0.1", Blue: p[0], Green: p[4]}, Engines: map[string]fleet.Publish{"eng-b": {IP: "127.0.0.1", Blue: p[2], Green: p[6]}}},
		Roles:   []fleet.Role{{Name: "migrate", Kind: fleet.Job}, {Name: "worker", Kind: fleet.Worker}, {Name: "scheduler", Kind: fleet.Singleton}},
		Gate:    fleet.Gate{Path: "/healthz", Status: 200, Errors: 1, Within: patience}, Verify: 500 * time.Millisecond, Drain: time.Second, Hold: time.Hour,
		Traffic: []fleet.Traffic{traffictest.StartProxies(t, at(p[:4]), at(p[4:8]), "haproxy").Traffic("haproxy")}}
	f := &fleet.Fleet{Environment: s.Environment, Services: []fleet.Service{s}, Engines: []fleet.Engine{
		{Name: "eng-a", Environment: s.Environment, Address: liveEnv(t, "RINGSIDE_TEST_ENGINE_A")},
		{Name: "eng-b", Environment: s.Environment, Address: liveEnv(t, "RINGSIDE_TEST_ENGINE_B")}}}
	set := docker.NewSet(f.Engines)
	t.Cleanup(func() { sweep(t, set, s.Name); set.Close() })
	return f, sql
}

// Ten releases of an application with PostgreSQL go live under load. Ringside is killed before
// and after every kind of step, and in every migration. The database is the referee.
func TestRealTenReleasesWithRoles(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") != "1" {
		t.Skip("takes minutes; set RINGSIDE_TEST_ALL=1")
	}
	const releases = 10
	f, sql := shop(t, releases)
	dir, r := stage(t, f)
	r.done(t, "service.deploy", release("0"))
	load := traffictest.Load{URL: r.s.Traffic[0].URL, Host: r.s.Traffic[0].Host, Fast: 2, Pause: 40 * time.Millisecond}.Start(t)
	load.Warm(t)

	kills, tried := 0, map[string]bool{}
	play := func(do string, points ...string) {
		for _, point := range points {
			killed(t, dir, do, point)
			do = "resume"
			kills++
		}
		id, err := r.Resume(t.Context(), left(t, r).ID, confirmed)
		if complete(t, r, r.ended(t, id, err), actions.Succeeded); t.Failed() {
			t.FailNow()
		}
	}
	for n := 1; n <= releases; n++ {
		t.Setenv("RINGSIDE_TEST_IMAGE", fmt.Sprint(n))
		var points []string
		picked := 0
		for i, s := range r.build(t, "service.deploy", argsOf("service.deploy")).Steps {
			for _, when := range []string{"before", "during", "after"} {
				job := s.Key == "job/migrate"
				if when == "during" && job || when != "during" && !tried[when+s.Key] && picked < 4 {
					points = append(points, fmt.Sprint(when, " ", i))
					if when != "during" {
						tried[when+s.Key], picked = true, picked+1
					}
				} else if when != "during" && n == releases && !tried[when+s.Key] {
					t.Errorf("never killed %s %s", when, s.Key)
				}
			}
		}
		play("service.deploy", points...)
		if n%5 == 0 {
			i := slices.IndexFunc(r.build(t, "service.rollback", nil).Steps, func(s actions.Step) bool { return s.Key == services.StepStopSingletons })
			play("service.rollback", fmt.Sprint("during ", i), fmt.Sprint("after ", i+1))
			r.done(t, "service.swap", nil)
		}
	}
	res := load.Stop()
	if rec := r.done(t, "service.exec", actions.Args{"command": `["/shop", "release"]`, "part": "worker"}); !slices.Contains(rec.Steps[0].Output, "this is 10") {
		t.Errorf("%s", steps(rec))
	}
	until(t, "the queue is worked off", func() bool { return sql("select count(*) from queue where done = 0") == "0" })
	t.Logf("%d kills; %v; %s queued jobs; %s schedulers", kills, res, sql("select count(*) from queue"), sql("select count(*) from schedulers"))
	if res.Failed > 0 || len(res.By) != releases+1 {
		t.Errorf("%v, first %s", res, res.First)
	}
	for query, want := range map[string]string{
		"select string_agg(release::text, ' ' order by release) from migrations":                  "0 1 2 3 4 5 6 7 8 9 10",
		"select string_agg(release::text, ' ' order by id) from schedulers":                       "0 1 2 3 4 5 4 5 6 7 8 9 10 9 10",
		"select count(*) from schedulers a, schedulers b where a.id < b.id and b.first <= a.last": "0",
		"select count(*) from queue where done <> 1":                                              "0",
		fmt.Sprintf("select count(*) >= %d from queue", res.Requests):                             "t",
	} {
		if got := sql(query); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}
