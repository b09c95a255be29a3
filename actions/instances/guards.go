package instances

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/vms"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Guards returns the checks that instances need besides those of hosts.
func Guards() []actions.Guard {
	return []actions.Guard{{Name: "deleted engines", Check: checkDeletedEngines}, {Name: "instances", Check: listed}}
}

// listed reports the clouds whose list is unread or partial. The other guards find an instance
// in that list, and a name in a partial one may have meant another instance.
func listed(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	down := impact.OutageOf(p.EffectsAhead()).Instances
	if down == nil || env.Fleet == nil {
		return actions.DoesNotApply
	}
	var out []actions.Finding
	at := env.Now()
	for _, c := range fleet.Clouds.Of(env.Fleet) {
		if !slices.ContainsFunc(down, func(t fleet.Target) bool { return t.Scope == c.Name }) {
			continue
		}
		switch list, e := vms.Instances(env.State(), c.Name); {
		case e.Facts == nil || e.Err != nil:
			out = append(out, actions.NotChecked("instances/unread", c.Name, "its instances could not be listed, so what runs on them is unknown").Advise("; see ", advice.Command("check")))
		case list.Missing != "":
			out = append(out, actions.NotChecked("instances/partial", c.Name, "another instance may have the same name: "+list.Missing))
		case e.At.Before(at):
			at = e.At
		}
	}
	return actions.Found(out...).Or("instances/listed", "the list of instances is complete", at)
}

// checkDeletedEngines warns of the engines on deleted instances. An idle engine loses nothing when
// it is stopped, but all its data when it is deleted.
func checkDeletedEngines(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	deleted := actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.Is(actions.Destroys, fleet.KindInstance) })
	if deleted == nil || env.Fleet == nil {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	f, hosts := vms.AsHosts(env.Fleet, env.State(), deleted)
	for _, e := range f.Engines {
		if slices.Contains(hosts, e.Host) {
			found = append(found, actions.NewFinding("runs there/engine", actions.Warn, e.Name, "this engine is deleted too, with the containers, images and volumes on the deleted disks"))
		}
	}
	return actions.FoundIfAny(found)
}
