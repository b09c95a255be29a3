package containers

import (
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

// Between two crashes the container is running, and only time ends the problem.
func TestACrashLoopIsNeverAHealthyRow(t *testing.T) {
	t.Parallel()
	w := newWorld()
	s := newScreen(func(string) (engine, bool) { return nil, false }, func() {})
	s.Resize(80, 21)
	looper := container("zebra", "jobs", "1", func(c *docker.Container) { c.Restarts, c.Started = 218, w.now })
	for _, step := range []struct {
		after time.Duration
		want  string
	}{{time.Second, "✗ crash loop zebra"}, {2 * time.Minute, "! running    zebra"}, {time.Hour, "● running    apple"}} {
		w.now = w.now.Add(step.after)
		w.fleet.Engines = w.fleet.Engines[:1]
		w.put("tokyo-1", container("apple", "web", "1", nil), looper)
		s.Refresh(screen.Snapshot{Fleet: w.fleet, State: w.store.State(), Now: w.now, Problems: containerrules.Problems(w.fleet, w.store.State(), w.now)})
		if first := strings.Split(kittest.Plain(s.View()), "\n")[2]; !strings.Contains(first, step.want) {
			t.Errorf("after %v the first row is %q, want %q", step.after, first, step.want)
		}
	}
}

func TestOnlyAProblemMarksAStoppedPart(t *testing.T) {
	t.Parallel()
	worker := func(colour string, code int) *docker.Container {
		return container("shop-worker-"+colour+"-1mba9vw78bhm8", "shop", "1", func(c *docker.Container) {
			c.Labels = map[string]string{fleet.LabelService: "shop", fleet.LabelRole: "worker", fleet.LabelRoleColour: colour, fleet.LabelRoleKind: string(fleet.Worker)}
			c.Policy = "unless-stopped"
			if code != 0 {
				c.State, c.ExitCode, c.Finished = docker.Exited, code, noon
			}
		})
	}

	for _, code := range []int{1, 137, 143} {
		r := onOneEngine(t, nil, worker("green", 0), worker("blue", code))
		r.See("1 finished or kept").Press(".").See("○ kept", "shop worker (blue, idle)")
		if _, n := engines(r.screen.snap); n.up != 1 || n.all != 1 {
			t.Errorf("exit %d: Home counts %d of %d, want 1 of 1", code, n.up, n.all)
		}
	}

	r := onOneEngine(t, nil, worker("green", 1))
	snap := r.screen.snap
	snap.Problems = servicerules.Problems(snap.Services)
	r.screen.Refresh(snap)
	r.See("✗ exit 1")
}
