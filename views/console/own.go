package console

import (
	"cmp"
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/custom"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/keymap"
)

// This file offers the user's own commands.

// ReadKeys returns the key bindings of a configuration. A command's key may replace that of an
// action, so that no new default can break it, but not one that is needed to get around.
func ReadKeys(f *fleet.Fleet) (*keymap.Map, []error) {
	keys, faults := keymap.New(keymap.Table, f.Keys)
	if faults != nil {
		return nil, faults
	}

	taken := map[[2]string]string{}
	for _, c := range fleet.Commands.Of(f) {
		if c.Key == "" {
			continue
		}

		key, err := keymap.Normal(c.Key)
		id, _ := keys.Lookup([]keymap.Scope{keymap.List, keymap.Movement, keymap.Pages, keymap.HomeActs}, key)
		if id == keymap.ShowGraphs || id == keymap.ShowWhy { // 0.9 left their keys to the user
			id = ""
		}
		if other := cmp.Or(string(id), taken[[2]string{c.For, key}]); err == nil && other != "" {
			err = fmt.Errorf("its key %q is bound to %s; choose another", key, other)
		}
		if err != nil {
			faults = append(faults, fmt.Errorf("commands: %s: %w", c.Name, err))
		}
		taken[[2]string{c.For, key}] = c.Name
	}
	return keys, faults
}

// ownCommands returns the commands for targets, with their titles and keys as the console uses them.
func (tc *typedCommands) ownCommands(targets []fleet.Target) (list []fleet.Command) {
	for _, c := range fleet.Commands.Of(tc.o.Fleet) {
		if len(targets) > 0 && c.For == targets[0].Kind {
			c.Title = cmp.Or(c.Title, c.Name)
			if c.Key != "" {
				c.Key, _ = keymap.Normal(c.Key) // ReadKeys has checked it
			}
			list = append(list, c)
		}
	}
	return list
}

// ownCommandOn returns the command that a key starts for the selection.
func (tc *typedCommands) ownCommandOn(key string) (fleet.Command, bool) {
	hasKey := func(c fleet.Command) bool { normal, _ := keymap.Normal(c.Key); return normal == key }
	if !slices.ContainsFunc(fleet.Commands.Of(tc.o.Fleet), hasKey) { // a selection may be long
		return fleet.Command{}, false
	}

	list := tc.ownCommands(tc.nav.selection())
	if i := slices.IndexFunc(list, hasKey); i >= 0 {
		return list[i], true
	}
	return fleet.Command{}, false
}

func (tc *typedCommands) startOwn(c fleet.Command, targets []fleet.Target) tea.Cmd {
	if c.ReadOnly {
		return tc.run(advice.Advice{Command: "do " + c.Name, Targets: targets}.Argv())
	}
	action, _ := tc.o.Registry.Get(custom.IDs[c.For])
	return tc.plans.openPlan(action, targets, actions.Args{"name": c.Name})
}
