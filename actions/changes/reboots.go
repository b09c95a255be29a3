package changes

import (
	"slices"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

func reboots(e change.Effect) bool   { return e.Reboot && e.Host == "" }
func mayReboot(e change.Effect) bool { return reboots(e) || e.MayReboot }

// rolesWithin returns the roles of several hosts that have no other host in their environment.
func rolesWithin(f *fleet.Fleet, hosts []string) (roles []string) {
	type peers struct{ role, environment string }
	inside, outside := map[peers]int{}, map[peers]int{}
	for _, h := range f.Hosts {
		if slices.Contains(hosts, h.Name) {
			inside[peers{h.Role, h.Environment}]++
		} else {
			outside[peers{h.Role, h.Environment}]++
		}
	}

	for p, n := range inside {
		if p.role != "" && n > 1 && outside[p] == 0 {
			roles = append(roles, p.role)
		}
	}
	slices.Sort(roles)
	return roles
}

// checkReboots warns where --wave, or a playbook's own batches, reboot a whole role at once.
func (p *params) checkReboots(f *fleet.Fleet) (found []actions.Finding) {
	check := func(hosts []string, play int) {
		down := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
			return !slices.ContainsFunc(inPlays(p.effects(host), play, play), reboots)
		})
		if roles := rolesWithin(f, down); roles != nil {
			found = append(found, actions.NewFinding("waves/whole-role", actions.Warn, fleet.Fold(down), "reboot together, which leaves no host of role "+human.Few(roles, 3)))
		}
	}

	for _, hosts := range p.Waves {
		check(hosts, 0)
	}
	for _, batch := range p.Batches {
		check(batch.Hosts, batch.Play)
	}
	return found
}
