package approval

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// undoesFinishedRun reports whether the plan begins the rollback of a run that came to its end. One
// that has left a host drained has not, whatever its status.
func undoesFinishedRun(p *actions.Plan) bool {
	if !p.Undo || p.Origin == nil || p.Origin.Back {
		return false
	}
	return p.Origin.Status.Final() && !slices.ContainsFunc(actions.LeftBy(p.Origin), actions.Left.IsOutOfPool)
}

type effectClass struct {
	kind   string
	verb   actions.Verb
	manner actions.Manner
}

// actionFor names the action that a person would use to get an effect.
var actionFor = map[effectClass]string{
	{fleet.KindHost, actions.Starts, ""}:                        "power.on",
	{fleet.KindHost, actions.TakesDown, ""}:                     "power.off",
	{fleet.KindUnit, actions.Starts, ""}:                        "units.start",
	{fleet.KindUnit, actions.TakesDown, ""}:                     "units.stop",
	{fleet.KindUnit, actions.TakesDown, actions.ByRestart}:      "units.restart",
	{fleet.KindInstance, actions.Starts, ""}:                    "instance.start",
	{fleet.KindInstance, actions.TakesDown, ""}:                 "instance.stop",
	{fleet.KindContainer, actions.Starts, ""}:                   "container.start",
	{fleet.KindContainer, actions.TakesDown, ""}:                "container.stop",
	{fleet.KindContainer, actions.TakesDown, actions.ByPause}:   "container.pause",
	{fleet.KindContainer, actions.TakesDown, actions.ByRemoval}: "container.remove",
}

// mayAlsoDo names the action that another one can carry out on its way.
var mayAlsoDo = map[string][]string{
	"hosts.reboot":  {"power.restart"},
	"hosts.recover": {"power.cycle"},
}

// countsAs returns the actions whose approval rules apply to the plan. Undoing "power on" counts as
// "power off". An action without such an opposite also counts as itself.
func countsAs(p *actions.Plan) (kinds []string) {
	if !p.Undo {
		return append([]string{p.Kind}, mayAlsoDo[p.Kind]...)
	}

	for _, e := range p.EffectsAhead() {
		if kind := actionFor[effectClass{e.Target.Kind, e.Verb, e.Manner}]; kind != "" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}

	system, _, _ := strings.Cut(p.Kind, ".")
	hasOpposite := len(kinds) == 1 && strings.HasPrefix(kinds[0], system+".")
	if !hasOpposite {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}
