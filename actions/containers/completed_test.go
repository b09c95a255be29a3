package containers

import (
	"testing"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestOnlyACompletedTaskGetsTheNote(t *testing.T) {
	for name, c := range map[string]struct {
		docker.Container
		notes int
	}{
		"a seed":             {docker.Container{State: docker.Exited, Command: "psql postgres://db/postgres"}, 1},
		"an old migration":   {docker.Container{State: docker.Exited, Labels: map[string]string{fleet.LabelRoleKind: string(fleet.Job), fleet.LabelRoleColour: "blue"}}, 1},
		"a stopped database": {docker.Container{State: docker.Exited, Command: "postgres"}, 0},
		"a stopped server":   {docker.Container{State: docker.Exited, Policy: "unless-stopped"}, 0},
		"one that never ran": {docker.Container{State: docker.Created}, 0},
	} {
		got := noteRepeatedTask(&c.Container, params{})
		if len(got) != c.notes || (c.notes > 0 && got[0].Level != actions.Note) {
			t.Errorf("%s: got %+v, want %d notes", name, got, c.notes)
		}
	}
}
