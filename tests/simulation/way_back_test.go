package simulation

import (
	"net/http"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

func TestARollbackAsksTheOldColour(t *testing.T) {
	labtest.Slow(t)
	inCell(t, "", row{setup: []string{"keep-old"}}, func(c *cell) {
		for _, engine := range engines {
			old := colour("green", "bad-home", "always", 2*time.Hour)
			old.Labels[fleet.LabelRun] = "01k9q2m4xt7a1"
			old.Env = []string{"TOKEN=old"}
			c.askEngine(engine, http.MethodDelete, "containers/web-green-1?force=1")
			c.lab.Engine(engine).Add(old)
		}
		c.pass(3 * time.Second) // for the health checks

		live := func() string { return c.proxy(proxies[0]).Live("web.example") }
		before := live()

		for _, event := range []string{"aoi$ ringside rollback web", "it says are rolled back too: TOKEN", "it says GET / returns 500"} {
			c.happen(event)
		}
		if live() != before {
			c.fail("outage", "users were sent to the colour that fails")
		}

		c.happen("aoi$ ringside rollback web --override sure")
		if live() == before {
			c.fail("no way back", "an override did not move the users")
		}
	})
}
