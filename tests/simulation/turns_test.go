package simulation

import (
	"context"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// duringLongBackup runs a test while ben's backup takes longer than anybody waits.
func duringLongBackup(t *testing.T, test func(*cell)) {
	labtest.Slow(t)
	inCell(t, "", row{setup: []string{"add data"}}, func(c *cell) {
		c.tamper = func(_ *cli.App, plan *actions.Plan) {
			if plan.Kind == "service.backup" {
				plan.Steps[0].Do = func(ctx context.Context, _ actions.Progress) error { return retry.Sleep(ctx, 2*actions.LongestWait) }
			}
		}
		c.start("ben", strings.Fields("services backup web"), "", 0)
		c.pass(2 * time.Second)
		test(c)
	})
}

func TestAWaitThatRunsOutExitsWith4(t *testing.T) {
	duringLongBackup(t, func(c *cell) {
		var removal *process
		sent := c.recordDuring(func() { removal = c.launch("aoi", "services remove web --delete-data", "") })
		if waited := time.Since(removal.started); removal.code != 4 || waited < actions.LongestWait || sent != nil {
			c.fail("turns", "got exit code %d after %s and the requests %q; want 4 after %s, and none", removal.code, waited, sent, actions.LongestWait)
		}
	})
}

func TestARollbackPassesAWaitingDeploy(t *testing.T) {
	duringLongBackup(t, func(c *cell) {
		c.editCompose("depends_on: [store]", `depends_on: [store], volumes: ["rows:/srv/rows"]`)
		deploy := c.start("aoi", strings.Fields("deploy web 4 --swap"), "", 0)
		c.pass(10 * time.Second)
		c.happen("it says waiting up to")

		c.start("aoi", strings.Fields("rollback web"), "", 0)
		c.pass(4 * time.Second) // blue has to start
		if live := c.proxy(proxies[0]).Live("web.example"); live != "be_web_blue" {
			c.fail("no way back", "users are on %s, want blue", live)
		}

		c.pass(30 * time.Second)
		if !deploy.buried || migrated(c.lab.RoleStarts(), "4") {
			c.fail("turns", "the deploy did not give way before its migration")
		}
	})
}
