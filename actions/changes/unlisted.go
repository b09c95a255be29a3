package changes

import (
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// unlistedDaemons returns the running daemons that have no entry under "units:".
func unlistedDaemons(facts *survey.Facts) (names []string) {
	for _, s := range facts.Services.Items {
		if s.Listed == "" && s.Nature == survey.Daemon && s.Runs() {
			names = append(names, s.Name)
		}
	}
	return names
}

// addUnlisted adds the unlisted daemons that need a restart after a rollback. ranBefore has the units
// that the change found running, and made is what it did. Their files are unknown, so a daemon that
// the change restarted is taken to have read those that were restored.
func (o *outcome) addUnlisted(ranBefore []string, made []change.Effect, restored []string) {
	if !o.facts.Services.Known {
		return
	}

	for _, name := range ranBefore {
		if slices.ContainsFunc(o.facts.Units, func(u survey.Unit) bool { return u.Name == name }) {
			continue
		}
		underwent := func(kinds ...change.Kind) bool {
			return slices.ContainsFunc(made, func(e change.Effect) bool { return e.On(fleet.Unit{Name: name, Systemd: name}, kinds...) })
		}

		switch now, _ := o.facts.Service(name); {
		case now.Failed(), !now.Runs() && underwent(change.Start, change.Restart, change.Stop):
			o.down = append(o.down, name)
		case restored != nil && underwent(change.Start, change.Restart):
			o.stale = append(o.stale, name)
		}
	}
}
