package advice

import (
	"cmp"
	"strings"

	"ringside/backends/fleet"
)

// nouns maps the first part of an action's ID to its command's first word, where they differ.
var nouns = map[string]string{
	"container": "containers", "image": "images", "instance": "instances", "rings": "swift rings", "service": "services", "tag": "registry", "volume": "volumes",
}

// commands lists the actions whose command does not follow from their ID.
var commands = map[string]string{
	"build.run":        "build",
	"changes.apply":    "apply",
	"container.custom": "do",
	"hosts.custom":     "do",
	"service.custom":   "do",
	"image.pull":       "engines pull",
	"instance.delete":  "instances remove",
	"instance.reboot":  "instances restart",
	"sandbox.drop":     "sandbox remove",
	"service.deploy":   "deploy",
	"service.retire":   "retire",
	"service.rollback": "rollback",
	"service.swap":     "swap",
	"tag.delete":       "registry remove",
}

func commandOf(action string) string {
	noun, verb, _ := strings.Cut(action, ".")
	return cmp.Or(commands[action], cmp.Or(nouns[noun], noun)+" "+verb)
}

// nameTargets returns targets as their commands take them.
func nameTargets(targets []fleet.Target) []string {
	var names []string
	for _, t := range targets {
		names = append(names, t.String())
	}

	if len(targets) > 1 && (targets[0].Kind == fleet.KindHost || targets[0].Kind == fleet.KindUnit) {
		return []string{fleet.Fold(names)}
	}
	return names
}
