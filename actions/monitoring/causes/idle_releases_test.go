package causes

import (
	"testing"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestOnlyTheLiveReleaseIsAdvisedToStart(t *testing.T) {
	shop := deployed.Service{Live: fleet.Blue, Proxies: []deployed.ProxyState{{View: &traffic.View{Live: fleet.Blue}}}}
	shop.Traffic = []fleet.Traffic{{}}
	shop.Blue.Colour = fleet.Blue
	shop.Green.Colour = fleet.Green
	shop.Blue.Engines = []deployed.EngineColour{{Container: &docker.Container{ID: "live"}}}
	shop.Green.Engines = []deployed.EngineColour{{Container: &docker.Container{ID: "web"}, Roles: []deployed.Role{{Container: &docker.Container{ID: "worker"}}}}}

	for id, want := range map[string]bool{"live": false, "other": false, "web": true, "worker": true} {
		problems := []problem.Problem{{ID: problem.ContainerExited.Of(id), Subject: fleet.Target{Kind: fleet.KindContainer, ID: id}}}
		markIdleReleases([]deployed.Service{shop}, problems)
		if problems[0].IsOfIdleRelease != want {
			t.Errorf("%s: got %+v", id, problems[0])
		}
	}
}
