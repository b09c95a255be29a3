package console

import (
	"ringside/actions"
	"ringside/backends/fleet"
)

// warnOfHidden adds a warning to a plan if some of the targets that it was asked for are hidden.
func warnOfHidden(p *actions.Plan, targets, hidden []fleet.Target) {
	isHidden := map[string]bool{}
	for _, t := range hidden {
		isHidden[t.Key()] = true
	}

	var names []string
	for _, t := range targets {
		if isHidden[t.Key()] {
			names = append(names, t.String())
		}
	}
	if len(names) > 0 {
		p.AddFinding(actions.NewFinding("selection/hidden", actions.Warn, fleet.Fold(names), "marked, but hidden by the filter"))
	}
}
