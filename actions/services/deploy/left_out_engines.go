package deploy

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// parseWithout returns the engines that a deploy leaves out.
func parseWithout(s fleet.Service, text string) (engines []string, err error) {
	if text == "" {
		return nil, nil
	}

	engines = slices.Compact(slices.Sorted(strings.SplitSeq(text, ",")))
	for _, name := range engines {
		if !slices.Contains(s.Engines, name) {
			return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: --without %q: the engines of %s are %s", name, s.Name, strings.Join(s.Engines, ", "))}
		}
	}
	if len(engines) == len(s.Engines) {
		return nil, &actions.ArgumentError{Err: errors.New("deploy: --without leaves no engine")}
	}
	return engines, nil
}

// checkSilentEngine blocks a deploy to an engine that does not answer.
func checkSilentEngine(f *facts, engine string, why error) (findings services.Findings) {
	without := slices.Clone(f.without)
	for i, at := range f.onEngines {
		if at.err != nil {
			without = append(without, f.engines[i])
		}
	}
	if f.want.unbuilt != nil || len(without) == len(f.without)+len(f.engines) {
		findings.Unseen("engine/unread", actions.Block, engine, "does not answer: %v; wait for it", why)
		return findings
	}

	retry := advice.Action("service.deploy", f.service.Target()).With("image", f.args["image"])
	for _, name := range slices.Sorted(maps.Keys(f.args)) {
		switch value := f.args[name]; {
		case name == "image":
			continue
		case value == "true":
			retry = retry.WithFlag(name)
		case value != "" && value != "false":
			retry = retry.With(name, value)
		}
	}
	findings.Unseen("engine/unread", actions.Block, engine, "does not answer: %v; wait for it, or run: %s", why, retry.With("without", strings.Join(without, ",")))
	return findings
}

// judgeWithout keeps users from the engines that are left out, and ends that for those that catch up.
func (ck *serverCheck) judgeWithout() {
	for _, server := range ck.listTakenOut() {
		if slices.Contains(ck.engines, server.Engine) && !slices.Contains(ck.present.Silent, server.Proxy) {
			ck.putBack = append(ck.putBack, server)
		}
	}
	if ck.without == nil {
		return
	}

	ck.Add("engine/without", actions.Warn, strings.Join(ck.without, ", "), "does not get this release or its users, and any workers there stay on the old release; to deploy there later, run: %s", deployed.CatchUp(ck.service))
	for _, r := range ck.service.Roles {
		switch {
		case !slices.Contains(ck.without, r.Engine):
			continue
		case r.Kind.Lasts():
			ck.Add("role/left-out", actions.Warn, ck.service.Name, "this release has no %s: the old container is assigned to %s, and may still run there", r.Name, r.Engine)
		case r.Kind == fleet.Job && !ck.hasFlag("skip-jobs"):
			ck.Add("job/left-out", actions.Block, ck.service.Name, "%s runs only on %s; give it another engine, or deploy with %s", r.Name, r.Engine, advice.Flag("skip-jobs"))
		}
	}

	if len(ck.engines) < len(ck.whole.EnginesOf(ck.colour)) {
		for i, x := range ck.Proxies(ck.service.Name) {
			ck.judgeServers(x, ck.state.Proxies[i].View)
		}
	}
}

// listTakenOut returns the colour's servers that were taken out since its last deploy to all engines.
func (ck *serverCheck) listTakenOut() (servers []record.Server) {
	for _, r := range ck.state.History.Releases {
		if r.Colour != ck.colour {
			continue
		}
		if r.Kept && r.Without == nil {
			break
		}
		for _, server := range r.TakenOut {
			if !slices.Contains(servers, server) {
				servers = append(servers, server)
			}
		}
	}
	return servers
}

// judgeServers finds the servers of one proxy that lead to an engine that is left out.
func (ck *serverCheck) judgeServers(x *traffic.Proxy, v *traffic.View) {
	const risk = "users would get an old release once the engine is back"
	subject := ck.service.Name + "/" + x.Spec().Name
	if v == nil {
		ck.Unseen("proxy/without", actions.Block, subject, "does not answer: %s", risk)
		return
	}

	servers := v.Side(ck.colour).Servers
	if len(servers) == 0 {
		for _, address := range x.Addresses(v, ck.colour) {
			servers = append(servers, traffic.Server{Name: address, Address: address})
		}
	}
	if len(servers) == 0 {
		ck.Unseen("proxy/without", actions.Warn, subject, "does not show the servers of %s; remove the servers on %s, or %s", ck.colour, strings.Join(ck.without, ", "), risk)
	}

	for _, server := range servers {
		switch engine := services.EngineOf(ck.env.Fleet, ck.whole, ck.colour, server); {
		case engine == "" && len(servers) > len(ck.engines)*ck.service.Ports.Replicas():
			ck.Add("proxy/without", actions.Block, subject, "cannot tell which engine %s points to: give each engine its ip, blue and green under ports.engines in ringside.yaml", server.Address)
		case !slices.Contains(ck.without, engine):
			continue
		case x.Pools():
			ck.takeOut = append(ck.takeOut, record.Server{Engine: engine, Proxy: x.Spec().Name, Name: server.Name})
		default:
			ck.Add("proxy/without", actions.Block, subject, "%s: until %s has the new release, remove its server from this proxy's own configuration, and from blue: and green: in ringside.yaml", risk, engine)
		}
	}
}

// worksInstead reports whether a role of the idle colour runs for a reason that this deploy mends.
func (f *facts) worksInstead(engine string, r deployed.Role) bool {
	live, _ := f.liveColour().On(engine)
	vacant := !slices.ContainsFunc(live.Current(), func(own deployed.Role) bool { return own.Called() == r.Called() })
	return (vacant && live.Lead() != nil) || live.Behind
}
