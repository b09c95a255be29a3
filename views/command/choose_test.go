package command

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/cli"
	swiftcli "ringside/views/swift/cli"
)

// Promise (data): An empty filter, such as from a script's unset variable, is refused instead of selecting more.
func TestEmptyFilterSelectsNothing(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	clouds := b.change
	b.change = func(f *fleet.Fleet) {
		clouds(f)
		f.Hosts = []fleet.Host{{Name: "h1", Site: "tokyo", Tags: []string{"old"}, BMC: &fleet.BMC{}}}
	}
	for line, want := range map[string]string{
		"instances|delete|site:":                  "without a value",
		"instances|delete|owner:mika|env:":        "without a value",
		"instances|list|--known|site:":            "without a value",
		"hold|add|instance:site:":                 "without a value",
		"containers|remove|--filter|project:":     "without a value",
		"containers|remove|--filter|web !":        "without a value",
		"containers|remove|--filter| ":            "without a value",
		"containers|remove|--all|--engine|":       "is empty",
		"images|prune|--engine|dev|--engine|":     "is empty",
		"power|off|--tag|old|--site|":             "is empty",
		"power|off|--all|--rack|":                 "is empty",
		"power|off|--site|tokyo|--tag|old|--tag|": "is empty",
		"power|off|--all|--except|":               `hosts ""`,
		"power|off|site:":                         "site:",
	} {
		if r := b.run(t, append(strings.Split(line, "|"), "--dry-run", "--reason", "x")...); r.code != cli.ExitUsage || !strings.Contains(r.err, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
	if (swiftcli.ClusterChoice{}).Check([]string{""}) == nil {
		t.Error("an empty name would select the first cluster")
	}
}

func TestAnExcludedUnitAddsNoHosts(t *testing.T) {
	newSSHBench(t, 3).want(cli.ExitUsage, "units restart !h2/app h[1-2]/app --dry-run", "would add all other hosts")
}
