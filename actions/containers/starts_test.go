package containers

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAStartWarnsOfWhatIsNotMeantToRun(t *testing.T) {
	part := func(kind fleet.RoleKind, code int) docker.Container {
		labels := map[string]string{fleet.LabelRoleKind: string(kind), fleet.LabelRoleColour: "blue"}
		return docker.Container{State: docker.Exited, ExitCode: code, Labels: labels}
	}

	for name, c := range map[string]struct {
		container docker.Container
		standing  deployed.Standing
		want      string
	}{
		"a failed migration":     {part(fleet.Job, 1), deployed.StandsReplaced, "state/job"},
		"a killed migration":     {part(fleet.Job, 137), deployed.StandsIdle, "state/job"},
		"the live migration":     {part(fleet.Job, 0), deployed.StandsLive, "state/job"},
		"an old worker":          {part(fleet.Worker, 143), deployed.StandsReplaced, "state/not-live"},
		"an idle singleton":      {part(fleet.Singleton, 0), deployed.StandsIdle, "state/not-live"},
		"behind an unread proxy": {part(fleet.Singleton, 0), deployed.StandsUnknown, "state/live-unknown"},
		"the live worker":        {part(fleet.Worker, 1), deployed.StandsLive, ""},
		"a seed":                 {docker.Container{State: docker.Exited, Command: "psql postgres://db/postgres"}, "", "state/job"},
		"a stopped database":     {docker.Container{State: docker.Exited, Command: "postgres"}, "", ""},
		"a stopped server":       {docker.Container{State: docker.Exited, Policy: "unless-stopped"}, "", ""},
		"one that has crashed":   {docker.Container{State: docker.Exited, ExitCode: 1}, "", ""},
		"one that ran for a day": {docker.Container{State: docker.Exited, Finished: time.Time{}.Add(24 * time.Hour)}, "", ""},
		"one that never ran":     {docker.Container{State: docker.Created}, "", ""},
	} {
		c.container.Known = true
		got := ""
		for _, f := range judgeStarts([]*docker.Container{&c.container}, deployed.Standings{"": c.standing}) {
			if f.Level == actions.Warn {
				got += f.ID()
			}
		}
		if got != c.want {
			t.Errorf("%s: got the warning %q, want %q", name, got, c.want)
		}
	}
}
