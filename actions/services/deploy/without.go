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

// judgeSilent blocks a deploy to an engine that does not answer.
func (l engineCheck) judgeSilent(engine string, why error) {
	without := slices.Clone(l.p.Without)
	for i, f := range l.found {
		if f.err != nil {
			without = append(without, l.engines[i])
		}
	}
	if l.want.unbuilt != nil || len(without) == len(l.p.Without)+len(l.engines) {
		l.Unseen("engine/unread", actions.Block, engine, "does not answer: %v; wait for it", why)
		return
	}

	past := advice.Action("service.deploy", l.s.Target()).With("image", l.args["image"])
	for _, name := range slices.Sorted(maps.Keys(l.args)) {
		switch value := l.args[name]; {
		case name == "image":
		case value == "true":
			past = past.WithFlag(name)
		case value != "" && value != "false":
			past = past.With(name, value)
		}
	}
	l.Unseen("engine/unread", actions.Block, engine, "does not answer: %v; wait for it, or run: %s", why, past.With("without", strings.Join(without, ",")))
}

// judgeWithout keeps users from the engines that are left out, and ends that for those that catch up.
func (l engineCheck) judgeWithout(whole fleet.Service) {
	for _, server := range l.takenOut() {
		if slices.Contains(l.engines, server.Engine) && !slices.Contains(l.p.Silent, server.Proxy) {
			l.p.PutBack = append(l.p.PutBack, server)
		}
	}
	if l.p.Without == nil {
		return
	}

	l.Add("engine/without", actions.Warn, strings.Join(l.p.Without, ", "), "does not get this release or its users, and any workers there stay on the old release; to deploy there later, run: %s", deployed.CatchUp(l.s))
	for _, r := range l.s.Roles {
		switch {
		case !slices.Contains(l.p.Without, r.Engine):
		case r.Kind.Lasts():
			l.Add("role/left-out", actions.Warn, l.s.Name, "this release has no %s: the old container is assigned to %s, and may still run there", r.Name, r.Engine)
		case r.Kind == fleet.Job && l.args["skip-jobs"] != "true":
			l.Add("job/left-out", actions.Block, l.s.Name, "%s runs only on %s; give it another engine, or deploy with %s", r.Name, r.Engine, advice.Flag("skip-jobs"))
		}
	}

	if len(l.engines) < len(whole.EnginesOf(l.colour)) {
		for i, x := range l.deployment.Proxies(l.s.Name) {
			l.judgeServers(whole, x, l.st.Proxies[i].View)
		}
	}
}

// takenOut returns the colour's servers that were taken out since its last deploy to all engines.
func (l engineCheck) takenOut() (servers []record.Server) {
	for _, r := range l.st.History.Releases {
		if r.Colour != l.colour {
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
func (l engineCheck) judgeServers(whole fleet.Service, x *traffic.Proxy, v *traffic.View) {
	const risk = "users would get an old release once the engine is back"
	subject := l.s.Name + "/" + x.Spec().Name
	if v == nil {
		l.Unseen("proxy/without", actions.Block, subject, "does not answer: %s", risk)
		return
	}

	servers := v.Side(l.colour).Servers
	if len(servers) == 0 {
		for _, address := range x.Addresses(v, l.colour) {
			servers = append(servers, traffic.Server{Name: address, Address: address})
		}
	}
	if len(servers) == 0 {
		l.Unseen("proxy/without", actions.Warn, subject, "does not show the servers of %s; remove the servers on %s, or %s", l.colour, strings.Join(l.p.Without, ", "), risk)
	}

	for _, server := range servers {
		switch engine := services.EngineOf(l.env.Fleet, whole, l.colour, server); {
		case engine == "" && len(servers) > len(l.engines)*l.s.Ports.Replicas():
			l.Add("proxy/without", actions.Block, subject, "cannot tell which engine %s points to: give each engine its ip under ports.engines in ringside.yaml", server.Address)
		case !slices.Contains(l.p.Without, engine):
		case x.Pools():
			l.p.TakeOut = append(l.p.TakeOut, record.Server{Engine: engine, Proxy: x.Spec().Name, Name: server.Name})
		default:
			l.Add("proxy/without", actions.Block, subject, "%s: until %s has the new release, remove its server from this proxy's own configuration, and from blue: and green: in ringside.yaml", risk, engine)
		}
	}
}

// worksInstead reports whether a role of the idle colour runs for a reason that this deploy mends.
func (l *look) worksInstead(engine string, r deployed.Role) bool {
	live, _ := l.st.Colour(l.st.Live).On(engine)
	vacant := !slices.ContainsFunc(live.Current(), func(own deployed.Role) bool { return own.Called() == r.Called() })
	return vacant && live.Lead() != nil || live.Behind
}
