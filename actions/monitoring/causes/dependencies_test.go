package causes

import (
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestADependencyComesBeforeItsCrashLoop(t *testing.T) {
	now := time.Now()
	part := func(name string, state docker.State, needs string) *docker.Container {
		c := &docker.Container{Engine: "e", ID: name, Name: name, Project: "wiki", Service: name, State: state, Policy: "always", Known: true, Finished: now}
		c.Labels = map[string]string{"com.docker.compose.depends_on": needs + ":service_started:false"}
		if state == docker.Restarting {
			c.Restarts, c.ExitCode, c.Started = 9, 1, now
		}
		return c
	}
	looping := func(name, needs string) *docker.Container { return part(name, docker.Restarting, needs) }
	stopped := part("db", docker.Exited, "")
	starved := looping("app", "db")
	starved.OOM = true

	for name, c := range map[string]struct {
		containers []*docker.Container
		want       string
		shares     bool
	}{
		"a stop":             {[]*docker.Container{looping("app", "db"), stopped}, "likely cause: db on e stopped", false},
		"a pause":            {[]*docker.Container{looping("app", "db"), part("db", docker.Paused, "")}, "likely cause: db on e paused", false},
		"a chain":            {[]*docker.Container{looping("app", "api"), looping("api", "db"), stopped}, "likely cause: db on e stopped", true},
		"a removal":          {[]*docker.Container{looping("app", "db")}, "possible cause: app on e needs db, which has no container", false},
		"a failure":          {[]*docker.Container{looping("app", "db"), looping("db", "")}, "likely cause: e/db: crash loop: 9 restarts, exit 1", true},
		"nothing declared":   {[]*docker.Container{looping("app", ""), stopped}, "possible cause: db on e stopped", false},
		"its own dependent":  {[]*docker.Container{looping("app", ""), part("proxy", docker.Exited, "app")}, "", false},
		"its own memory":     {[]*docker.Container{starved, stopped}, "", false},
		"a healthy database": {[]*docker.Container{looping("app", "db"), part("db", docker.Running, "")}, "", false},
	} {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: docker.SourceOf("e"), At: now, Facts: &docker.Facts{Engine: "e", Containers: c.containers}})
		w := deployed.Picture{Fleet: &fleet.Fleet{Engines: []fleet.Engine{{Name: "e"}}}, State: store.State()}

		problems := containerrules.Problems(w.Fleet, w.State, now)
		NameSuspects(w, problems, nil, now)
		got := problems[indexOf(problems, problem.CrashLoop.Of("app"))]
		if got.Before != c.want || (got.SharesAlert != nil) != c.shares {
			t.Errorf("%s: got %q, shared with %q; want %q", name, got.Before, got.SharesAlert, c.want)
		}
	}
}
