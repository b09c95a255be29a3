package command

import (
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// SERVICE-COLOUR finds a container by its labels, whatever its name is.
func TestResolveByColour(t *testing.T) {
	t.Parallel()
	var all []*docker.Container
	for _, colour := range []string{"blue", "green"} {
		all = append(all, &docker.Container{Engine: "a", Name: "shop-" + colour, Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: colour}})
	}
	if c, err := cli.FindContainer(nil, all, "a/web-green"); err != nil || c != all[1] {
		t.Errorf("%+v, %v", c, err)
	}
}
