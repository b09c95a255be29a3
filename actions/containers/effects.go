package containers

import (
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// effects returns what the action, and its undo, does to a container.
func (a act) effects(s seen, p params) (do, undo []actions.Effect) {
	effect := func(verb actions.Verb, manner actions.Manner) []actions.Effect {
		return []actions.Effect{{Verb: verb, Target: s.Target, Manner: manner}}
	}
	stops := a.ends != nil && a.ends(p)

	switch {
	case stops && s.Fleeting:
		return append(actions.TakesDown.On(s.Target), effect(actions.Destroys, actions.WithVolumes)...), nil
	case a.verb == "remove" && p.Volumes:
		return append(effect(actions.TakesDown, actions.ByRemoval), effect(actions.Destroys, actions.WithVolumes)...), nil
	case a.verb == "kill" && stops:
		return actions.TakesDown.On(s.Target), nil
	}

	switch a.verb {
	case "start":
		return actions.Starts.On(s.Target), actions.TakesDown.On(s.Target)
	case "stop":
		return actions.TakesDown.On(s.Target), actions.Starts.On(s.Target)
	case "restart":
		return effect(actions.TakesDown, actions.ByRestart), nil
	case "kill":
		return effect(actions.TakesDown, actions.BySignal), nil
	case "pause":
		return effect(actions.TakesDown, actions.ByPause), nil
	case "unpause":
		return nil, effect(actions.TakesDown, actions.ByPause)
	case "remove":
		return append(effect(actions.TakesDown, actions.ByRemoval), actions.Destroys.On(s.Target)...), nil
	case "rename":
		return effect(actions.Changes, actions.ByRename), nil
	}
	return nil, nil
}

// interruptions returns the effects that take a container down.
func interruptions(effects []actions.Effect) []actions.Effect {
	return slices.DeleteFunc(effects, func(e actions.Effect) bool { return !e.Interrupts() || e.Target.Kind != fleet.KindContainer })
}

func replacesContainer(e actions.Effect) bool {
	return e.Is(actions.TakesDown, fleet.KindContainer) && e.Manner == actions.ByReplacement
}
