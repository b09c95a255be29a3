package console

import (
	"cmp"
	"strings"

	"ringside/actions/power"
	"ringside/keymap"
)

// traits is how keys, menus and the palette present an action. What it takes, and when it applies,
// is in its actions.Action. An action needs no entry.
type traits struct {
	group      string    // its heading in a menu
	spoken     string    // its verb, if that is unclear without its parent command
	title      string    // in a menu, if not its own
	binding    keymap.ID // the key that starts it, if their IDs differ
	instead    string    // the action that its key starts when it does not apply
	onlyStarts bool
}

// The groups of a menu.
const (
	groupLikely   = "Suggested"
	groupLook     = "Look"
	groupRelease  = "Release"
	groupRun      = "Start and stop"
	groupData     = "Data"
	groupChange   = "Change"
	groupNotes    = "Hold and acknowledge"
	groupHardware = "Hardware"
	groupInstall  = "Install"
	groupRemove   = "Remove"
	groupOwn      = "Your commands"
)

var groupOrder = []string{groupLikely, groupLook, groupOwn, groupRelease, groupRun, groupData, groupChange, groupNotes, groupHardware, groupInstall, groupRemove}

var traitsOf = map[string]traits{
	"power.on":       {group: groupRun, spoken: "power on", title: "Power hosts on", onlyStarts: true},
	"power.off":      {group: groupRun, spoken: "power off"},
	"power.force":    {spoken: "force off"},
	"power.cycle":    {group: groupRun, spoken: "power cycle"},
	"power.restart":  {spoken: "reboot", title: "Reboot hosts through the BMC", instead: power.RebootID},
	"power.media":    {spoken: "virtual media"},
	power.RebootID:   {spoken: "reboot over SSH", title: "Reboot hosts over SSH"},
	power.RecoverID:  {group: groupRun},
	"hosts.maintain": {group: groupRun},
	"hosts.run":      {spoken: "run a command on"},

	"container.start":   {onlyStarts: true},
	"container.pause":   {group: groupRun, instead: "container.unpause"},
	"container.unpause": {group: groupRun, onlyStarts: true},
	"container.limits":  {spoken: "set the limits of"},
	"units.start":       {onlyStarts: true},
	"instance.start":    {onlyStarts: true},
	"sandbox.wake":      {group: groupRun, onlyStarts: true},

	"service.exec":    {group: groupChange},
	"service.backup":  {group: groupData},
	"service.restore": {group: groupData},
	"service.replace": {group: groupData},

	"sync.run":   {spoken: "sync", binding: keymap.ActSync},
	"tag.copy":   {binding: keymap.ActCopyTag},
	"tag.delete": {binding: keymap.ActDeleteTag},
}

// groupsByWord has the group of the other actions, by the second or else the first word of their ID.
var groupsByWord = map[string]string{
	"start": groupRun, "stop": groupRun, "restart": groupRun, "reload": groupRun, "reboot": groupRun,
	"reset": groupRun, "force": groupRun, "kill": groupRun, "sleep": groupRun,
	"remove": groupRemove, "delete": groupRemove, "drop": groupRemove, "prune": groupRemove, "reap": groupRemove,
	"power": groupHardware, "install": groupInstall, "service": groupRelease,
}

func groupOf(action string) string {
	noun, verb, _ := strings.Cut(action, ".")
	return cmp.Or(traitsOf[action].group, groupsByWord[verb], groupsByWord[noun], groupChange)
}
