package simulation

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/lab/labtest"
)

// debt is work that a run must finish once it has begun, whatever changes: an all-or-nothing group,
// a power-on, or users' way back.
type debt struct {
	row
	begun string // matches the request that begins it
	owed  string
	paid  func(*cell) bool
}

func owesPower(action string) debt {
	r := rows[action].with(row{hold: "s1"})
	return debt{r, `^s1 POST .*Reset`, "s1 runs again", func(c *cell) bool { return c.bmcs["s1"].Running() }}
}

func owesUsers(r row, colour string) debt {
	r.neighbour = "stop-engine e2"
	return debt{r, `set map`, "all users are on " + colour, func(c *cell) bool {
		return !slices.ContainsFunc(proxies, func(name string) bool {
			_, share := c.proxy(name).Canary("web.example")
			return share > 0 || c.proxy(name).Live("web.example") != "be_web_"+colour
		})
	}}
}

// alone leaves out the failed neighbour, after which the run may rightly turn back.
func (d debt) alone() debt {
	d.neighbour = ""
	return d
}

var debts = map[string]debt{
	"power.cycle":    owesPower("power.cycle"),
	"power.restart":  owesPower("power.restart"),
	"hosts.maintain": {rows["hosts.maintain"].with(row{hold: "m1"}), `^m1 ssh reboot`, "m1 runs again", func(c *cell) bool { return c.bmcs["m1"].Running() }},

	"container.recreate": {rows["container.recreate"], `/stop`, "a new db runs", func(c *cell) bool {
		return c.findIDs("e1", func(t *thing) bool { return t.Name == "db" && t.lives() && t.Labels["ringside.replaces"] != "" }) != ""
	}},
	"swift.probe": {rows["swift.probe"].with(row{neighbour: "lose-disks s5 s6"}), `PUT /v1/[^/]+/[^/]+/`, "its object is deleted", func(c *cell) bool {
		return slices.ContainsFunc(c.record, func(r request) bool { return strings.Contains(r.text, "DELETE /v1/") })
	}},

	"service.swap":       owesUsers(rows["service.swap"], "green").alone(),
	"service.deploy":     owesUsers(rows["service.deploy"], "green").alone(),
	"build.rebuild":      owesUsers(rows["build.rebuild"], "green").alone(),
	"service.rollback":   owesUsers(rows["service.rollback"], "green"),
	"service.abort":      owesUsers(rows["service.abort"], "blue"),
	"bad:service.deploy": owesUsers(onService("deploy web bad-pages --swap", ""), "blue"),
	"undo:service.swap":  owesUsers(onService("runs rollback LAST", "").after("aoi$ ringside swap web"), "blue"),
}

func TestDebts(t *testing.T) {
	labtest.Slow(t)
	for name, d := range labtest.SampleOf(4, debts) {
		if d.hold != "" {
			t.Run(name+"/"+newHold, func(t *testing.T) { playDebt(t, name, newHold) })
		}
		if d.neighbour != "" {
			t.Run(name+"/"+failedNeighbour, func(t *testing.T) { playDebt(t, name, failedNeighbour) })
		}
	}
}

func playDebt(t *testing.T, name, change string) {
	d := debts[name]
	inCell(t, actionOf(name), d.row, func(c *cell) {
		c.launchUntil(strings.Replace(d.line, "LAST", c.resolve("aoi", "LAST"), 1), regexp.MustCompile(d.begun))
		if c.makeChange(change); c.old.dead.Load() {
			c.fail("vacuous", "%v ended before the change", c.old)
		}

		c.await(func() bool { return c.old.buried })
		if c.pass(15 * time.Second); !d.paid(c) { // a host needs time to boot
			c.fail("debt", "%v ended with exit code %d; want that %s", c.old, c.old.code, d.owed)
		}
	})
}
