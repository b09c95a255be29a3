package maintenance

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/swift/rings"
	"ringside/backends/fleet"
)

func TestMaintenanceKeepsOutAChangeOfTheRings(t *testing.T) {
	r := newRig(t, storage())
	isBlocked := func(host string) bool {
		node := fleet.Target{Kind: fleet.KindHost, Name: host}
		change := &actions.Plan{Steps: []actions.Step{{Effects: actions.Uses.InManner(actions.ByRebalance, node)}}}
		return actions.HasFinding(rings.Guard().Check(t.Context(), r.env, change).Findings, "rings/moving")
	}

	r.onReboot = func(host string) {
		if host == "sw001" {
			r.lab.Swift().Unmount("sw004", "d1")
		}
	}
	id := r.start("sw001 sw002")
	r.until(id, func(p Progress) bool { return strings.Contains(p.Waiting, "down: sw004/d1") })
	if own, other := isBlocked("sw002"), isBlocked("archive1"); !own || other {
		t.Errorf("between two waves, its cluster is blocked: %v, and another: %v; want only the first", own, other)
	}

	r.lab.Swift().Mount("sw004", "d1")
	r.ends(id, actions.Succeeded)
	if isBlocked("sw002") {
		t.Error("the change is still blocked after the maintenance")
	}
}
