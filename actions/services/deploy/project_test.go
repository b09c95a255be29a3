package deploy

import (
	"testing"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/sandbox"
)

func TestASandboxIsNotAdopted(t *testing.T) {
	t.Parallel()
	labels := map[string]string{sandbox.Label: "blog", sandbox.Label + ".id": "0123456789ab", sandbox.Label + ".part": "blog-db-1"}
	containers := []*docker.Container{
		{Name: "blog-db-1", Project: "blog", Labels: labels},
		{Name: "shop-db-1", Project: "shop"},
		{Name: "wiki-db-1", Project: "wiki", Labels: labels}, // from an image that was committed in the sandbox
	}

	for project, want := range map[string]bool{"blog": true, "shop": false, "wiki": false, "": false} {
		var tell services.Findings
		JudgeSandbox(&tell, "a", project, containers)
		if got := (&actions.Plan{Findings: tell}).Blocked(); got != want {
			t.Errorf("project %q: got blocked %v, want %v", project, got, want)
		}
	}
}
