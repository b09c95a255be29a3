package console

import (
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/power"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

const (
	otherReboots = "other-reboots"
	rebootByBMC  = "power.restart"
)

// rankReboots returns all ways to reboot hosts, the one that fits their state first.
func (ms *menus) rankReboots(hosts []fleet.Target) []string {
	byForce := []string{string(keymap.ActCycle), string(keymap.ActReset)}
	inWaves := string(keymap.ActMaintain)
	isSilent := func(host fleet.Target) bool {
		_, entry := survey.Latest(ms.overview.snap.State, host.Name)
		return entry.Err != nil
	}

	switch {
	case slices.ContainsFunc(hosts, isSilent):
		return slices.Concat([]string{power.RecoverID, rebootByBMC}, byForce, []string{power.RebootID, inWaves})
	case !ms.typed.hasLogin(hosts):
		return slices.Concat([]string{rebootByBMC}, byForce, []string{inWaves, power.RebootID, power.RecoverID})
	case len(hosts) > 1:
		return slices.Concat([]string{inWaves, power.RebootID, rebootByBMC}, byForce, []string{power.RecoverID})
	}
	return slices.Concat([]string{power.RebootID, rebootByBMC, inWaves}, byForce, []string{power.RecoverID})
}

// foldReboots leaves one way to reboot in a menu, and an entry that leads to the others.
func (ms *menus) foldReboots(items []kit.Item, targets []fleet.Target) (listed, folded []kit.Item) {
	for _, id := range ms.rankReboots(targets) {
		if i := slices.IndexFunc(items, func(it kit.Item) bool { return it.ID == id }); i >= 0 {
			folded = append(folded, items[i])
		}
	}
	if len(folded) <= 2 {
		return items, nil
	}

	best := slices.IndexFunc(folded, func(it kit.Item) bool { return it.Group == groupLikely })
	if best < 0 {
		best = max(0, slices.IndexFunc(folded, func(it kit.Item) bool { return it.Why == "" }))
	}
	fitting := folded[best]
	folded = slices.Delete(folded, best, best+1)

	listed = slices.DeleteFunc(items, func(it kit.Item) bool { return slices.Contains(folded, it) })
	more := kit.Item{ID: otherReboots, Title: "Other ways to reboot", Note: fmt.Sprint(len(folded), " more"), Group: fitting.Group}
	return slices.Insert(listed, slices.Index(listed, fitting)+1, more), folded
}

func (ms *menus) openReboots(ways []kit.Item, hosts []fleet.Target) tea.Cmd {
	for i := range ways {
		ways[i].Group = ""
	}
	return ms.dialogs.open(kit.NewMenu("Reboot "+named(hosts), ways, kit.MenuOptions{Width: 60}), func(result any) tea.Cmd {
		return ms.plans.act(screen.Act{Action: result.(kit.Item).ID, Targets: hosts})
	})
}
