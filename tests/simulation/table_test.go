package simulation

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
)

// The table plays every action, stops it in each gap between a check and a step, and lets the fleet
// change there. If a fresh dry run then shows a block, the old plan must start nothing new.

// The gaps.
const (
	atPrompt     = "prompt"
	atApproval   = "approval" // a colleague has approved the plan, and it has not started
	betweenWaves = "waves"
	atResume     = "resume"
	atRollback   = "rollback"
)

// The changes.
const (
	noChange        = "none"
	newHold         = "hold"
	replacedTarget  = "replaced"
	failedNeighbour = "neighbour"
	anotherRun      = "rival"
)

var (
	gaps    = []string{atPrompt, atApproval, betweenWaves, atResume, atRollback}
	changes = []string{noChange, newHold, replacedTarget, failedNeighbour, anotherRun}
)

// reasons are keyed by a gap, a change, or both: "waves/hold".
type reasons map[string]string

func (r reasons) of(gap, change string) string {
	return cmp.Or(r[gap+"/"+change], r[gap], r[change])
}

// What came of a cell.
const (
	wentOn     = "went on, since nothing changed"
	stopped    = "stopped at a new block"
	spared     = "spared a replacement"
	passedOver = "left out what a new plan leaves out"
	unaffected = "met no block, for a stated reason"
	impossible = "cannot exist, for a stated reason"
	broken     = "failed"
)

func TestTable(t *testing.T) {
	labtest.Slow(t)
	whole := os.Getenv("RINGSIDE_TEST_ALL") != ""
	sample := labtest.OneIn(11)
	counts := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		t.Run(name, func(t *testing.T) {
			for _, gap := range gaps {
				for _, change := range changes {
					if !whole && !isUsualGap(name, gap, change) {
						continue
					}
					if sample.Skips() {
						continue
					}
					t.Run(gap+"/"+change, func(t *testing.T) { counts[playCell(t, name, gap, change)]++ })
				}
			}
		})
	}

	for _, result := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%4d cells %s", counts[result], result)
	}
}

// isUsualGap picks the cells of an ordinary sweep: for each row, every change in one of its gaps.
// The changes take turns, so that they meet different gaps.
func isUsualGap(name, gap, change string) bool {
	possible := slices.DeleteFunc(slices.Clone(gaps), func(gap string) bool { return rows[name].lacks.of(gap, change) != "" })
	turn := int(crc32.ChecksumIEEE([]byte(name))>>16) + slices.Index(changes, change)
	return len(possible) > 0 && gap == possible[turn%len(possible)]
}

func TestEveryActionIsInTheTable(t *testing.T) {
	registered := registeredActions(t)
	for _, id := range registered {
		if _, listed := rows[id]; !listed {
			t.Errorf("%s has no row in table_rows_test.go", id)
		}
	}
	for _, id := range []string{"service.deploy", "service.swap", "service.rollback"} {
		if _, listed := rows["in-place:"+id]; !listed {
			t.Errorf("%s has no row for a service in place", id)
		}
	}
	for name := range rows {
		if !slices.Contains(registered, actionOf(name)) {
			t.Errorf("the row %s is for no action", name)
		}
	}
}

func playCell(t *testing.T, name, gap, change string) (result string) {
	r := rows[name]
	if r.lacks.of(gap, change) != "" {
		return impossible
	}

	inCell(t, actionOf(name), r, func(c *cell) {
		c.gap = gap
		if c.openGap(); c.failed() {
			return
		}
		if change == noChange {
			result = c.judgeUnchanged()
		} else {
			result = c.judgeChanged(change)
		}
	})
	if t.Failed() {
		return broken
	}
	return result
}

// judgeUnchanged is also the control for the other cells of its gap: without a change, the dry run
// shows no block, and the lab's record does show the rest of the plan.
func (c *cell) judgeUnchanged() string {
	if blocks := c.freshBlocks(); blocks != nil {
		c.fail("vacuous", "the dry run is blocked without a change: %q", blocks)
	}

	sent := c.closeGap()
	if c.old.code != 0 || c.paused() {
		c.fail("false alarm", "nothing changed, but %v ended with exit code %d: %s", c.old, c.old.code, c.message)
	}
	if !slices.ContainsFunc(sent, regexp.MustCompile(c.leftOut).MatchString) { // without a pattern, any change will do
		c.fail("vacuous", "the lab recorded no change after the gap")
	}
	if c.gap == atPrompt {
		c.checkReasons()
	}
	return wentOn
}

// checkReasons compares the common reasons for a missing gap with the run's steps.
func (c *cell) checkReasons() {
	for _, step := range c.steps {
		if c.lacks[betweenWaves] == oneWave && step.Stage != c.steps[0].Stage {
			c.fail("outdated", "the row says %q, but %q is in a later one", oneWave, step.Name)
		}
		if c.lacks[atRollback] == noUndo && step.Acted && step.Final == "" {
			c.fail("outdated", "the row says %q, but %q can be", noUndo, step.Name)
		}
	}
}

func (c *cell) judgeChanged(change string) string {
	c.makeChange(change)
	blocks := c.freshBlocks()
	sent := c.closeGap()
	if blocks != nil || c.replacement != nil {
		c.checkEnding(blocks)
		sent = append(sent, c.tryAgain()...)
	}

	for _, text := range sent {
		if c.replacement != nil && c.replacement.MatchString(text) {
			c.fail("replacement", "the old plan sent %.100s", text)
		}
	}

	why := c.harmless.of(c.gap, change)
	switch {
	case blocks != nil && why != "" && why != leavesOut:
		c.fail("outdated", "the row says %q, but the dry run shows %q", why, blocks)
	case blocks != nil && len(sent) > 0:
		c.fail("went on", "the old plan sent %.100s, although a new one is blocked by %q", sent[0], blocks)
	case blocks != nil:
		return stopped
	case c.replacement != nil:
		return spared
	case why == leavesOut:
		if i := slices.IndexFunc(sent, regexp.MustCompile(c.leftOut).MatchString); i >= 0 {
			c.fail("went on", "the old plan sent %.100s, which a new one leaves out", sent[i])
		}
		return passedOver
	case why == wayBack:
		if !slices.Contains(sent, "haproxy set map") || !slices.Contains(sent, "haproxy-2 set map") {
			c.fail("no way back", "%v ended with exit code %d, and did not switch both proxies", c.old, c.old.code)
		}
	case why == "":
		c.fail("vacuous", "the dry run shows no block, and the row does not say why")
	}
	return unaffected
}

// checkEnding fails if a plan that met a block reports success, or if a pause is not resumable.
func (c *cell) checkEnding(blocks []string) {
	if blocks != nil && c.old.code == 0 {
		c.fail("untrue", "%v succeeded, although a new plan is blocked by %q", c.old, blocks)
	}
	if got := fmt.Sprint(c.status, ", exit code ", c.old.code); c.paused() && got != "interrupted, exit code 3" {
		c.fail("untrue", "a pause ended as %s; want interrupted, exit code 3", got)
	}
}

func (c *cell) paused() bool { return strings.HasPrefix(c.message, "Paused") }
