package cli

import (
	"testing"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAPrintedNameFindsItsContainer(t *testing.T) {
	f := &fleet.Fleet{Services: []fleet.Service{{Name: "shop"}}}
	var all []*docker.Container
	add := func(colour, run, tag string, state docker.State) {
		name := "shop-worker-" + colour + "-1mbgkcq0v67g" + run
		all = append(all, &docker.Container{Engine: "e", ID: "id" + run, Name: name, Image: "shop", Tag: tag, State: state})
	}
	add("green", "1", "1.0", docker.Exited)
	add("blue", "2", "2.0", docker.Exited)
	add("green", "3", "3.0", docker.Exited)
	add("green", "4", "3.0", docker.Running)

	names := NameContainers(f, all)
	for i, want := range []string{"shop worker (green, 1.0)", "shop worker (blue)", "", "shop worker (green, 3.0)"} {
		if got := names[all[i].ID]; got != want {
			t.Errorf("%s is called %q, want %q", all[i].Name, got, want)
		}
		if c, err := FindContainer(f, all, want); want != "" && c != all[i] {
			t.Errorf("%q finds %v, %v; want %s", want, c, err, all[i].Name)
		}
	}

	standings := deployed.Standings{"id2": deployed.StandsIdle, "id4": deployed.StandsLive}
	for arg, want := range map[string]*docker.Container{
		"shop worker (green, live)":   all[3],
		"e/shop worker (green, live)": all[3],
		"shop worker (blue, idle)":    all[1],
		"shop worker (blue, live)":    nil,
	} {
		plain, _ := cutStanding(arg)
		if c, err := findByStanding(f, all, standings, arg, plain); c != want || (err == nil) != (want != nil) {
			t.Errorf("%q finds %v, %v; want %v", arg, c, err, want)
		}
	}
}
