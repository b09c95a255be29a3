package containers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

// onOneEngine shows the containers with their problems.
func onOneEngine(t *testing.T, e engine, list ...*docker.Container) *robot {
	w := newWorld()
	w.fleet.Engines = w.fleet.Engines[:1]
	w.fleet.Services = []fleet.Service{{Name: "shop", Engines: []string{"tokyo-1"}, Roles: []fleet.Role{{Name: "worker", Kind: fleet.Worker}}}}
	w.put("tokyo-1", list...)

	r := &robot{world: w, screen: newScreen(func(string) (engine, bool) { return e, e != nil }, func() {})}
	r.screen.later = func(time.Duration, tea.Msg) tea.Cmd { return nil }
	r.Start(t, r, r.screen, func() screen.Snapshot {
		snap := w.snapshot()
		snap.Services = deployed.Services(w.fleet, snap.State)
		return snap
	}, 80, 21)
	return r
}

func complete(c *docker.Container) {
	c.State, c.Policy, c.Finished = docker.Exited, "no", c.Started.Add(time.Second)
}

func storefront() []*docker.Container {
	worker := func(colour string) *docker.Container {
		return container("shop-worker-"+colour+"-1mba9vw78bhm8", "shop", "1.9.2", func(c *docker.Container) {
			c.Labels = map[string]string{fleet.LabelService: "shop", fleet.LabelRole: "worker", fleet.LabelRoleColour: colour, fleet.LabelRoleKind: string(fleet.Worker)}
			if colour == "green" { // without a proxy, the colour that started last is live
				c.Started = c.Started.Add(time.Nanosecond)
			}
		})
	}
	return []*docker.Container{
		container("storefront-billing-worker-1", "worker", "3.1.7", func(c *docker.Container) {
			c.State, c.ExitCode, c.Restarts = docker.Restarting, 2, 221
			c.Started, c.Finished = noon.Add(-6*time.Second), noon
		}),
		container("storefront-mail-worker-1", "worker", "3.1.7", nil),
		container("storefront-queue-1", "queue", "4", func(c *docker.Container) { c.State, c.Finished = docker.Exited, noon }),
		container("storefront-seed-1", "worker", "3.1.7", complete),
		worker("green"), worker("blue"),
	}
}

func TestThePreviewNamesTheCause(t *testing.T) {
	defer func(l *time.Location) { time.Local = l }(time.Local)
	time.Local = time.UTC

	for _, size := range sizes {
		r := onOneEngine(t, &fake{log: []docker.LogLine{{At: noon, Text: "fatal: no queue"}}}, storefront()...)
		r.Resize(size.w, size.h)
		r.world.now = r.world.now.Add(2 * time.Second)
		r.Await("the log", "fatal: no queue")
		r.See("J start storefront-queue-1", "storefront-mail-worker-1", "shop worker (green, live)", "shop worker (blue, idle)").Looks("preview")

		if act, _ := r.Press("J").Last().(screen.Act); len(act.Targets) != 1 || act.Targets[0].Name != "storefront-queue-1" {
			t.Errorf("J asks for %+v, want to start the queue", r.Last())
		}
	}
}

func TestFinishedJobsAreFolded(t *testing.T) {
	r := onOneEngine(t, nil, storefront()...)
	r.See("1 finished or kept: . shows").Miss("seed-1")
	r.Press(".").See("seed-1").Press(".").Miss("seed-1")
	r.Press("/").Text("seed").See("seed-1", "runs its command again")
}

func TestAJobThatEndsUnderTheCursorStays(t *testing.T) {
	r := onOneEngine(t, nil, container("app", "a", "1", nil), container("job", "a", "1", nil)).Press("down")
	r.world.put("tokyo-1", container("app", "a", "1", nil), container("job", "a", "1", complete))
	if r.Tick(); r.screen.Selection()[0].Name != "job" {
		t.Errorf("the cursor is on %v, want the job", r.screen.Selection())
	}
}

func TestLongNamesShowWhereTheyDiffer(t *testing.T) {
	long := func(part string) *docker.Container {
		return container(strings.Repeat("project-", 6)+part+strings.Repeat("-worker", 6), "a", "1", func(c *docker.Container) { c.ID = idOf(part) })
	}
	onOneEngine(t, nil, long("mail"), long("billing")).See("…mail", "…billing").Miss("ENGINE")
}

func TestAHeldKeyOpensNoLog(t *testing.T) {
	var all []*docker.Container
	for i := range 1000 {
		all = append(all, container(fmt.Sprintf("c%04d", i), "a", "1", nil))
	}
	r := onOneEngine(t, &fake{log: testLog(1)}, all...)
	r.See("─ c0000 ─")
	state := &screen.Previews{Moving: true}
	r.screen.list().SharePreviews(state)

	for range len(all) - 1 {
		outdated := cursorRested(r.screen.list().side.of)
		r.world.now = r.world.now.Add(30 * time.Millisecond)
		r.Press("down").Run(r.screen.Update(outdated))
		if r.Tick(); r.screen.list().side.logs != nil {
			t.Fatalf("the log of %v is open", r.screen.Selection())
		}
	}
	r.See("─ c0000 ─")

	state.Moving = false
	r.Run(r.screen.Update(cursorRested(r.screen.list().side.of)))
	r.Await("the last preview", "─ c0999 ─", "timed out")
}
