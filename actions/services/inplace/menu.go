package inplace

import (
	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
)

// adaptMenu keeps colours and canaries out of the menus of a service in place, and its own
// arguments out of those of other services.
func adaptMenu(a actions.Action) func(*actions.Menu, *actions.Env, []fleet.Target) {
	return func(menu *actions.Menu, env *actions.Env, targets []fleet.Target) {
		if s, _ := services.Find(env, targets[0]); !s.InPlace {
			menu.HiddenArgs = []string{withDataArg.Name, withoutSavingArg.Name}
			return
		}

		menu.HiddenArgs = []string{swap.CanaryArg.Name}
		switch a.ID {
		case swapID:
			menu.Title = "Swap to the prepared release"
		case "service.settle":
			menu.Title = "Repair the proxy and the parts"
		case swap.Promote, swap.Abort:
			menu.Hidden = true
		case "service.retire": // an earlier strategy may have left a colour
			menu.Hidden = a.Why(env, targets) != ""
		}
	}
}
