package simulation

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services/inplace"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh"
	"ringside/views/cli"
)

// shopParts are in the order of their dependencies. door is the service's own proxy.
var shopParts = []string{"migrate", "app", "door"}

const shopCompose = `name: shop
services:
  migrate: {image: "` + repository + `:3", volumes: ["orders:/data"]}
  app: {image: "` + repository + `:3", volumes: ["orders:/data"], depends_on: {migrate: {condition: service_completed_successfully}}}
  door: {image: "` + repository + `:3", ports: ["127.0.0.1:7000:8080"], depends_on: [app]}
volumes:
  orders:
`

// slowJob is a release whose job outlasts the next plan.
const slowJob = "6"

func init() {
	releases[repository+":"+slowJob] = lab.Release{JobTakes: 20 * time.Second}

	addAnnex("in-place", addShop, map[string]string{
		"in-place:service.deploy":   "deploy shop {4|6|6|bad-start|bad-home}{ --swap| --swap| --swap|}",
		"in-place:service.swap":     "swap shop",
		"in-place:service.rollback": "rollback shop",
	}, theme{[]string{"in-place:", "in-place:service.deploy", "in-place:service.deploy"}, "e2", "", []int{40, 90},
		[]string{"add-order now", "add-order now", "add-order now", "wait {2s|30s}"}})
}

// shop is a service in place on e2, with a migration. Its shell is that of the host "old".
type shop struct {
	w      *world
	server *composeServer
	orders int // that users have placed

	jobStarts map[string]int // by release
	more      string         // further settings
}

func addShop(w *world) annex {
	s := &shop{w: w, jobStarts: map[string]int{}}
	s.server = &composeServer{
		engine:   docker.New(fleet.Engine{Name: "e2", Address: w.lab.Engine("e2").Address()}),
		starting: s.judgeStart,
		jobs:     map[string]*composeJob{},
		files:    map[string][]byte{},
		copies:   map[string]shopData{},
	}

	w.write("shop.compose.yaml", shopCompose)
	w.lab.Engine("e2").AddImage(lab.ImageSpec{Ref: "busybox:latest"})
	w.lab.Engine("e2").SetHostDisk(lab.HostDisk{Container: "shop-files", Run: s.server.run, Read: s.server.read})
	host := w.machine("old").ssh
	host.Asked, host.Plays = nil, s.server.play
	return s
}

// reachShop lets a command deploy in place on an engine whose requests the simulation can watch.
func reachShop(a *cli.App, all []actions.Action) []actions.Action {
	reach := func(fleet.Engine) *ssh.Host {
		host, _ := a.Fleet.Host("old")
		return a.SSH.Reach(*host.SSH)
	}

	extended := inplace.Strategy{World: a, Reach: reach}.Extend(slices.Clone(all))
	for i := range extended {
		extended[i].Args = all[i].Args
	}
	return extended
}

func (s *shop) deploy() {
	for _, event := range []string{"press old", "wait 2m", "aoi$ ringside deploy shop 3 --swap", "it succeeded", "add-order now"} {
		s.w.happen(event)
	}
}

func (s *shop) settings() settings {
	return settings{services: `  - name: shop
    engines: [e2]
    image: ` + repository + `
    strategy: in-place
    compose: {file: shop.compose.yaml, service: app}
    ports: {container: 8080, ip: 127.0.0.1, blue: 7001, green: 7002}
    own_proxy: {part: door, url: "http://127.0.0.1:7000"}
    gate: {path: /healthz, within: 5s}
    verify: 2s
` + s.more}
}

func (s *shop) repair()                                 {}
func (s *shop) close()                                  { s.server.engine.Close() }
func (s *shop) requested(*process, string, string) bool { return false }

// liveVersion returns what users get, or "".
func (s *shop) liveVersion() string {
	res, err := s.w.client.Head("http://127.0.0.1:7000/healthz")
	if err != nil {
		return ""
	}
	return res.Header.Get("X-Version")
}

func (s *shop) accident(verb, _ string) bool {
	if verb == "add-order" && s.liveVersion() != "" {
		s.server.mu.Lock()
		defer s.server.mu.Unlock()
		s.orders++
		s.server.data.rows++
	}
	return verb == "add-order"
}

// judgeStart fails if a job builds on that of another release, which no user has had. The start of a job is
// also a moment of the run, which sends no request while it waits for that.
func (s *shop) judgeStart(part, release string) {
	s.server.mu.Lock()
	data := &s.server.data
	if part == "migrate" && data.migrating != "" && data.migrating != release {
		s.w.fail("data", "the job of %s starts on data that the job of %s has changed", release, data.migrating)
	}
	if part == "migrate" {
		s.jobStarts[release]++
	}
	if part != "app" {
		data.migrating = release
	}
	s.server.mu.Unlock()

	s.w.mu.Lock()
	newest := s.w.processes[len(s.w.processes)-1]
	s.w.mu.Unlock()
	if part == "migrate" && strings.HasPrefix(newest.moment(false), "kill") {
		newest.kill()
	}
}

func (s *shop) succeeded(p *process, claim func(bool, string, ...any)) bool {
	if p.run.kind != "service.deploy" || p.has("--swap") {
		version := s.liveVersion()
		claim(version != "" && (p.run.kind != "service.deploy" || version == p.args[2]), "users get version %q", version)
	}
	return true
}

func (s *shop) look() {
	s.server.mu.Lock()
	defer s.server.mu.Unlock()

	wasAsked := slices.ContainsFunc(s.w.processes, func(p *process) bool { return p.has("--with-data") })
	if rows := s.server.data.rows; rows < s.orders && !wasAsked {
		s.w.fail("data", "%d of %d orders are left", rows, s.orders)
	}
}

// isOfShop reports whether a container or an image is one that the service's releases stand for.
func isOfShop(name string) bool {
	return strings.Contains(name, "shop-") || strings.Contains(name, "ringside/shop/")
}

// After a kill at any moment, neither the same deploy nor a failing one loses an order or a release.
func TestDeployingInPlaceAgainIsSafe(t *testing.T) {
	labtest.Slow(t)
	const deploy = "aoi$ ringside deploy shop " + slowJob + " --swap"
	stride := 9
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		stride = 1
	}

	for at, wasKilled := 1, true; wasKilled && !t.Failed(); at += stride {
		inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
			s := c.annexes[0].(*shop)
			expect := func(version string) {
				c.happen("add-order now")
				c.locked(s.look)
				if got := s.liveVersion(); got != version {
					c.fail("untrue", "after a kill at moment %d, users get %q, want %s", at, got, version)
				}
			}

			c.happen(fmt.Sprint(deploy, " # kill-after ", at))
			wasKilled = c.processes[len(c.processes)-1].struck
			c.happen("wait 1s")
			c.happen("add-order now")
			if had := cmp.Or(s.liveVersion(), "3"); at%2 == 0 {
				c.happen("aoi$ ringside deploy shop bad-home --swap")
				expect(had)
			}

			c.happen(deploy)
			c.happen("it succeeded")
			expect(slowJob)
		})
	}
}

// deployUntilWatch returns once users have release 4.
func (c *cell) deployUntilWatch() *process {
	p := c.start("aoi", strings.Fields("deploy shop 4 --swap"), "", 0)
	for c.annexes[0].(*shop).liveVersion() != "4" && !p.dead.Load() {
		c.pass(500 * time.Millisecond)
	}
	c.pass(time.Second)
	return p
}

// The release of a killed deploy fails its watch. It must not become the way back, nor count as deployed.
func TestOnlyTheWatchProvesAReleaseInPlace(t *testing.T) {
	for asked, want := range map[string]string{"4": "3", slowJob: slowJob} {
		inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
			c.deployUntilWatch().kill()
			c.pass(time.Second)
			c.lab.Engine("e2").Crash("shop-app-1")

			c.happen("aoi$ ringside deploy shop " + asked + " --swap --yes")
			c.happen("it says 4 failed its watch")
			if fault, code := servesShop(want)(c), c.newest().code; fault != "" || (code == 0) != (asked == want) {
				c.fail("untrue", "deploy %s: got exit code %d and %q, want success only for a new release", asked, code, fault)
			}
			if asked == want {
				c.happen("aoi$ ringside rollback shop")
				if fault := servesShop("3")(c); fault != "" {
					c.fail("untrue", "after a rollback, %s", fault)
				}
			}
		})
	}
}

func TestADeployThatPlansAgainPrintsOneDocument(t *testing.T) {
	inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
		c.deployUntilWatch().kill()
		c.pass(time.Second)
		c.lab.Engine("e2").Crash("shop-app-1")

		c.happen("aoi$ ringside deploy shop " + slowJob + " --swap --yes --output json")
		c.happen("it says planning the deploy of shop again")
		c.happen("it succeeded")
		if got := strings.Count(c.newest().output.String(), `[{"target"`); got != 1 {
			c.fail("untrue", "got %d lists, want one", got)
		}
	})
}

func (c *cell) setRestorePolicy(policy string) {
	c.annexes[0].(*shop).more = "    restore_data: " + policy + "\n"
	c.configure()
}

// A job that was cut short must not run again on its own data. That is no reason to leave the site down.
func TestADeployThatCannotGoOnReopensTheSite(t *testing.T) {
	inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
		c.setRestorePolicy("never")
		p := c.start("aoi", strings.Fields("deploy shop "+slowJob+" --swap"), "", 0)
		c.pass(10 * time.Second)
		p.kill()
		c.pass(time.Second)

		c.happen("aoi$ ringside deploy shop " + slowJob + " --swap")
		c.happen("it says rollback shop --with-data")
		if fault, code := servesShop("3")(c), c.newest().code; fault != "" || code == 0 {
			c.fail("untrue", "got exit code %d and %q, want a failure with the site open", code, fault)
		}
	})
}

// A rollback that fails must not give users the release that it was to end.
func TestARollbackNeverOpensAReleaseThatWasNotLive(t *testing.T) {
	inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
		s := c.annexes[0].(*shop)
		c.setRestorePolicy("always") // otherwise a full disk prevents the restore
		p := c.start("aoi", strings.Fields("deploy shop "+slowJob+" --swap"), "", 0)
		c.pass(10 * time.Second)
		p.kill()
		c.pass(time.Minute)

		s.server.refusesRestore = true
		s.server.isFull = true
		c.happen("aoi$ ringside rollback shop")
		c.happen("it says the replaced data is not kept")
		if got := s.liveVersion(); got != "" {
			c.fail("untrue", "users get release %s, want none", got)
		}

		s.server.refusesRestore = false
		c.happen("aoi$ ringside rollback shop")
		c.happen("it succeeded")
		if fault := servesShop("3")(c); fault != "" {
			c.fail("untrue", "%s", fault)
		}
	})
}

const deployFour = "aoi$ ringside deploy shop 4 --swap"

func (c *cell) deployFourTwice() {
	for _, event := range []string{deployFour, "it succeeded", deployFour, "it succeeded", "it says nothing to do", "it says containers restart shop"} {
		c.happen(event)
	}
}

func TestDeployingTheLiveReleaseInPlaceChangesNothing(t *testing.T) {
	inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
		c.deployFourTwice()
		if starts := len(c.annexes[0].(*shop).jobStarts); starts != 2 {
			c.fail("untrue", "the job has run for %d releases, want 2", starts)
		}

		c.happen("aoi$ ringside rollback shop")
		if fault := servesShop("3")(c); fault != "" {
			c.fail("untrue", "after a rollback, %s", fault)
		}
	})
}

func TestReasonsToDeployTheLiveReleaseInPlaceAgain(t *testing.T) {
	labtest.Slow(t)
	edit := func(old, text string) func(*cell) {
		return func(c *cell) { c.write("shop.compose.yaml", strings.Replace(shopCompose, old, text, 1)) }
	}
	for name, change := range map[string]func(*cell){
		"a variable":        edit("depends_on: [app]", "depends_on: [app], environment: {TOKEN: other}"),
		"a dependency":      edit("depends_on: [app]", "depends_on: {app: {condition: service_started, restart: true}}"),
		"a moved tag":       func(c *cell) { c.lab.Push(repository + ":4") },
		"a missing part":    func(c *cell) { c.lab.Engine("e2").Remove("shop-door-1") },
		"a stopped part":    func(c *cell) { c.lab.Engine("e2").SetRunning("shop-door-1", false) },
		"an unhealthy part": func(c *cell) { c.lab.Engine("e2").SetHealth("shop-door-1", "unhealthy") },
		"a pruned job":      func(c *cell) { c.lab.Engine("e2").Remove("shop-migrate-1") },
		"a skipped job":     func(c *cell) { c.happen("aoi$ ringside deploy shop @live --swap --skip-jobs") },
	} {
		t.Run(name, func(t *testing.T) {
			inCell(t, "", row{setup: []string{"add in-place"}}, func(c *cell) {
				c.deployFourTwice()
				change(c)
				c.happen(deployFour + " --dry-run")
				c.happen("it says close the site")
			})
		})
	}
}
