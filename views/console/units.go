package console

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/changes"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
)

// knownUnit is a daemon, and its state when its host was last read.
type knownUnit struct {
	target fleet.Target
	state  string
}

// unitsOn returns the daemons that a host has reported, and the other configured ones.
func (m *model) unitsOn(name string) (units []knownUnit) {
	h, known := m.o.Fleet.Host(name)
	if !known {
		return nil
	}
	add := func(unit string, state survey.UnitState) {
		if !slices.ContainsFunc(units, func(u knownUnit) bool { return u.target.Name == unit }) {
			units = append(units, knownUnit{changes.UnitTarget(h, unit), string(state)})
		}
	}

	for e := range m.snap.State.All() {
		if facts, ok := e.Facts.(*survey.Facts); ok && e.Err == nil && strings.HasSuffix(e.Source, "/"+name) {
			for _, u := range facts.AllUnits() {
				add(u.Name, u.State)
			}
		}
	}
	for _, u := range m.o.Fleet.UnitsByHost()[name] {
		add(u.Name, survey.Unknown)
	}
	return units
}

// chooseUnit lists the daemons of the first host, and opens the menu of the chosen one on all hosts.
func (m *model) chooseUnit(hosts []fleet.Target) tea.Cmd {
	var items []kit.Item
	for _, u := range m.unitsOn(hosts[0].Name) {
		items = append(items, kit.Item{ID: u.target.Name, Title: u.target.Name, Note: u.state})
	}

	options := kit.MenuOptions{Filter: true, Width: 60, Empty: "none known yet; try :units list --all " + hosts[0].Name}
	return m.open(kit.NewMenu("Daemons on "+hosts[0].Name, items, options), func(result any) tea.Cmd {
		var units []fleet.Target
		for _, t := range hosts {
			h, _ := m.o.Fleet.Host(t.Name)
			units = append(units, changes.UnitTarget(h, result.(kit.Item).ID))
		}
		return m.menu(units)
	})
}
