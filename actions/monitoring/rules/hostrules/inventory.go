package hostrules

import (
	"strings"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

// InventorySource is the source that refreshes the list of hosts.
const InventorySource = "ssh-inventory"

// InventoryProblems reports what is wrong with a list of hosts. changes says how it differs from the one in use.
func InventoryProblems(l *inventory.List, changes string) (out []problem.Problem) {
	add := func(id, text, why string) {
		out = append(out, problem.Problem{
			ID:       problem.Inventory.Symptom(id).Alone(),
			Severity: problem.Warning,
			System:   "hosts",
			Subject:  fleet.Target{Kind: problem.KindHosts, Name: "inventory"},
			Text:     text,
			Why:      why,
		})
	}

	if l.Warning != "" {
		add("warning", l.Warning, l.DescribeFallback())
	}
	if len(l.Skipped) > 0 {
		add("skipped", human.Count(len(l.Skipped), "host")+" skipped: unusable name or SSH settings", strings.Join(l.Skipped, ", "))
	}
	if changes != "" {
		add("changed", "the hosts have changed, and are about to be loaded", changes)
	}
	return out
}
