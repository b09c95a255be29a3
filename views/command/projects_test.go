package command

import (
	"testing"
	"time"

	"ringside/backends/lab"
	"ringside/views/cli"
)

func TestRestartOfAStoppedProjectSucceeds(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.lab.Engine("dev").Add(lab.ContainerSpec{Name: "diary-web-1", Image: "busybox:1.36", Project: "diary", Service: "web", State: "exited"})

	b.says(t, 0, "projects restart diary -y --reason test", "nothing to do", "projects start dev/diary")
	b.says(t, 0, "projects start dev/diary -y --reason test", "Started")

	b.says(t, 0, "hold add container:dev/diary-web-1 --reason audit")
	b.says(t, cli.ExitBlocked, "projects restart diary -y --reason test", "audit")
	b.says(t, 0, "hold remove container:dev/diary-web-1")
}

func TestAStartOfAProjectRepeatsNoFinishedTask(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.lab.Engine("dev").Add(lab.ContainerSpec{Name: "diary-web-1", Project: "diary", Service: "web", State: "exited", Age: 48 * time.Hour, Up: time.Minute})
	b.lab.Engine("dev").Add(lab.ContainerSpec{Name: "diary-reset-1", Project: "diary", Service: "reset", State: "exited", Age: 48 * time.Hour})

	b.says(t, 0, "projects start dev/diary -y --reason test", "Started: dev/diary-web-1.", "diary-reset-1 is not started")
}
