package containerrules

import (
	"testing"

	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

func TestOnlyAJobOfAReleaseThatIsGoneIsNoProblem(t *testing.T) {
	job := &docker.Container{Project: "shop", State: docker.Exited, Labels: map[string]string{fleet.LabelRoleKind: string(fleet.Job), sharing.LabelAttempt: "5-1"}}
	for name, c := range map[string]struct {
		project, run string
		want         bool
	}{
		"rolled back":     {"shop", "4", true},
		"its own release": {"shop", "5", false},
		"another project": {"blog", "4", false},
	} {
		web := &docker.Container{Project: c.project, State: docker.Running, Labels: map[string]string{fleet.LabelColour: "blue", fleet.LabelRun: c.run}}
		if got := isRolledBackJob(job, &docker.Facts{Containers: []*docker.Container{job, web}}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
