package command

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/actions/custom"
	"ringside/actions/hosts"
	"ringside/actions/sandboxes"
	"ringside/actions/services/oneoff"
	"ringside/backends/fleet/advice"
)

func (s shell) Program() string { return s.app.SameFleet() }

func (s shell) Spell(order actions.Order) []string {
	action, _ := s.app.Actions.Get(order.Action)
	args := maps.Clone(order.Args)
	take := func(name string) string {
		defer delete(args, name)
		return args[name]
	}

	line := advice.Action(order.Action, order.Targets...)
	var afterDashes []string
	switch order.Action {
	case changes.PreviewID:
		line, action.Args = advice.Command("apply", order.Targets[0].Name).WithFlag("dry-run"), nil
		fallthrough
	case changes.ApplyID:
		line.Words = append(line.Words, strings.Fields(take("hosts"))...)
	case custom.IDs[action.Takes]:
		line.Command += " " + take("name")
	case hosts.RunID:
		afterDashes = []string{take("command")}
	case oneoff.ID, oneoff.ContainerID:
		if text := take("command"); json.Unmarshal([]byte(text), &afterDashes) != nil {
			afterDashes = []string{"sh", "-c", text}
		}
	case "install.run":
		line.Command += " " + take("profile")
	case "image.prune", "volume.prune":
		line = spellPrune(order)
	case sandboxes.ReapID:
		line.Targets = nil
	}

	for _, arg := range action.Args {
		if value, given := args[arg.Name]; given && value != arg.Default {
			line = arg.AddTo(line, value)
		}
	}

	if len(afterDashes) > 0 {
		return slices.Concat(line.Argv(), []string{"--"}, afterDashes)
	}
	return line.Argv()
}

// spellPrune names the candidates, since a filter may have hidden others on the same engines.
func spellPrune(order actions.Order) *advice.Advice {
	var engines, names []string
	for _, t := range order.Targets {
		engines, names = append(engines, t.Scope), append(names, t.String())
	}
	list := func(words []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(words))), ",")
	}

	line := advice.Advice{Command: advice.Action(order.Action, order.Targets...).Command}
	return line.With("engine", list(engines)).With("only", list(names))
}
