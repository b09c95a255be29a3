package guards

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/vms"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// checkCarriedHolds blocks a plan if something on hold runs on what it takes down.
func checkCarriedHolds(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	outage := impact.OutageOf(p.EffectsAhead())
	hosts := slices.Concat(outage.Hosts, outage.EngineHosts)
	if env.Fleet == nil || p.TakesTurns() || len(hosts)+len(outage.Instances) == 0 {
		return actions.DoesNotApply
	}
	holds, err := readHolds(ctx, env)
	if err != nil || env.Ledger == nil {
		return actions.DoesNotApply // checkHolds reports it
	}

	var found []actions.Finding
	hosted := slices.DeleteFunc(vms.GuestsOf(env.Fleet, env.State(), outage.Hosts...), func(g vms.Guest) bool { return g.State == cloud.Stopped })
	guests := sync.OnceValue(func() []fleet.Target { return findGuests(env, outage, hosted) })
	for _, h := range holds {
		if h.KeepsColour() && isReplaced(env, h.Target) {
			continue
		}

		block := func(subject, text string) {
			found = append(found, actions.NewFinding("hold/held", actions.Block, subject, text).Affecting(h.Identity()))
		}
		for _, host := range hosts {
			runsHeldService := !isWayBack(p) && identity.HoldsServiceOn(env, h, host)
			if runsHeldService || runsOn(env, h, fleet.Target{Kind: fleet.KindHost, Name: host}) {
				block(host, fmt.Sprintf("runs %s, put on hold by %s: %s; skip the host or remove the hold", h.Target, h.By, h.Why))
			}
		}
		for _, g := range hosted {
			if h.Target.Kind == fleet.KindInstance && identity.HoldApplies(env, h, g.Target()) {
				block(g.On, fmt.Sprintf("runs %s, put on hold by %s: %s; skip the host or remove the hold", h.Target, h.By, h.Why))
			}
		}
		if slices.ContainsFunc(guests(), func(t fleet.Target) bool { return identity.HoldApplies(env, h, t) || runsOn(env, h, t) }) {
			block(h.Target.String(), fmt.Sprintf("goes down too, but was put on hold by %s: %s; skip the target that it runs on, or remove the hold", h.By, h.Why))
		}
	}

	if mayMissHolds(ctx, env, p) {
		return actions.FoundIfAny(found)
	}

	evidence := "nothing that runs there is on hold"
	mayHideGuests := outage.Hosts != nil && impact.ExplainHiddenGuests(env.Fleet, env.State()) != ""
	if mayHideGuests || impact.UnseenGuests(env.Fleet, env.State(), outage.Hosts...) != nil {
		evidence = "nothing that is known to run there is on hold; Ringside cannot see virtual machines that may run there"
	}
	return actions.Found(found...).Or("hold/carried", evidence, env.Now())
}

// runsOn reports whether the target of a hold runs on a host or an engine.
func runsOn(env *actions.Env, h actions.Hold, carrier fleet.Target) bool {
	engine := h.Target.Scope
	switch h.Target.Kind {
	case fleet.KindEngine:
		engine = h.Target.Name
	case fleet.KindContainer, fleet.KindSandbox:
	case fleet.KindImage, fleet.KindVolume: // they outlast a host's power, but maybe not an instance
		if carrier.Kind != fleet.KindEngine {
			return false
		}
	default:
		return false
	}

	name := engine
	if carrier.Kind == fleet.KindHost {
		spec, _ := env.Fleet.Engine(engine)
		name = spec.Host
	}
	return (h.Account == "" && name == carrier.Name) || h.On.Meet(identity.KeysOf(env, carrier))
}

// findGuests returns the hosts, engines and sandboxes that an outage's instances, and the guests of
// its hosts, are known as.
func findGuests(env *actions.Env, outage impact.Outage, hosted []vms.Guest) (guests []fleet.Target) {
	machines := slices.Clone(outage.Instances)
	for _, g := range hosted {
		machines = append(machines, g.Target(), fleet.Target{Kind: fleet.KindHost, Name: g.On})
	}
	if machines == nil {
		return nil
	}

	f, hosts := vms.AsHosts(env.Fleet, env.State(), machines)
	for _, name := range hosts {
		guests = append(guests, fleet.Target{Kind: fleet.KindHost, Name: name})
	}
	for _, e := range f.Engines {
		if slices.Contains(hosts, e.Host) {
			guests = append(guests, fleet.Target{Kind: fleet.KindEngine, Name: e.Name})
		}
	}
	for _, t := range machines {
		if s := impact.SandboxOf(env.State(), t); s != nil {
			guests = append(guests, fleet.Target{Kind: fleet.KindSandbox, Scope: t.Scope, ID: s.Name, Name: s.Name})
		}
	}
	return guests
}

// isReplaced reports whether the latest reading of its engine lacks a container. A deploy that fails may have
// removed the colour that was kept for a rollback, and its hold lasts a while longer.
func isReplaced(env *actions.Env, container fleet.Target) bool {
	facts, entry := docker.Latest(env.State(), container.Scope)
	if facts == nil || entry.Err != nil || container.ID == "" {
		return false
	}
	return !slices.ContainsFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == container.ID })
}
