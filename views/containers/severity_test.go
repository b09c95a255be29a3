package containers

import (
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/backends/docker"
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
