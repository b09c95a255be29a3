package impact

import (
	"testing"

	"ringside/actions"
	"ringside/backends/ssh/survey"
)

func TestADisabledEngineWarnsOnlyIfContainersCountOnIt(t *testing.T) {
	for policy, want := range map[string]actions.Level{"always": actions.Warn, "unless-stopped": actions.Warn, "no": actions.Note} {
		var f survey.Facts
		f.Readiness = survey.Readiness{Engine: "Docker", Boot: survey.BootLeavesDown, Busy: true}
		f.Containers = survey.Listing[survey.Container]{Known: true, Items: []survey.Container{{State: "running", Policy: policy}}}
		if got := JudgeEngineAtBoot("h1", &f, actions.Warn); len(got) != 1 || got[0].Level != want {
			t.Errorf("restart: %s: got %+v, want one finding of level %v", policy, got, want)
		}
	}
}
