package console

import (
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
)

// withWait makes a restart wait for its hosts, unless the user has chosen otherwise.
func withWait(a actions.Action, args actions.Args) actions.Args {
	restarts := slices.Contains([]string{"power.cycle", "power.reset", "power.restart", power.RebootID}, a.ID)
	if !restarts || !slices.ContainsFunc(a.Args, func(x actions.Arg) bool { return x.Name == "wait" }) {
		return args
	}

	all := actions.Args{"wait": power.UsualWait}
	maps.Copy(all, args)
	return all
}

// serialItem returns the menu's entry for the serial console, if the target is one host with a BMC.
func (m *model) serialItem(targets []fleet.Target) []kit.Item {
	if h, _ := m.o.Fleet.Host(targets[0].Name); len(targets) > 1 || targets[0].Kind != fleet.KindHost || h.BMC == nil {
		return nil
	}

	id := string(keymap.SerialConsole)
	return []kit.Item{{ID: id, Key: m.menuKey(id), Title: "Open the serial console"}}
}
