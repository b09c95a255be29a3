package screen

import (
	"testing"

	"ringside/actions/impact"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestSuspect(t *testing.T) {
	for name, c := range map[string]struct {
		dependsOn string
		other     docker.Container
		want      string
	}{
		"a stopped dependency": {"db:service_healthy:false", docker.Container{State: docker.Exited}, "start db"},
		"an undeclared server": {"", docker.Container{State: docker.Exited, Command: "postgres"}, "start db"},
		"a paused part":        {"", docker.Container{State: docker.Paused, Policy: "always"}, "resume db"},
		"another crash loop":   {"db:service_started:false", docker.Container{State: docker.Restarting, Policy: "always"}, "log of db"},
		"a job":                {"db:service_completed_successfully:false", docker.Container{State: docker.Exited, ExitCode: 137}, ""},
		"an undeclared job":    {"", docker.Container{State: docker.Exited}, ""},
		"a healthy database":   {"db:service_healthy:false", docker.Container{State: docker.Running}, ""},
	} {
		api := &docker.Container{Engine: "e", ID: "1", Project: "blog", Service: "api", State: docker.Restarting, Labels: map[string]string{"com.docker.compose.depends_on": c.dependsOn}}
		c.other.Name, c.other.Project, c.other.Service = "db", "blog", "db"
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", Facts: &docker.Facts{Containers: []*docker.Container{api, &c.other}}})

		got := Systems{}.Suspect(&Snapshot{Fleet: &fleet.Fleet{}, State: store.State()}, impact.ContainerTarget(api))
		if got.Does != c.want {
			t.Errorf("%s: got %q, want %q", name, got.Does, c.want)
		}
	}
}
