package servicerules_test

import (
	"testing"
	"time"

	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestProjectBeforeItsAdoption(t *testing.T) {
	s := fleet.Service{Name: "web", Engines: []string{"a"}, Traffic: []fleet.Traffic{{Name: "proxy"}}}
	s.Compose.Service, s.Ports.Blue, s.Ports.Green = "web", 8080, 8081
	proxies := map[string]deployed.Reading[*traffic.Facts]{"proxy": {At: time.Now(), Facts: &traffic.Facts{View: &traffic.View{Live: fleet.Blue}}}}

	for name, c := range map[string]struct {
		change   func(*docker.Container)
		problems int
	}{
		"it serves":       {func(*docker.Container) {}, 0},
		"it has exited":   {func(c *docker.Container) { c.State = docker.Exited }, 1},
		"it is unhealthy": {func(c *docker.Container) { c.Health = docker.Unhealthy }, 1},
		"it is paused":    {func(c *docker.Container) { c.State = docker.Paused }, 1},
	} {
		web := &docker.Container{Project: "shop", Service: "web", State: docker.Running, Ports: []docker.Port{{Public: 8080}}}
		c.change(web)
		engines := map[string]deployed.Reading[record.Holdings]{"a": {At: time.Now(), Facts: record.Gather("web", []*docker.Container{web}, nil)}}
		st := deployed.ServiceOf(s, engines, proxies)
		if got := st.LiveContainers(""); c.problems == 0 && len(got) != 1 {
			t.Errorf("%s: %d live containers, want the project's", name, len(got))
		}
		if got := servicerules.Problems([]deployed.Service{st}); len(got) != c.problems {
			t.Errorf("%s: %+v, want %d problems", name, got, c.problems)
		}
	}
}

func TestAServiceThatWasNeverDeployedIsNoProblem(t *testing.T) {
	s := fleet.Service{Name: "web", Engines: []string{"a"}, Traffic: []fleet.Traffic{{Name: "proxy"}}}
	s.Compose.Service, s.Ports.Blue, s.Ports.Green = "web", 8080, 8081
	proxies := map[string]deployed.Reading[*traffic.Facts]{"proxy": {At: time.Now(), Facts: &traffic.Facts{View: &traffic.View{Live: fleet.Blue}}}}
	onAnotherPort := &docker.Container{Project: "wiki", Service: "web", State: docker.Running, Ports: []docker.Port{{Public: 9000}}}
	engines := map[string]deployed.Reading[record.Holdings]{"a": {At: time.Now(), Facts: record.Gather("web", []*docker.Container{onAnotherPort}, nil)}}

	st := deployed.ServiceOf(s, engines, proxies)
	if got := servicerules.Problems([]deployed.Service{st}); got != nil || len(st.LiveContainers("")) > 0 {
		t.Errorf("got %+v and the containers %v, want none", got, st.LiveContainers(""))
	}

	st.History.Releases = []record.Release{{}}
	if got := servicerules.Problems([]deployed.Service{st}); len(got) != 1 || got[0].Severity != problem.Critical {
		t.Errorf("with a release whose containers are gone: got %+v, want a critical problem", got)
	}
}
