package deployed

import (
	"testing"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestAContainersNameAndStateFollowItsRelease(t *testing.T) {
	shop := fleet.Service{Name: "shop", Engines: []string{"e"}, Traffic: []fleet.Traffic{{Name: "proxy"}}}
	f := &fleet.Fleet{Services: []fleet.Service{shop}}
	cases := []struct {
		part, colour, release string
		state                 docker.State
		name                  string
		isKept                bool
	}{
		{"", "blue", "3", docker.Running, "shop web (blue, live)", false},
		{"worker", "blue", "3", docker.Exited, "shop worker (blue, live)", false},
		{"", "green", "2", docker.Running, "shop web (green, idle)", false},
		{"worker", "green", "2", docker.Exited, "shop worker (green, idle)", true},
		{"", "blue", "1", docker.Exited, "shop web (blue)", true},
		{"worker", "blue", "1", docker.Restarting, "shop worker (blue)", false},
	}

	var all []*docker.Container
	for _, c := range cases {
		run := "1mbgkcq0v67g" + c.release
		x := &docker.Container{Name: "shop-" + c.colour + "-" + run, State: c.state, ExitCode: 137, Image: "shop", Tag: c.release}
		x.Labels = map[string]string{fleet.LabelService: "shop", fleet.LabelRun: run, fleet.LabelColour: c.colour}
		if c.part != "" {
			x.Name = "shop-worker-" + c.colour + "-" + run
			x.Labels = map[string]string{fleet.LabelService: "shop", fleet.LabelRun: run, fleet.LabelRoleColour: c.colour, fleet.LabelRole: c.part}
		}
		x.ID = x.Name
		all = append(all, x)
	}

	s := ServiceOf(shop, map[string]Reading[record.Holdings]{"e": {Facts: record.Holdings{Containers: all}}}, nil)
	if got := StandingsOf(s)[all[0].ID]; got != StandsUnknown {
		t.Errorf("without a reading of the proxy: got %q, want unknown", got)
	}

	s.Proxies[0].View = &traffic.View{Live: fleet.Blue}
	standings := StandingsOf(s)
	names := standings.NameContainers(f, all)
	for i, c := range cases {
		if name, isKept := names[all[i].ID], standings.IsKept(all[i]); name != c.name || isKept != c.isKept {
			t.Errorf("%s: got %q, kept %v; want %q, kept %v", all[i].Name, name, isKept, c.name, c.isKept)
		}
	}
}
