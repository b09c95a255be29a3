package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/lab/labtest"
)

// These cells of the table have no gap to wait in: the run's own work goes wrong.

// rollingLines work on s1, s2 and s3 in turn, and wait for each.
var rollingLines = map[string]string{
	"power.cycle":   "power cycle s1 s2 s3 --wave 1 --wait 1m",
	"power.reset":   "power reset s1 s2 s3 --wave 1 --wait 1m",
	"power.restart": "power restart s1 s2 s3 --wave 1 --wait 1m",
	"hosts.reboot":  "hosts reboot s1 s2 s3 --wave 1 --wait 1m",
	"units.restart": "units restart s1/swiftd s2/swiftd s3/swiftd --wave 1",
	"changes.apply": "apply timeouts s1 s2 s3 --wave 1",
}

// accident happens once the run has touched s2. It must then spare s3.
type accident struct {
	dies     string // whose daemon
	lostRead int32  // which of s2's readings fails, counted from the start of the run; 0 for none
}

var accidents = map[string]accident{
	"nothing fails":                {},
	"own wave fails":               {dies: "s2"},
	"earlier wave dies":            {dies: "s1"},
	"one read fails":               {dies: "s2", lostRead: 1},
	"one read fails, a later one":  {dies: "s2", lostRead: 2},
	"one read fails, and no other": {lostRead: 1},
}

func TestTableOfAccidents(t *testing.T) {
	labtest.Slow(t)
	sample := labtest.OneIn(7)
	for _, action := range slices.Sorted(maps.Keys(rollingLines)) {
		for _, name := range slices.Sorted(maps.Keys(accidents)) {
			if !sample.Skips() {
				t.Run(action+"/"+name, func(t *testing.T) { inCell(t, action, onNodes(""), accidents[name].play) })
			}
		}
	}
}

func (a accident) play(c *cell) {
	var reads atomic.Int32
	for _, name := range []string{"s1", "s2"} {
		m := c.machine(name)
		m.drops = func(command string) (dropped bool) {
			if !strings.HasSuffix(command, "ringside-facts") {
				return false
			}
			if name == a.dies && c.hasTouched("s2") {
				m.ssh.StopDaemon()
			}
			c.locked(func() { dropped = name == "s2" && c.runID != "" && reads.Add(1) == a.lostRead })
			return dropped
		}
		m.served = nil // Swift stays whole, so that its guard cannot stand in for the judge
		c.inRack(func() { *c.rack.machines[name] = m })
	}

	c.launchOld(rollingLines[c.action], "")
	got := fmt.Sprintf("exit code %d, paused %t, reached s3 %t", c.old.code, c.paused(), c.hasTouched("s3"))
	want := "exit code 3, paused true, reached s3 false"
	if a.dies == "" {
		want = "exit code 0, paused false, reached s3 true"
	} else if a.lostRead > 1 && !c.hasTouched("s2") { // it was the step's own, which then leaves its host alone
		want = "exit code 3, paused false, reached s3 true"
	}
	if got != want {
		c.fail("accident", "got %s; want %s", got, want)
	}
}

func (c *cell) hasTouched(host string) (touched bool) {
	c.locked(func() {
		touched = slices.ContainsFunc(c.record, func(r request) bool { return strings.HasPrefix(r.text, host+" ") && !c.isBookkeeping(r.text) })
	})
	return touched
}
