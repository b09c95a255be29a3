package actions

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// undoesFinishedRun reports whether the plan begins the rollback of a run that came to its end.
func (p *Plan) undoesFinishedRun() bool {
	return p.Undo && p.Origin != nil && p.Origin.Status.Final() && !p.Origin.Back
}

type effectClass struct {
	kind   string
	verb   Verb
	manner Manner
}

// actionFor names the action that a person would use to get an effect.
var actionFor = map[effectClass]string{
	{fleet.KindHost, Starts, ""}:                "power.on",
	{fleet.KindHost, TakesDown, ""}:             "power.off",
	{fleet.KindUnit, Starts, ""}:                "units.start",
	{fleet.KindUnit, TakesDown, ""}:             "units.stop",
	{fleet.KindUnit, TakesDown, ByRestart}:      "units.restart",
	{fleet.KindInstance, Starts, ""}:            "instance.start",
	{fleet.KindInstance, TakesDown, ""}:         "instance.stop",
	{fleet.KindContainer, Starts, ""}:           "container.start",
	{fleet.KindContainer, TakesDown, ""}:        "container.stop",
	{fleet.KindContainer, TakesDown, ByPause}:   "container.pause",
	{fleet.KindContainer, TakesDown, ByRemoval}: "container.remove",
}

// mayAlsoDo names the action that another one can carry out on its way.
var mayAlsoDo = map[string][]string{
	"hosts.reboot":  {"power.restart"},
	"hosts.recover": {"power.cycle"},
}

// countsAs returns the actions whose approval rules apply to the plan. Undoing "power on" counts as
// "power off". An action without such an opposite also counts as itself.
func (p *Plan) countsAs() (kinds []string) {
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
