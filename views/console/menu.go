package console

import (
	"cmp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/serial"
)

// The groups of a menu that no action declares.
const (
	groupLikely = "Suggested"
	groupLook   = "Look"
	groupNotes  = "Hold and acknowledge"
	groupOwn    = "Your commands"
)

var groupOrder = []actions.Group{
	groupLikely, groupLook, groupOwn,
	actions.GroupRelease, actions.GroupRun, actions.GroupData, actions.GroupChange,
	groupNotes,
	actions.GroupHardware, actions.GroupInstall, actions.GroupRemove,
}

// menus lists what can be done to the selection: in its menu, and in the help.
type menus struct {
	o        *Options
	overview *overview
	nav      *navigation
	dialogs  *dialogStack
	toasts   *toasts
	plans    *planner
	notes    *noteForms
	typed    *typedCommands
}

// open opens the action menu for the targets.
func (ms *menus) open(targets []fleet.Target) tea.Cmd {
	if len(targets) == 0 {
		return ms.toasts.show(screen.Toast{Bad: true, Text: "nothing selected"})
	}
	items := ms.items(targets)
	if len(items) == 0 {
		return ms.toasts.show(screen.Toast{Bad: true, Text: "no actions for this " + targets[0].Kind})
	}

	extras := ms.extras(targets)
	for _, x := range extras {
		for i := range items {
			if items[i].Key == x.Key { // the user's key wins, as it does outside the menu
				items[i].Key = ""
			}
		}
		items = append(items, x.Item)
	}

	ms.arrange(items, targets)
	doesNotFit := func(it kit.Item) bool { return it.Why != "" }
	unfit := slices.DeleteFunc(slices.Clone(items), func(it kit.Item) bool { return !doesNotFit(it) })
	items, reboots := ms.foldReboots(slices.DeleteFunc(items, doesNotFit), targets)

	options := kit.MenuOptions{Width: 60, Unlisted: slices.Concat(reboots, unfit)} // the key of an unfit one says why
	return ms.dialogs.open(kit.NewMenu("Actions for "+ms.o.Fleet.NameParts(named(targets)), items, options), func(result any) tea.Cmd {
		item, _ := result.(kit.Item)
		if item.ID == otherReboots {
			return ms.openReboots(reboots, targets)
		}
		if i := slices.IndexFunc(notes, func(n note) bool { return string(n.key) == item.ID }); i >= 0 {
			return notes[i].start(ms.notes, targets)
		}
		if i := slices.IndexFunc(extras, func(x menuExtra) bool { return x.ID == item.ID }); i >= 0 {
			return extras[i].start(targets)
		}
		return ms.plans.act(screen.Act{Action: item.ID, Targets: targets})
	})
}

// menuExtra is an item that is none of Ringside's actions.
type menuExtra struct {
	kit.Item
	start func([]fleet.Target) tea.Cmd
}

func (ms *menus) extras(targets []fleet.Target) (extras []menuExtra) {
	add := func(id keymap.ID, title string, start func([]fleet.Target) tea.Cmd) {
		extras = append(extras, menuExtra{kit.Item{ID: string(id), Key: ms.keyOf(string(id)), Title: title, Group: groupLook}, start})
	}
	if ms.typed.hasLogin(targets) {
		add("units", "Daemons: journal, start, stop, restart", ms.chooseUnit)
	}
	if ms.typed.hasLogin(targets) || targets[0].Kind == fleet.KindUnit {
		add(keymap.HostLogs, "Follow the journal", ms.typed.showLogs)
	} else if ms.typed.hasLogs(targets) && len(targets) == 1 {
		add(keymap.ShowLogs, "Follow the log", ms.typed.showLogs)
	}
	if len(targets) == 1 && targets[0].Kind == fleet.KindContainer {
		add(keymap.Shell, "Open a shell", ms.nav.logIn)
	}
	if service := targets[0]; len(targets) == 1 && service.Kind == fleet.KindService {
		add(keymap.ShowReleases, "List its releases", func([]fleet.Target) tea.Cmd {
			return screen.Send(screen.Go{Screen: "services", Subject: service.Key(), Open: "releases"})
		})
		add(keymap.Shell, "Open a shell", func([]fleet.Target) tea.Cmd { return screen.OpenShellIn(service.Name) })

		restart := kit.Item{ID: string(keymap.RestartLive), Key: ms.keyOf(string(keymap.RestartLive)), Title: "Restart the live release", Group: string(actions.GroupChange)}
		extras = append(extras, menuExtra{restart, func([]fleet.Target) tea.Cmd { return ms.overview.snap.RestartLive(service.Name) }})
	}
	for _, item := range ms.serialItem(targets) {
		extras = append(extras, menuExtra{item, func([]fleet.Target) tea.Cmd { return screen.Send(serial.Wanted{Host: targets[0].Name}) }})
	}
	add(keymap.ShowHistory, "Show history", ms.nav.showHistory)

	if holds := ms.notes.findRemovable(targets); holds != nil {
		item := kit.Item{ID: "unhold", Title: "Remove " + human.Count(len(holds), "hold"), Group: groupNotes}
		extras = append(extras, menuExtra{item, func([]fleet.Target) tea.Cmd { return ms.notes.askRelease(holds) }})
	}

	for _, c := range ms.typed.ownCommands(targets) {
		item := kit.Item{ID: "own/" + c.Name, Key: c.Key, Title: c.Title, Group: groupOwn}
		extras = append(extras, menuExtra{item, func(targets []fleet.Target) tea.Cmd { return ms.typed.startOwn(c, targets) }})
	}
	return extras
}

// menuTitle says what an action does to so many targets: "Reboot host".
func menuTitle(a actions.Action, targets int) string {
	title := cmp.Or(a.Menu.Title, a.Title, a.Verb)
	if targets == 1 {
		return strings.Replace(title, strings.TrimPrefix(human.Count(2, a.Takes), "2 "), a.Takes, 1)
	}
	return title
}

// items lists all actions for the targets. Those that do not apply have the reason.
func (ms *menus) items(targets []fleet.Target) (items []kit.Item) {
	for _, a := range ms.plans.builtIn(targets[0].Kind) {
		if a.Menu = a.MenuFor(ms.o.Env, targets); a.Menu.Hidden {
			continue
		}
		items = append(items, kit.Item{
			ID:    a.ID,
			Key:   ms.keyOf(a.ID),
			Title: menuTitle(a, len(targets)),
			Group: string(a.Menu.Group),
			Why:   ms.plans.whyNot(a, targets),
		})
	}

	for i, it := range items { // as in act, the key triggers the opposite action if only that one applies
		if j := slices.IndexFunc(items, func(x kit.Item) bool { return x.ID == ms.menuOf(it.ID).Instead && x.Why == "" }); j >= 0 && it.Why != "" {
			items[i].Key, items[j].Key = "", it.Key
		}
	}
	for _, n := range notes {
		if n.why(ms.notes, targets) == "" {
			items = append(items, kit.Item{ID: string(n.key), Key: ms.keyOf(string(n.key)), Title: strings.ToUpper(n.verb[:1]) + n.verb[1:], Group: groupNotes})
		}
	}
	return items
}

func (ms *menus) menuOf(action string) actions.Menu {
	a, _ := ms.o.Registry.Get(action)
	return a.Menu
}

// keyOf returns an action's direct key, so that users can learn it from the menu. It
// returns "" if the action has none, or if the key does something else on this screen.
func (ms *menus) keyOf(action string) string {
	id := keymap.ID(cmp.Or(ms.menuOf(action).Key, action))
	key := ms.o.Keys.Key(id)
	here, bound := ms.o.Keys.Lookup(ms.nav.room().Scopes(), key)
	own, isAction := ms.o.Registry.Get(action)
	other, isOtherAction := ms.o.Registry.Get(string(here))

	isSameOnOtherKind := isAction && isOtherAction && own.Takes != other.Takes // U starts hosts and daemons
	if bound && here != id && !isSameOnOtherKind {
		return ""
	}
	return key
}

// arrange sorts a menu into its groups. It begins with the likely action, or else with one that only
// looks, so that pressing enter too soon does not plan a shutdown.
func (ms *menus) arrange(items []kit.Item, targets []fleet.Target) {
	if i := ms.findLikely(items, targets); i >= 0 {
		items[i].Group = groupLikely
	}

	rank := func(it kit.Item) int {
		return 2*slices.Index(groupOrder, actions.Group(it.Group)) + min(1, len(it.Why))
	}
	slices.SortStableFunc(items, func(a, b kit.Item) int { return rank(a) - rank(b) })
}

// findLikely returns the index of the cure for a problem of the targets, else that of starting
// them, or -1.
func (ms *menus) findLikely(items []kit.Item, targets []fleet.Target) int {
	for _, p := range ms.overview.problemsOf(targets) {
		cure, _ := ms.o.Systems.NextStep(ms.o.Fleet, p).Msg.(screen.Act)
		if i := slices.IndexFunc(items, func(it kit.Item) bool { return it.ID == cure.Action && it.Why == "" }); i >= 0 {
			return i
		}
	}

	isRunningDaemon := func(u knownUnit) bool { return u.target.Name == targets[0].Name && u.state == string(survey.Running) }
	if targets[0].Kind == fleet.KindUnit && slices.ContainsFunc(ms.overview.unitsOn(targets[0].Scope), isRunningDaemon) {
		return -1
	}
	return slices.IndexFunc(items, func(it kit.Item) bool { return ms.menuOf(it.ID).OnlyStarts && it.Why == "" })
}

// startByKey does what a key would do in the menu of the targets.
func (ms *menus) startByKey(key string, targets []fleet.Target) tea.Cmd {
	switch hosts := hostsOf(targets); key {
	case ms.o.Keys.Key(keymap.Hold):
		return holdNote.start(ms.notes, targets)
	case ms.o.Keys.Key(keymap.ShowHistory):
		return ms.nav.showHistory(targets)
	case ms.o.Keys.Key(keymap.Login), ms.o.Keys.Key(keymap.SerialConsole):
		if len(hosts) > 1 {
			return screen.Error("this action works on one host at a time")
		}
		if key == ms.o.Keys.Key(keymap.Login) {
			return ms.nav.logIn(hosts)
		}
		return screen.Send(serial.Wanted{Host: hosts[0].Name})
	}

	for _, a := range ms.plans.builtIn(targets[0].Kind) {
		if ms.o.Keys.Key(keymap.ID(a.ID)) == key {
			return ms.plans.act(screen.Act{Action: a.ID, Targets: targets})
		}
	}
	return nil
}

// chooseUnit lists the daemons of the first host, and opens the menu of the chosen one on all hosts.
func (ms *menus) chooseUnit(hosts []fleet.Target) tea.Cmd {
	var items []kit.Item
	for _, u := range ms.overview.unitsOn(hosts[0].Name) {
		items = append(items, kit.Item{ID: u.target.Name, Title: u.target.Name, Note: u.state})
	}

	options := kit.MenuOptions{Filter: true, Width: 60, Empty: "none known yet; try :units list --all " + hosts[0].Name}
	return ms.dialogs.open(kit.NewMenu("Daemons on "+hosts[0].Name, items, options), func(result any) tea.Cmd {
		var units []fleet.Target
		for _, t := range hosts {
			h, _ := ms.o.Fleet.Host(t.Name)
			units = append(units, changes.UnitTarget(h, result.(kit.Item).ID))
		}
		return ms.open(units)
	})
}

// serialItem returns the menu's entry for the serial console, if the target is one host with a BMC.
func (ms *menus) serialItem(targets []fleet.Target) []kit.Item {
	if h, _ := ms.o.Fleet.Host(targets[0].Name); len(targets) > 1 || targets[0].Kind != fleet.KindHost || h.BMC == nil {
		return nil
	}

	id := string(keymap.SerialConsole)
	return []kit.Item{{ID: id, Key: ms.keyOf(id), Title: "Open the serial console", Group: groupLook}}
}
