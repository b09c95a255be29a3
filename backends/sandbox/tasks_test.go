package sandbox

import (
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestTasksAreToldFromServers(t *testing.T) {
	const web = `"8080/tcp": []`
	ended := func(command, ports string, after time.Duration) *docker.Detail {
		start := time.Unix(1e9, 0)
		return &docker.Detail{
			Container: docker.Container{Name: command, Service: command, State: docker.Exited, Started: start, Finished: start.Add(after)},
			Cmd:       strings.Fields(command),
			Raw:       []byte(`{"HostConfig": {"PortBindings": {` + ports + `}}}`),
		}
	}
	app := ended("app", web, time.Hour)

	for c, want := range map[*docker.Detail]bool{
		app:                             false,
		ended("seed", web, time.Minute): true,
		ended("psql -U postgres", "", time.Minute):              true,
		ended("sh -c postgres & psql", "", time.Minute):         true,
		ended("mail", `"25/tcp": []`, time.Minute):              false,
		ended("api", web, time.Hour-time.Second):                false,
		ended("docker-entrypoint.sh postgres", "", time.Minute): false,
	} {
		if got := new(Sandbox).hasCompleted(c, []*docker.Detail{app, c}); got != want {
			t.Errorf("%s has completed: got %t, want %t", c.Name, got, want)
		}
	}
}
