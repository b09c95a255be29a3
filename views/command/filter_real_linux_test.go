package command

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestRealFiltersChooseWhatDockerChooses(t *testing.T) {
	e := startOwnEngine(t)
	emptyArchive := make([]byte, 1024)
	e.docker(emptyArchive, "import", "-m", "a", "-", "shop:1")
	e.docker(emptyArchive, "import", "-m", "b", "-", "workshop:1")
	for _, line := range []string{
		"shop-web -l tier=front -l team=a --network host shop:1", "shop-web-2 -l tier=frontier --network none shop:1",
		"workshop-db -l tier= -l team=a,b --network none workshop:1", "cache -l tiers=front --network none workshop:1",
	} {
		e.docker(nil, strings.Fields("create --name "+line+" /none")...)
	}
	ps := func(args ...string) []string {
		out, err := exec.Command("docker", append([]string{"-H", e.address(), "ps", "-a"}, args...)...).Output()
		if err != nil {
			t.Fatalf("docker ps %v: %v", args, err)
		}
		return slices.Sorted(strings.FieldsSeq(string(out)))
	}

	b := newBench(t)
	b.change = func(f *fleet.Fleet) { f.Engines = []fleet.Engine{{Name: "real", Address: e.address()}} }
	for _, filters := range []string{
		"name=shop", "name=^shop", "name=^/shop-web$", "name=web|db", "name=web name=cache", "id=" + ps("-q")[0],
		"label=tier", "label=tier=front", "label=tier=", "label=team=a,b", "label=tier label=team", "label=tier=front label=tier=frontier",
		"status=created", "status=running", "status=exited status=created", "health=none", "health=healthy",
		"ancestor=shop:1", "ancestor=shop:1 ancestor=workshop:1", "network=host", "network=none name=shop",
	} {
		flags := strings.Fields("--filter " + strings.ReplaceAll(filters, " ", " --filter "))
		var got []string
		for _, row := range decode(t, b.prints(t, "containers list -o json "+strings.Join(flags, " "), 0).out) {
			got = append(got, row["name"].(string))
		}

		slices.Sort(got)
		if want := ps(append(flags, "--format", "{{.Names}}")...); !slices.Equal(got, want) {
			t.Errorf("%s selects %v, and with Docker %v", filters, got, want)
		}
	}
}
