package changes

import (
	"slices"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

// noteOwedRestarts keeps the restarts that were owed before the run, so that they are not its failure.
func (p *params) noteOwedRestarts(b *change.Store, f *change.Facts, hosts []string) (found []actions.Finding) {
	p.Owed = map[string][]string{}
	for _, host := range hosts {
		effects := p.effects(host)
		for _, name := range f.Records[host].Owed {
			unit := fleet.UnitNamed(b.Units[host], name)
			unit.Files = slices.Concat(unit.Files, f.Records[host].Unloaded[name])
			touches := func(e change.Effect) bool { return e.On(unit, change.File, change.Start, change.Restart, change.Stop) }
			if !slices.ContainsFunc(effects, touches) {
				p.Owed[host] = append(p.Owed[host], name)
			}
		}

		if p.Owed[host] != nil && effects != nil {
			note := actions.NewFinding("restart/owed", actions.Note, host, "already needs a restart, which this change does not do: "+human.Few(p.Owed[host], 5))
			found = append(found, note)
		}
	}
	return actions.Fold(found)
}

// dropOwedBefore returns the stale units that are the step's own doing.
func (x *hostStep) dropOwedBefore(stale []string) []string {
	return slices.DeleteFunc(slices.Clone(stale), func(unit string) bool { return slices.Contains(x.owedBefore, unit) })
}

// findUndoneInUse returns the stale units that have started since the run began, and so have loaded the
// files that its rollback has undone.
func (o outcome) findUndoneInUse(before map[string]int) (units []string) {
	for _, u := range o.facts.Units {
		if slices.Contains(o.stale, u.Name) && before[u.Name] != u.Life() {
			units = append(units, u.Name)
		}
	}
	return units
}

// findStoppedBy returns the units that a failed change has stopped on purpose, and has not started again.
func (o outcome) findStoppedBy(effects []change.Effect, listed []fleet.Unit) (units []string) {
	for _, name := range o.down {
		unit, isStopped := fleet.UnitNamed(listed, name), false
		for _, e := range effects {
			if e.On(unit, change.Start, change.Restart, change.Stop) {
				isStopped = e.Kind == change.Stop
			}
		}
		if isStopped {
			units = append(units, name)
		}
	}
	return units
}
