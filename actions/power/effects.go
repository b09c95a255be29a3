package power

import (
	"cmp"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Switched is the Detail of an effect that changes a machine through its BMC, which must therefore
// control the right one.
type Switched fleet.Target

// effects returns what the action, and its undo, does to a host.
func (a act) effects(host seen) (do, undo []actions.Effect) {
	forward := actions.Effect{Verb: cmp.Or(a.effect, actions.Changes), Target: host.Target, Identity: actions.ViaBMC(host.At)}
	if a.effect != "" {
		forward.Detail = Switched(host.Target)
	}
	back := forward

	switch {
	case a.effect == actions.TakesDown && a.once:
		forward.Manner = actions.ByRestart
		return []actions.Effect{forward}, nil
	case a.effect == actions.TakesDown:
		back.Verb = actions.Starts
	case a.effect == actions.Starts:
		back.Verb = actions.TakesDown
	}

	do = []actions.Effect{forward}
	if a.needs != nil {
		do = append(do, actions.Destroys.On(fleet.Target{Kind: "log", Scope: host.Name, Name: "event-log"})...)
	}
	return do, []actions.Effect{back}
}

// The actions that give way to a harder one. The graceful ones wait for the operating system.
var (
	graceful        = []string{"power.off", "power.restart", RebootID}
	softerThanCycle = slices.Concat(graceful, []string{"power.reset"})
	softerThanForce = slices.Concat(softerThanCycle, []string{"power.on", "power.cycle", "power.media", RecoverID})
)
