package actions

import "ringside/backends/fleet"

// Menu is how the console's keys, menus and palette present an action. Every field is optional.
type Menu struct {
	Group   Group
	Title   string // if not the action's own
	Spoken  string // its verb, if that is unclear without its parent command
	Key     string // the ID of the key that starts it, if that is not the action's
	Instead string // the action that its key starts when it does not apply
	Presets Args   // arguments that differ from the command's defaults

	// OnlyStarts marks an action that stops and changes nothing. Without a warning, enter confirms it.
	OnlyStarts bool

	Hidden     bool     // it means nothing for the targets; see Action.AdaptMenu
	HiddenArgs []string // likewise
}

// Group is a heading in a menu.
type Group string

// The groups of actions. The default is GroupChange.
const (
	GroupRelease  Group = "Release"
	GroupRun      Group = "Start and stop"
	GroupData     Group = "Data"
	GroupChange   Group = "Change"
	GroupHardware Group = "Hardware"
	GroupInstall  Group = "Install"
	GroupRemove   Group = "Remove"
)

// MenuFor returns how the action is presented for the targets.
func (a Action) MenuFor(env *Env, targets []fleet.Target) Menu {
	menu := a.Menu
	if menu.Group == "" {
		menu.Group = GroupChange
	}

	if a.AdaptMenu != nil && len(targets) > 0 {
		a.AdaptMenu(&menu, env, targets)
	}
	return menu
}
