//go:build linux

package swap_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/traffic/traffictest"
)

// These tests use real engines (.ci/engines up DIR; source DIR/env) and real proxies:
// RINGSIDE_REQUIRE_ENGINES=1 RINGSIDE_REQUIRE_PROXIES=1.

func liveEnv(t testing.TB, name string) string {
	t.Helper()
	v := os.Getenv(name)
	if v == "" && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "1" {
		t.Fatalf("%s is not set: run .ci/engines up DIR and source DIR/env", name)
	}
	if v == "" {
		t.Skipf("%s is not set: no real engine (see .ci/engines)", name)
	}
	return v
}

var serial atomic.Int64

// real describes a service on the real engines.
type real struct {
	kinds       []string // proxy kinds; default: two HAProxy instances
	host        string   // the .ci/hosts host that runs the proxies; default: this machine
	environment string
	verify      time.Duration
	gate        fleet.Gate
	drain       time.Duration
	apart       bool   // blue runs only on the first engine, green only on the second
	health      string // health check interval, the main source of load; default: 1s
}

// start starts the proxies and runs the first release on both engines, with blue live.
func (o real) start(t testing.TB) *fleet.Fleet {
	t.Helper()
	image := liveEnv(t, "RINGSIDE_TEST_SERVICE")
	if o.kinds == nil {
		o.kinds = []string{"haproxy", "haproxy2"}
	}
	if o.environment == "" {
		o.environment = "development"
	}
	if o.verify == 0 {
		o.verify = 300 * time.Millisecond
	}
	if o.drain == 0 {
		o.drain = 700 * time.Millisecond
	}
	if o.health == "" {
		o.health = "1s"
	}
	o.gate.Times, o.gate.Status, o.gate.Errors, o.gate.Within = max(3, o.gate.Times), 200, 1, cmp.Or(o.gate.Within, patience)
	if o.gate.Path == "" {
		o.gate.Path = "/healthz"
	}
	p := freePorts(t, 4)
	at := func(a, b int) string { return fmt.Sprintf("127.0.0.1:%d 127.0.0.1:%d", p[a], p[b]) }
	var in []string
	var hosts []fleet.Host
	if o.host != "" {
		rig := sshtest.Real(t)
		in, hosts = rig.Command(o.host), []fleet.Host{rig.Host(o.host)}
	}
	blue, green := at(0, 1), at(2, 3)
	var colours map[fleet.Colour][]string
	if o.apart {
		blue, green = strings.Fields(blue)[0], strings.Fields(green)[1]
		colours = map[fleet.Colour][]string{fleet.Blue: {"eng-a"}, fleet.Green: {"eng-b"}}
	}
	px := traffictest.StartProxiesIn(t, in, blue, green, o.kinds...)
	dir := t.TempDir()
	compose := filepath.Join(dir, "compose.yaml")
	err := os.WriteFile(compose, []byte(`name: svc
services:
  svc:
    image: `+image+`
    network_mode: host
    command: ["-listen", "127.0.0.1:${RINGSIDE_PORT}"]
    environment: {COLOUR: "${RINGSIDE_COLOUR}"}
    restart: "no"
    stop_grace_period: 8s
    healthcheck: {test: [CMD, /svc, -probe, "http://127.0.0.1:${RINGSIDE_PORT}/healthz"], interval: `+o.health+`, timeout: 10s, retries: 3, start_period: 0s}
`), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprintf("svc%d-%d", os.Getpid()%10_000, serial.Add(1))
	s := fleet.Service{Name: name, Environment: o.environment, Engines: []string{"eng-a", "eng-b"}, Colours: colours, Image: image, Compose: fleet.Compose{File: compose, Service: "svc"},
		Ports: fleet.Ports{Publish: fleet.Publish{IP: "127.0.0.1", Blue: p[0], Green: p[2]}, Engines: map[string]fleet.Publish{"eng-b": {IP: "127.0.0.1", Blue: p[1], Green: p[3]}}},
		Gate:  o.gate, Verify: o.verify, Drain: o.drain, Hold: time.Hour}
	for _, k := range o.kinds {
		proxy := px.Traffic(k)
		proxy.SSH = o.host
		s.Traffic = append(s.Traffic, proxy)
	}
	f := &fleet.Fleet{Environment: o.environment, Hosts: hosts, Services: []fleet.Service{s}, Engines: []fleet.Engine{
		{Name: "eng-a", Site: "lab", Environment: o.environment, Address: liveEnv(t, "RINGSIDE_TEST_ENGINE_A")},
		{Name: "eng-b", Site: "lab", Environment: o.environment, Address: liveEnv(t, "RINGSIDE_TEST_ENGINE_B")}}}
	set := docker.NewSet(f.Engines)
	t.Cleanup(func() { sweep(t, set, name); set.Close() })
	var wg sync.WaitGroup
	for _, name := range s.EnginesOf(fleet.Blue) {
		e, _ := set.Engine(name)
		wg.Go(func() {
			if err := first(t.Context(), e, s); err != nil {
				t.Error(err)
			}
		})
	}
	if wg.Wait(); t.Failed() {
		t.FailNow()
	}
	return f
}

// first runs release 1 in blue.
func first(ctx context.Context, e *docker.Engine, s fleet.Service) error {
	name := services.ContainerName(s.Name, fleet.Blue, "1")
	spec, err := deploy.Describe(ctx, s, e.Spec().Name, fleet.Blue)
	if err == nil {
		_, err = e.Pull(ctx, s.Image+":1", nil)
	}
	spec.Config.Image = s.Image + ":1"
	for k, v := range map[string]string{fleet.LabelService: s.Name, fleet.LabelColour: "blue", fleet.LabelRun: "1", fleet.LabelImage: s.Image + ":1"} {
		spec.SetLabel(k, v)
	}
	if err == nil {
		_, _, err = e.Create(ctx, name, spec)
	}
	if err == nil {
		err = e.Start(ctx, name)
	}
	if err == nil {
		err = services.AwaitHealthy(ctx, e, name, patience)
	}
	return err
}

// sweep removes a service's leftovers after a test.
func sweep(t testing.TB, set *docker.Set, service string) {
	for _, e := range set.All() {
		for _, label := range []string{fleet.LabelService, fleet.LabelLock} {
			list, err := e.Labelled(t.Context(), label+"="+service)
			if t.Context().Err() != nil { // during cleanup, the test's context is already cancelled
				list, err = e.Labelled(soon(t), label+"="+service)
			}
			if err != nil {
				t.Error(err)
			}
			for _, c := range list {
				if err := e.Remove(soon(t), c.ID, true, true); err != nil && !docker.IsNotFound(err) {
					t.Error(err)
				}
			}
		}
	}
}

var ports struct {
	sync.Mutex
	next int
}

// freePorts allocates ports that are unique within this process, below the ranges used by
// .ci/proxies, labs and .ci/engines. Other processes start at a different offset.
func freePorts(t testing.TB, n int) (out []int) {
	t.Helper()
	const first, span = 4_000, 3_000
	ports.Lock()
	defer ports.Unlock()
	for range span {
		ports.next++
		port := first + (os.Getpid()*97+ports.next)%span
		if ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			ln.Close()
			if out = append(out, port); len(out) == n {
				return out
			}
		}
	}
	t.Fatalf("there are no %d free ports from %d on", n, first)
	return nil
}

func openReal(t testing.TB, o real) *rig {
	t.Helper()
	r, err := open(t.Context(), o.start(t), filepath.Join(t.TempDir(), "ledger.db"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	until(t, "blue is up in every proxy", func() bool {
		st := r.look(t)
		for _, p := range st.Proxies {
			if p.View == nil {
				return false
			}
			if ok, _ := p.View.Blue.Ready(); !ok {
				return false
			}
		}
		return true
	})
	return r
}

// This test runs twenty swaps under load, with two real engines and each kind of real
// proxy. With HAProxy and Traefik, no request is affected.
func TestRealTwentySwaps(t *testing.T) {
	for _, kinds := range [][]string{{"haproxy", "haproxy2"}, {"nginx"}, {"caddy"}, {"traefik"}} {
		t.Run(kinds[0], func(t *testing.T) {
			t.Parallel()
			r := openReal(t, real{kinds: kinds, drain: 450 * time.Millisecond, health: "4s"}) // longer than a slow request
			r.done(t, "service.deploy", actions.Args{"image": "2"})
			r.expect(t, afterDeploy)
			stop := r.loadOf(t, 4*time.Millisecond)
			began := time.Now()
			for i := range 20 {
				r.done(t, "service.swap", nil)
				if st := r.look(t); st.Live != []fleet.Colour{fleet.Green, fleet.Blue}[i%2] {
					t.Fatalf("swap %d: live is %q", i, st.Live)
				}
			}
			res := stop()
			t.Logf("%v: 20 swaps by plans on two engines: %v, %v a swap", kinds, res, (time.Since(began) / 20).Round(time.Millisecond))
			closesIdle := kinds[0] == "haproxy" && res.IdleClosed > 0
			cutsStreams := kinds[0] != "caddy" && res.Cut > 0
			if res.Unexpected(kinds[0], 20) > 0 || closesIdle || cutsStreams {
				t.Errorf("%v, first %s", res, res.First)
			}
			r.done(t, "service.retire", nil)
		})
	}
}

// A service with one colour on each engine is deployed, swapped and rolled back under load.
func TestRealColoursApart(t *testing.T) {
	t.Parallel()
	r := openReal(t, real{kinds: []string{"haproxy"}, apart: true, drain: 450 * time.Millisecond, health: "4s"})
	stop := r.loadOf(t, 4*time.Millisecond)
	r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	r.done(t, "service.rollback", nil)
	r.done(t, "service.swap", nil)
	res := stop()
	t.Log(res)
	if res.Failed+res.Cut > 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
	if got, want := r.picture(t), "live green, settled true; blue on eng-a: 1 running; green on eng-b: 2 running; 1 holds"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Whole plans run under load, with proxies whose sockets, files and processes are reachable
// only over SSH.
func TestRealSwapsOverSSH(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes; set RINGSIDE_TEST_ALL=1")
	}
	for kind, host := range map[string]string{"haproxy": "h005", "nginx": "h005", "caddy": "h006"} {
		t.Run(kind, func(t *testing.T) {
			r := openReal(t, real{kinds: []string{kind}, host: host, drain: 450 * time.Millisecond, health: "4s"})
			stop := r.loadOf(t, 4*time.Millisecond)
			r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
			for i, id := range []string{"service.rollback", "service.swap", "service.swap", "service.swap"} {
				r.done(t, id, nil)
				if st := r.look(t); st.Live != []fleet.Colour{fleet.Blue, fleet.Green}[i%2] || !st.Settled() {
					t.Fatalf("after plan %d: live is %q, settled %v", i, st.Live, st.Settled())
				}
			}
			res := stop()
			t.Logf("5 switches: %v", res)
			if res.Unexpected(kind, 5) > 0 || kind != "caddy" && res.Cut > 0 || res.By["1 blue"] == 0 || res.By["2 green"] == 0 {
				t.Errorf("%v, first %s", res, res.First)
			}
		})
	}
}

// Failures on real engines are reported with the engines' own messages.
func TestRealGoesWrong(t *testing.T) {
	for name, c := range map[string]struct {
		image  string
		real   real
		want   string
		errors bool
	}{
		"never healthy":           {image: "ill", real: real{gate: fleet.Gate{Within: 30 * time.Second}}, want: `it is unhealthy: health check output "the probe of http`},
		"dies at once":            {image: "dies", want: "exited with code 7; last log lines: cannot connect to db:5432: no such host"},
		"sick after the switch":   {image: "sick", real: real{verify: patience}, want: "green failed after the switch: ", errors: true},
		"errors after the switch": {image: "errors", real: real{verify: patience}, want: "% errors (", errors: true},
		// Each engine fails every third request, so any five consecutive requests to two
		// engines include a failure.
		"preview with errors": {image: "errors", real: real{gate: fleet.Gate{Path: "/", Times: 5, Within: 20 * time.Second}}, want: "failed the gate: "},
		"errors behind nginx": {image: "errors", real: real{kinds: []string{"nginx"}, gate: fleet.Gate{Path: "/", Times: 5, Within: 20 * time.Second}}, want: "failed the gate: "},
		"stamped":             {image: "verification", real: real{environment: "production"}, want: "the image is labelled for verification, but this is production: make a new plan to override this"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			takeTurn(t, atOnce)
			r := openReal(t, c.real)
			args := actions.Args{"image": c.image, "swap": "true"}
			if p := r.build(t, "service.deploy", args); p.Blocked() && name == "stamped" {
				if !strings.Contains(said(p.Findings), "block stamp: "+r.s.Image+":verification the image is labelled for verification, but this is production") {
					t.Errorf("%s", said(p.Findings))
				}
				return // an earlier test pulled the image, so its label is known in advance
			}
			stop := r.load(t)
			rec := r.act(t, "service.deploy", args)
			if rec.Status != actions.Failed || !strings.Contains(steps(rec), c.want) {
				t.Errorf("%s %s, want %q\n%s", rec.Status, rec.Error, c.want, steps(rec))
			}
			if st := r.look(t); st.Live != fleet.Blue || !st.Settled() {
				t.Errorf("live is %q, settled %v", st.Live, st.Settled())
			}
			if res := stop(); !c.errors && res.Failed+res.IdleClosed > 0 {
				t.Errorf("%v, first %s", res, res.First)
			}
			id, err := r.Rollback(t.Context(), rec.ID, confirmed)
			if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
				t.Errorf("rolled back: %s %s\n%s", rec.Status, rec.Error, steps(rec))
			}
			r.expect(t, atFirst)
		})
	}
}

var realScene = scene{set: func(t *testing.T, before ...string) (string, *rig) {
	t.Helper()
	takeTurn(t, atOnce)
	return stage(t, real{verify: 150 * time.Millisecond}.start(t), before...)
}}

// atOnce limits the number of concurrent real services. Any more would starve the
// containers of CPU on a two-core machine, and the proxy would mark them as down.
var atOnce = make(chan struct{}, 4)

// A run is killed before or after every step, with real engines and real HAProxy, and then
// resumed or rolled back. RINGSIDE_TEST_ALL=1 tries all four combinations (fatesOf), which
// takes 15 minutes. The pull has its own test, since engines that have the image skip it.
func TestRealKilledAtEveryStep(t *testing.T)     { killEveryStep(t, realScene, "pull ") }
func TestRealUndoKilledAtEveryStep(t *testing.T) { killEveryUndo(t, realScene) }

func TestRealKilledAtThePull(t *testing.T) {
	t.Setenv("RINGSIDE_TEST_IMAGE", "3") // used by no other test
	third := strings.NewReplacer("2 running", "3 running").Replace
	for n, i := range []int{0, 4} {
		for _, f := range fatesOf(realScene, n) {
			t.Run(fmt.Sprintf("%s %d/%s", f.point, i, f.way), func(t *testing.T) {
				for _, engine := range []string{"A", "B"} {
					host := liveEnv(t, "RINGSIDE_TEST_ENGINE_"+engine)
					list, err := exec.Command("docker", "-H", host, "images", "-aq", "--filter", "label=release=3").Output()
					for _, id := range strings.Fields(string(list)) {
						err = errors.Join(err, exec.Command("docker", "-H", host, "rmi", "-f", id).Run())
					}
					if err != nil {
						t.Fatal(err)
					}
				}
				dir, r := realScene.set(t)
				if s := r.build(t, "service.deploy", argsOf("service.deploy")).Steps[i]; !strings.HasPrefix(s.Name, "pull ") {
					t.Fatalf("step %d is %s", i, s.Name)
				}
				killAndGoOn(t, dir, r, "service.deploy", fmt.Sprint(f.point, " ", i), f.way, atFirst, third(swapped))
			})
		}
	}
}

// With network_mode: host, the engine does not detect port conflicts. Another program on a
// colour's port must not be mistaken for it.
//
// Promise (gate): Another program on the port of a colour is not taken for the new release.
func TestRealPortTaken(t *testing.T) {
	t.Parallel()
	r := openReal(t, real{})
	traffictest.StartApp(t, "another", r.s.Ports.On("eng-a").Address(fleet.Green))
	rec := r.act(t, "service.deploy", actions.Args{"image": "2"})
	if want := "another program is already listening on " + r.s.Ports.On("eng-a").Address(fleet.Green) + ": stop it"; rec.Status != actions.Failed || !strings.Contains(steps(rec), want) {
		t.Errorf("%s, want %q\n%s", rec.Status, want, steps(rec))
	}
}
