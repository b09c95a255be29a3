package impact

import (
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

// InventorySource is the source that refreshes the list of hosts.
const InventorySource = "ssh-inventory"

// ListInUse says which list stands in for an inventory that cannot be read.
func ListInUse(l *inventory.List) string {
	if l.At.IsZero() {
		return "there is no earlier list"
	}
	return "using the list from " + l.At.Local().Format(time.DateTime)
}

// Inventory reports what is wrong with a list of hosts. changes says how it differs from the one in use.
func Inventory(l *inventory.List, changes string) (out []Problem) {
	add := func(id, text, why string) {
		out = append(out, Problem{ID: InventorySource + "/" + id, Severity: Warning, System: "hosts",
			Subject: fleet.Target{Kind: KindHosts, Name: "inventory"}, Text: text, Why: why})
	}
	if l.Warning != "" {
		add("warning", l.Warning, ListInUse(l))
	}
	if len(l.Skipped) > 0 {
		add("skipped", human.Count(len(l.Skipped), "host")+" skipped: unusable name or SSH settings", strings.Join(l.Skipped, ", "))
	}
	if changes != "" {
		add("changed", "the hosts have changed, and are about to be loaded", changes)
	}
	return out
}
