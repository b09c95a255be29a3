package deploy

import (
	"testing"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAServiceWithoutAJobMayMigrateAsItStarts(t *testing.T) {
	for name, c := range map[string]struct {
		server string
		roles  []fleet.Role
		want   int
	}{
		"PostgreSQL": {server: "postgres", want: 1},
		"a cache":    {server: "redis-server"},
		"with a job": {server: "postgres", roles: []fleet.Role{{Name: "migrate", Kind: fleet.Job}}},
	} {
		s := fleet.Service{Roles: c.roles}
		var p params
		if mayMigrate(s, &docker.Container{Command: "docker-entrypoint.sh " + c.server}) {
			p.Stores = append(p.Stores, fleet.Target{Kind: fleet.KindContainer, Name: "db"})
		}

		plan := &actions.Plan{Steps: []actions.Step{{Key: services.StepStart}}}
		p.declareMigrationAtStart(s, plan.Steps)
		if got := actions.NewRegistry().AccessesAhead(plan); len(got) != c.want {
			t.Errorf("%s: its start has the accesses %v, want %d", name, got, c.want)
		}
	}
}
