package guards

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

type lastingRunsKey struct{}

// readLastingRuns leaves out the plan's own run, which may be large, unless that can put hosts back.
func readLastingRuns(ctx context.Context, env *actions.Env, p *actions.Plan) ([]actions.RunRecord, error) {
	type reading struct {
		runs []actions.RunRecord
		err  error
	}
	q := actions.RunQuery{Lasting: true}
	if !p.TakesTurns() {
		q.Except = p.ID
	}

	r := actions.ReadOnce(ctx, lastingRunsKey{}, func() reading {
		runs, err := env.Ledger.Runs(ctx, q)
		return reading{runs, err}
	})
	return r.runs, r.err
}

// readLeftHosts returns what other runs have left of hosts and their daemons, going by the records.
func readLeftHosts(ctx context.Context, env *actions.Env, p *actions.Plan) (left []actions.Left, _ error) {
	if env.Ledger == nil {
		return nil, nil
	}

	runs, err := readLastingRuns(ctx, env, p)
	for _, l := range actions.LeftByRuns(runs) {
		l.Broken = slices.DeleteFunc(l.Broken, func(thing string) bool { return strings.HasPrefix(thing, actions.LostHardware) })
		if l.Run.ID != p.ID && hostOf(l.Target) != "" && !l.IsOver() {
			left = append(left, l)
		}
	}
	return left, err
}

// hostOf returns the name of a host, or that of a daemon's host.
func hostOf(t fleet.Target) string {
	switch t.Kind {
	case fleet.KindHost:
		return t.Name
	case fleet.KindUnit:
		return t.Scope
	}
	return ""
}

// confirmLeft returns what stands after a new reading.
func confirmLeft(ctx context.Context, env *actions.Env, left []actions.Left) (standing []actions.Left) {
	var hosts []fleet.Target
	for _, l := range left {
		if !l.Depooled || l.NeedsProof { // no reading could end that
			hosts = append(hosts, fleet.Target{Kind: fleet.KindHost, Name: hostOf(l.Target)})
		}
		for _, balancer := range unreverted.ListBalancers(env.Fleet, l) {
			hosts = append(hosts, fleet.Target{Kind: fleet.KindHost, Name: balancer})
		}
	}

	state := env.State()
	if env.Read != nil && hosts != nil {
		state = state.With(env.Read(ctx, hosts, watch.NewStore().State()))
	}
	world := deployed.Picture{Fleet: env.Fleet, State: state, Services: deployed.Services(env.Fleet, state), Clusters: swift.LatestOfAll(env.Fleet, state, env.Now())}

	for _, l := range left {
		if still := unreverted.StillLeft(world, l); !still.IsOver() {
			standing = append(standing, still)
		}
	}
	return standing
}

// findEmptiedPools follows the plan wave by wave, since an early wave may put right what was left.
func findEmptiedPools(env *actions.Env, p *actions.Plan, groups peers.Groups, left []actions.Left) (found []actions.Finding) {
	left = dropMended(left, p.EffectsBehind())

	var staysDown []actions.Effect
	for _, wave := range p.EffectsByWave() {
		down := slices.Concat(staysDown, slices.DeleteFunc(slices.Clone(wave), func(e actions.Effect) bool { return !e.Interrupts() }))
		if len(down) > len(staysDown) {
			for _, f := range judgeWave(env, p, groups, down, left) {
				found = keepWorst(found, f)
			}
		}

		staysDown = slices.DeleteFunc(down, func(e actions.Effect) bool { return e.Awaited })
		left = dropMended(left, wave)
	}
	return found
}

// dropMended returns what is left after some effects. The judge pauses a run that does not bring up
// what it restarts.
func dropMended(left []actions.Left, effects []actions.Effect) (rest []actions.Left) {
	for _, l := range left {
		for _, e := range effects {
			switch {
			case hostOf(e.Target) != hostOf(l.Target):
			case e.Verb == actions.PutsBack && e.Manner == actions.ByCommand:
				l.Depooled = false
			case e.Verb == actions.PutsBack && e.Manner == actions.FromPools && l.Servers != nil:
				l.Drained = false
			case e.BringsUp():
				l.Down = false
				l.Broken = nil
			}
		}
		if !l.IsOver() {
			rest = append(rest, l)
		}
	}
	return rest
}

// judgeWave reports the pools in which effects take out the last hosts that serve.
func judgeWave(env *actions.Env, p *actions.Plan, groups peers.Groups, down []actions.Effect, left []actions.Left) (found []actions.Finding) {
	out := map[string]bool{}
	for _, l := range left {
		out[hostOf(l.Target)] = true
	}

	taken := map[string]actions.Level{}
	for _, e := range down {
		if host, level := findHostOutOfService(env, e); host != "" && !out[host] {
			taken[host] = max(taken[host], level)
		}
	}
	for host := range taken {
		out[host] = true
	}

	for _, l := range left {
		pool, level := findEmptiedPool(env, p, groups, l, out)
		last := slices.DeleteFunc(pool, func(host string) bool { return taken[host] == 0 })
		if len(last) == 0 {
			continue
		}

		text := fmt.Sprintf("users may get no answer: no other host serves them, since run %s by %s left %s", l.Run.ID, l.Run.Actor.User, unreverted.Describe([]actions.Left{l}))
		f := actions.NewFinding("left/last", min(level, taken[last[0]]), fleet.Fold(last), text).Affecting(l.Run.ID + " " + hostOf(l.Target))
		switch {
		case l.Run.Alive:
			f.Text += "; wait for that run"
		case l.Servers != nil:
			f = f.AdviseContinuing("; put it back in HAProxy, or continue that run: ", l.Run)
		case l.Run.Kind == "":
			f.Text += "; ask that account to resume or dismiss its run"
		default:
			f = f.AdviseContinuing("; if that is fixed, dismiss the run; to continue it: ", l.Run)
		}
		found = append(found, f)
	}
	return found
}

// findHostOutOfService returns the host that cannot serve during an effect, and how sure that is: a
// daemon or a container may have nothing to do with the pool.
func findHostOutOfService(env *actions.Env, e actions.Effect) (host string, _ actions.Level) {
	switch t := e.Target; t.Kind {
	case fleet.KindHost:
		return t.Name, actions.Block
	case fleet.KindUnit:
		if !survey.IsPlumbing(t.Name) || survey.IsEngineUnit(t.Name) {
			return t.Scope, actions.Warn
		}
	case fleet.KindContainer:
		facts := livestate.Engine(env.Fleet, env.State(), t.Scope).Facts
		if facts == nil {
			break
		}
		if c := sharing.Of(facts).Named(t.Name); c != nil && (len(c.Ports) > 0 || slices.Contains(c.Networks, "host")) {
			engine, _ := env.Fleet.WithEnginesPlaced().Engine(t.Scope)
			return engine.Host, actions.Warn
		}
	}
	return "", 0
}

// findEmptiedPool returns the hosts that share the users of a left host, if all are out, and how sure that is.
func findEmptiedPool(env *actions.Env, p *actions.Plan, groups peers.Groups, l actions.Left, out map[string]bool) ([]string, actions.Level) {
	host, _ := env.Fleet.Host(hostOf(l.Target))
	isEmptied := func(pool []string) bool {
		return !slices.ContainsFunc(pool, func(name string) bool { return !out[name] })
	}

	switch g := groups.FindEmptied(host.Name, out); {
	case g != nil && l.IsOutOfPool() && g.Service == "":
		return slices.Clone(g.Hosts), actions.Block
	case g != nil:
		return slices.Clone(g.Hosts), actions.Warn
	case !l.IsOutOfPool(): // the guard of losses sees it in the readings of services and Swift
		return nil, 0
	}

	placed := env.Fleet.WithEnginesPlaced()
	for _, s := range placed.Services {
		var pool []string
		for _, name := range s.Engines {
			e, _ := placed.Engine(name)
			pool = append(pool, e.Host)
		}
		if len(pool) > 1 && slices.Contains(pool, host.Name) && isEmptied(pool) {
			return pool, actions.Block
		}
	}

	// Otherwise, hosts that are drained in the same way are taken for one pool.
	drained := slices.Concat(p.EffectsAhead(), p.EffectsBehind())
	for _, s := range l.Run.Steps {
		drained = append(drained, s.Effects...)
	}
	var pool []string
	for _, t := range actions.TargetsOf(drained, func(e actions.Effect) bool {
		return e.Verb == actions.Drains && e.Target.Environment == host.Environment
	}) {
		pool = append(pool, t.Name)
	}
	hasPeers := slices.ContainsFunc(groups, func(g peers.Group) bool { return g.Has(host.Name) })
	if host.Role == "" && !hasPeers && isEmptied(pool) {
		return pool, actions.Warn
	}
	return nil, 0
}
