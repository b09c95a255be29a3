package console

import (
	"cmp"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/serial"
)

// menu opens the action menu for the targets.
func (m *model) menu(targets []fleet.Target) tea.Cmd {
	if len(targets) == 0 {
		return m.toast(screen.Toast{Bad: true, Text: "nothing selected"})
	}
	items := m.menuItems(targets)
	if len(items) == 0 {
		return m.toast(screen.Toast{Bad: true, Text: "no actions for this " + targets[0].Kind})
	}
	items = append(items, m.serialItem(targets)...)
	items = append(items, kit.Item{ID: string(keymap.ShowHistory), Key: m.menuKey(string(keymap.ShowHistory)), Title: "history"})
	return m.open(kit.NewMenu("Actions for "+named(targets), items, kit.MenuOptions{Width: 60, Selected: harmless(items)}), func(result any) tea.Cmd {
		item, _ := result.(kit.Item)
		if i := slices.IndexFunc(notes, func(n note) bool { return string(n.key) == item.ID }); i >= 0 {
			return notes[i].start(m, targets)
		}
		if item.ID == string(keymap.SerialConsole) {
			return screen.Send(serial.Wanted{Host: targets[0].Name})
		}
		if item.ID == string(keymap.ShowHistory) {
			return m.showHistory(targets)
		}
		return m.act(screen.Act{Action: item.ID, Targets: targets})
	})
}

// menuItems lists all actions for the targets. Those that do not apply show the reason.
func (m *model) menuItems(targets []fleet.Target) (items []kit.Item) {
	for _, a := range m.o.Registry.All(targets[0].Kind) {
		items = append(items, kit.Item{ID: a.ID, Key: m.menuKey(a.ID), Title: cmp.Or(spoken[a.ID], a.Verb), Why: m.why(a, targets)})
	}
	for i, it := range items { // as in act, the key triggers the opposite action if only that one applies
		if j := slices.IndexFunc(items, func(x kit.Item) bool { return x.ID == toggles[it.ID] && x.Why == "" }); j >= 0 && it.Why != "" {
			items[i].Key, items[j].Key = "", it.Key
		}
	}
	for _, n := range notes {
		if n.why(m, targets) == "" {
			items = append(items, kit.Item{ID: string(n.key), Key: m.menuKey(string(n.key)), Title: n.verb})
		}
	}
	return items
}

// startedBy maps actions to the bindings that start them, where the two IDs differ.
var startedBy = map[string]keymap.ID{"sync.run": keymap.ActSync, "tag.copy": keymap.ActCopyTag, "tag.delete": keymap.ActDeleteTag}

// menuKey returns an action's direct key, so that users can learn it from the menu. It
// returns "" if the action has none, or if the key does something else on this screen.
func (m *model) menuKey(action string) string {
	id := cmp.Or(startedBy[action], keymap.ID(action))
	key := m.o.Keys.Key(id)
	if here, bound := m.o.Keys.Lookup(m.room().Scopes(), key); bound && here != id {
		return ""
	}
	return key
}

// gentle lists the non-destructive actions, in order of preference for the initial
// selection.
var gentle = []string{"power.on", "container.start", "container.unpause", "power.identify"}

// harmless returns the menu's initial selection, so that pressing enter too soon does not
// plan a shutdown.
func harmless(items []kit.Item) string {
	for _, id := range gentle {
		if slices.ContainsFunc(items, func(it kit.Item) bool { return it.ID == id && it.Why == "" }) {
			return id
		}
	}
	return ""
}
