package sharing

import (
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestOnlyATaskThatEndedByItselfIsFinished(t *testing.T) {
	up := time.Now().Add(-48 * time.Hour)
	stopped := up.Add(24 * time.Hour)
	exited := func(service string, at time.Time, dependsOn string) *docker.Container {
		labels := map[string]string{"com.docker.compose.depends_on": dependsOn}
		return &docker.Container{Known: true, State: docker.Exited, Project: "shop", Service: service, Started: up, Finished: at, Labels: labels}
	}

	reset, migrate := exited("reset", up.Add(time.Second), ""), exited("migrate", up.Add(time.Second), "")
	worker := exited("worker", stopped.Add(-10*time.Minute), "")
	web := exited("web", stopped, "migrate:service_completed_successfully:false")
	project := []*docker.Container{reset, migrate, worker, web}

	for _, c := range project {
		if got := IsFinishedTask(c, project, time.Now()); got != (c == reset) {
			t.Errorf("%s: got a finished task: %v, want only reset", c.Service, got)
		}
	}
}
