package simulation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/lab/labtest"
)

// outages are the faults that take the connections to the servers away from one process, and for how long.
var outages = map[string]time.Duration{"reset": 0, "away": 12 * time.Second, "away-long": 2 * record.ClaimLapse, "gone": time.Hour}

func remoteAddress(engine int) string { return fmt.Sprint("127.0.0.1:", 2375+engine) }

// isRemote is false for the proxies, whose sockets are local.
func isRemote(server string) bool {
	return slices.Contains(engines, server) || strings.HasPrefix(server, "ssh:")
}

// losesResponse reports whether the outage begins only after a request has arrived.
func (p *process) losesResponse(isRequest bool) bool { return isRequest && p.at%2 == 1 }

// loseConnection needs the world's lock.
func (p *process) loseConnection() {
	p.awayTill.Store(time.Now().Add(outages[p.fault]).UnixNano())
	for _, c := range p.conns {
		if isRemote(c.server) {
			c.in.change(func() { c.in.data, c.in.ended, c.in.mute = nil, true, false })
			c.out.change(func() { c.out.ended = true })
		}
	}
}

// outageRow is a command that must succeed, wherever it loses its connection.
type outageRow struct {
	setup []string
	line  string
	check func(*cell) (fault string)
}

var outageRows = map[string]outageRow{
	"blue-green":          {[]string{"add data"}, "deploy web 4 --swap", servesWeb("4")},
	"blue-green rollback": {nil, "rollback web", servesWeb("1")},
	"in place":            {[]string{"add in-place"}, "deploy shop 4 --swap", servesShop("4")},
	"in place rollback":   {[]string{"add in-place", "aoi$ ringside deploy shop 4 --swap", "add-order now"}, "rollback shop", servesShop("3")},
	"backup":              {[]string{"add data"}, "services backup web --verify", hasGoodBackup},
	"restore":             {[]string{"add data", "aoi$ ringside services backup web"}, "services restore web latest", hasAllRows},
	"update":              {nil, "containers recreate e1/db --image redis:8", runsNewDatabase},
}

func servesWeb(want string) func(*cell) string {
	return func(c *cell) string {
		for _, proxy := range proxies {
			if got := c.visit(proxy); got != want {
				return fmt.Sprintf("%s serves %q, want %s", proxy, got, want)
			}
		}
		return ""
	}
}

func servesShop(want string) func(*cell) string {
	return func(c *cell) string {
		s := c.annexes[0].(*shop)
		c.locked(s.look)
		if got := s.liveVersion(); got != want {
			return fmt.Sprintf("users get %q, want %s", got, want)
		}
		for release, starts := range s.jobStarts {
			if starts > 1 {
				return fmt.Sprintf("the job of %s started %d times, want once", release, starts)
			}
		}
		return ""
	}
}

func hasGoodBackup(c *cell) string {
	d := c.annexes[0].(*serviceData)
	dirs := c.backups()
	if len(dirs) != 1 || len(d.rowsIn(dirs...)) != d.rows {
		return fmt.Sprintf("got the backups %v with the rows %v, want one with %d", dirs, d.rowsIn(dirs...), d.rows)
	}
	if marks, _ := filepath.Glob(dirs[0] + "/FAILED-*"); marks != nil {
		return fmt.Sprintf("got %v, want no mark of a failure", marks)
	}
	return ""
}

func hasAllRows(c *cell) string {
	if rows, _ := c.lab.Engine("e1").Stored(storeVolume); len(rows) != c.annexes[0].(*serviceData).rows {
		return fmt.Sprintf("the volume has the rows %v, want all", rows)
	}
	return servesWeb("3")(c)
}

func runsNewDatabase(c *cell) string {
	if c.findIDs("e1", func(t *thing) bool { return t.Name == "db" && t.State == "running" }) == "" {
		return "db does not run"
	}
	return ""
}

// withRemoteEngines is inCell for a fleet whose connections can be lost.
func withRemoteEngines(t *testing.T, setup []string, test func(*cell)) {
	inCell(t, "", row{}, func(c *cell) {
		c.remote = true
		c.configure()
		for _, event := range setup {
			c.happen(event)
		}
		test(c)
	})
}

func (c *cell) newest() *process { return c.processes[len(c.processes)-1] }

// A command that has begun outlasts a lost connection. One that has not fails, and can be typed again.
func TestALostConnectionIsNoResult(t *testing.T) {
	labtest.Slow(t)
	faults := []string{"reset", "away", "away-long"}
	for _, name := range slices.Sorted(maps.Keys(outageRows)) {
		r := outageRows[name]
		t.Run(name, func(t *testing.T) {
			if os.Getenv("RINGSIDE_TEST_ALL") == "" {
				for turn := 0; r.play(t, faults[turn%len(faults)], 6+23*turn); turn++ {
				}
				return
			}
			for _, fault := range faults {
				for at := 1; r.play(t, fault, at); at++ {
				}
			}
		})
	}
}

// play reports whether the command has had that many moments.
func (r outageRow) play(t *testing.T, fault string, at int) (wasStruck bool) {
	withRemoteEngines(t, r.setup, func(c *cell) {
		c.happen(fmt.Sprint("aoi$ ringside ", r.line, " # ", fault, " ", at))
		p := c.newest()
		wasStruck = p.struck

		hasBegun := slices.ContainsFunc(slices.Collect(maps.Values(p.steps)), func(s actions.StepRecord) bool { return s.Acted || s.Status == actions.Succeeded })
		if p.code != 0 && !hasBegun {
			c.happen("aoi$ ringside " + r.line)
		}
		c.happen("it succeeded")
		if got := r.check(c); got != "" {
			c.fail("untrue", "%s", got)
		}
		if c.failed() {
			c.fail("outage", "it was %q at moment %d", fault, at)
		}
	})
	return wasStruck
}

// loseInWatch starts a deploy in place, and cuts its connection once users have its release.
func (c *cell) loseInWatch(fault string) *process {
	p := c.deployUntilWatch()
	c.locked(func() {
		p.fault, p.struck = fault, true
		p.loseConnection()
	})
	return p
}

func TestARunThatWasTakenOverWhileAwayUndoesNothing(t *testing.T) {
	withRemoteEngines(t, []string{"add in-place"}, func(c *cell) {
		p := c.loseInWatch("away-long")
		c.pass(record.ClaimLapse + 20*time.Second)
		c.happen("ben$ ringside rollback shop")
		c.happen("it succeeded")

		sent := c.recordDuring(c.finish)
		if fault := servesShop("3")(c); fault != "" || p.code == 0 || sent != nil {
			c.fail("untrue", "got %q, exit code %d and the requests %q; want release 3, a failure and no request", fault, p.code, sent)
		}
	})
}

func TestALostConnectionDoesNotEndTheWatchOfANewContainer(t *testing.T) {
	withRemoteEngines(t, nil, func(c *cell) {
		isRunningDatabase := func(t *thing) bool { return t.Name == "db" && t.State == "running" }
		old := c.findIDs("e1", isRunningDatabase)
		p := c.start("aoi", strings.Fields("containers recreate e1/db --image redis:8 --verify 60s"), "", 0)

		c.pass(20 * time.Second)
		c.locked(func() {
			p.fault, p.struck = "away", true
			p.loseConnection()
		})
		c.pass(30 * time.Second)
		if p.dead.Load() {
			c.fail("untrue", "got exit code %d before the end of the watch, want it to go on", p.code)
		}

		c.lab.Engine("e1").Crash("db")
		c.finish()
		if got := c.findIDs("e1", isRunningDatabase); p.code == 0 || got != old {
			c.fail("untrue", "got exit code %d and the container %q, want a failure and the old one, %q", p.code, got, old)
		}
	})
}

func TestTheWaitForAServerEnds(t *testing.T) {
	for name, want := range map[string]time.Duration{"by itself": 11 * time.Minute, "with ctrl-c": time.Minute} {
		withRemoteEngines(t, []string{"add in-place"}, func(c *cell) {
			p := c.loseInWatch("gone")
			began := time.Now()
			c.pass(30 * time.Second)
			c.happen("it says waiting up to 10")
			if name == "with ctrl-c" {
				c.locked(func() { p.signal(os.Interrupt) })
			}

			c.finish()
			if got := time.Since(began); got > want || p.code == 0 {
				c.fail("stuck", "%s: got exit code %d after %v, want a failure within %v", name, p.code, got, want)
			}
			c.happen("aoi$ ringside deploy shop 4 --swap")
			c.happen("it succeeded")
			c.happen("it omits failed its watch")
		})
	}
}
