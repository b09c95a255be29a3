package swift

import (
	tea "charm.land/bubbletea/v2"

	"ringside/actions/swift/rings"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// ringsMenu offers to change the rings for the selected nodes or disks, and to add any other host.
func (s *Screen) ringsMenu() tea.Cmd {
	if s.o == nil {
		return nil
	}
	var selected []string
	if s.onDisks() {
		for _, d := range s.disks.Items() {
			selected = append(selected, d.label)
		}
	} else {
		for _, n := range s.selected() {
			selected = append(selected, n.Label())
		}
	}

	var items []kit.Item
	offers, cluster := map[string]screen.Act{}, s.o.Cluster
	offer := func(action, verb, note string, names ...string) {
		act := screen.Act{Action: action}
		for _, name := range names {
			act.Targets = append(act.Targets, fleet.Target{Kind: fleet.KindDevice, Scope: cluster.Name, Name: name, Site: cluster.Site, Environment: cluster.Environment})
		}
		title := verb + " " + few(names, 2)
		offers[title] = act
		items = append(items, kit.Item{ID: title, Title: title, Note: note})
	}

	if selected != nil {
		offer(rings.Add, "Add", "up to the full weight", selected...)
		offer(rings.Drain, "Drain", "and then remove", selected...)
		offer(rings.Remove, "Remove", "if dead or empty", selected...)
	}
	for _, h := range s.snap.Fleet.Hosts {
		if h.SSH != nil && len(s.o.NodesOf(h.Name)) == 0 {
			offer(rings.Add, "Add", "as a new node", h.Name)
		}
	}

	menu := kit.NewMenu("Rings of "+cluster.Name, items, kit.MenuOptions{Filter: true, Width: 60})
	return screen.Send(screen.Overlay{Dialog: menu, Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			return offers[it.ID]
		}
		return nil
	}})
}
