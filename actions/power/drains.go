package power

import (
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/running/drains"
	"ringside/backends/fleet"
)

// findDrains also makes the run wait, since only a host that is seen to work is put back.
func (a act) findDrains(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args, p *params) []actions.Finding {
	if !a.restarts() {
		return nil
	}

	servers, warnings := drains.Find(ctx, env, names(targets))
	switch {
	case len(servers) == 0:
		return warnings
	case args["wait"] == "":
		p.Wait, _ = parseWait(UsualWait)
	case p.Wait == 0:
		text := "not drained, since the run does not wait for hosts; leave out --wait 0 to drain them"
		return []actions.Finding{actions.NewFinding("drain/unawaited", actions.Note, fleet.Fold(slices.Sorted(maps.Keys(servers))), text)}
	}

	p.Drains = servers
	return warnings
}

// narrowDrains comes once the hosts are read, and returns the plan's findings about draining. Nothing
// delays the restart of a hung host.
func (p *params) narrowDrains(found []actions.Finding) []actions.Finding {
	needed := drains.Servers{}
	for _, s := range p.Targets {
		hasVisitors := !s.Silent || p.Drains.IsLeft(s.Name)
		if s.Carried != nil && hasVisitors && p.Drains[s.Name] != nil {
			needed[s.Name] = p.Drains[s.Name]
		}
	}
	p.Drains = needed

	if !slices.ContainsFunc(p.Targets, func(s seen) bool { return !s.Silent }) {
		found = nil
	}
	return append(found, needed.Describe()...)
}

func (a act) addDrains(env *actions.Env, p params, plan *actions.Plan) {
	if cutsPower := a.verb == "cycle" || a.verb == "reset" || a.verb == "recover"; cutsPower {
		p.Drains.AddStepsForPowerCut(env, plan)
	} else {
		p.Drains.AddSteps(env, plan)
	}
}
