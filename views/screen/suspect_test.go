package screen

import (
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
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
		"a stopped dependency":    {"db:service_healthy:false", docker.Container{State: docker.Exited}, "start db"},
		"an undeclared server":    {"", docker.Container{State: docker.Exited, Command: "postgres"}, "start db"},
		"a paused part":           {"", docker.Container{State: docker.Paused, Policy: "always"}, "resume db"},
		"another crash loop":      {"db:service_started:false", docker.Container{State: docker.Restarting, Policy: "always"}, "log of db"},
		"a job":                   {"db:service_completed_successfully:false", docker.Container{State: docker.Exited, ExitCode: 137}, ""},
		"an undeclared job":       {"", docker.Container{State: docker.Exited}, ""},
		"a seed job":              {"", docker.Container{State: docker.Exited, Command: "docker-entrypoint.sh psql postgres://db/postgres"}, ""},
		"a killed job":            {"db:service_started:false", docker.Container{State: docker.Exited, ExitCode: 137, Command: "bin/seed"}, ""},
		"a server's one-time use": {"", docker.Container{State: docker.Exited, Command: "mysqld --initialize"}, ""},
		"a healthy database":      {"db:service_healthy:false", docker.Container{State: docker.Running}, ""},
	} {
		api := &docker.Container{Engine: "e", ID: "1", Project: "blog", Service: "api", State: docker.Restarting, Labels: map[string]string{"com.docker.compose.depends_on": c.dependsOn}}
		c.other.Name, c.other.Project, c.other.Service = "db", "blog", "db"
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", Facts: &docker.Facts{Containers: []*docker.Container{api, &c.other}}})

		got := Systems{}.Suspect(&Snapshot{Fleet: &fleet.Fleet{}, State: store.State()}, api.Target())
		if got.Does != c.want {
			t.Errorf("%s: got %q, want %q", name, got.Does, c.want)
		}
	}
}

func TestAColourSuspectsThePartsOfItsService(t *testing.T) {
	for name, c := range map[string]struct {
		project     string
		part        string
		isElsewhere bool
		isRestoring bool
		state       docker.State
		want        string
	}{
		"a stopped database":     {project: "shop", part: "db", state: docker.Exited, want: "start db"},
		"on another engine":      {project: "shop", part: "db", state: docker.Exited, isElsewhere: true, want: "start db"},
		"in a crash loop":        {project: "shop", part: "db", state: docker.Restarting, want: "log of db"},
		"half restored":          {project: "shop", part: "db", state: docker.Exited, isRestoring: true},
		"of another project":     {project: "blog", part: "db", state: docker.Exited},
		"Compose's old web part": {project: "shop", part: "web", state: docker.Exited},
	} {
		web := &docker.Container{Engine: "e", ID: "1", State: docker.Restarting, Labels: map[string]string{fleet.LabelService: "shop"}}
		other := &docker.Container{Name: c.part, Project: c.project, Service: c.part, State: c.state, Policy: "always"}
		service := deployed.Service{Service: fleet.Service{Name: "shop", Roles: []fleet.Role{{Name: "db", Kind: fleet.LongLived}}}}
		service.History.Releases = make([]record.Release, 1)
		service.History.Releases[0].Project = "shop"
		service.History.Restore.Unfinished = c.isRestoring

		facts := &docker.Facts{Containers: []*docker.Container{web}}
		if c.isElsewhere {
			service.Stopped = []deployed.StoppedPart{{Container: other}}
		} else {
			facts.Containers = append(facts.Containers, other)
		}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", Facts: facts})

		snap := &Snapshot{Fleet: &fleet.Fleet{}, State: store.State(), Services: []deployed.Service{service}}
		if got := (Systems{}).Suspect(snap, web.Target()); got.Does != c.want {
			t.Errorf("%s: got %q, want %q", name, got.Does, c.want)
		}
	}
}

func TestTheNextStepNeverRunsAFailedJob(t *testing.T) {
	now := time.Now()
	f := &fleet.Fleet{Engines: []fleet.Engine{{Name: "e"}}}
	for _, c := range []struct{ command, policy, want string }{
		{"bin/seed", "no", "logs"}, {"bin/migrate", "on-failure:3", "logs"}, {"postgres", "no", "start"}, {"bin/web", "unless-stopped", "start"},
	} {
		exited := &docker.Container{Engine: "e", Environment: "production", Known: true, State: docker.Exited, ExitCode: 1, Finished: now, Command: c.command, Policy: c.policy}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", At: now, Facts: &docker.Facts{Containers: []*docker.Container{exited}}})

		problem := new(containerrules.Memo).Problems(f, store.State(), now)[0]
		if got := (Systems{}).NextStep(f, problem).Does; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
