package guards

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/watch"
)

// checkPeers objects to a plan that takes out the last working host of a group of peers. What other runs
// are taking down, or have left drained, down or broken, counts as out of service.
func checkPeers(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	goesBack := p.Undo || p.Urgent
	picksItsWaves := p.TakesTurns() && p.Underway() // from the same reading
	hasSeveralHosts := env.Fleet != nil && len(env.Fleet.Hosts) > 1
	if goesBack || picksItsWaves || !hasSeveralHosts {
		return actions.DoesNotApply
	}
	if !slices.ContainsFunc(p.EffectsAhead(), actions.Effect.Interrupts) {
		return actions.DoesNotApply
	}

	left, err := readLeftHosts(ctx, env, p)
	if err != nil {
		return answerUnreadLedger(p, actions.NotChecked("left/unread", "", fmt.Sprintf("cannot read what earlier runs left unfinished: %v", err)), err)
	}
	waves := listWavesToCheck(p)
	groups := readGroups(ctx, env, p, waves, left)

	// What was left is read only if it may matter.
	isPeer := func(l actions.Left) bool {
		return slices.ContainsFunc(groups, func(g peers.Group) bool { return g.Has(hostOf(l.Target)) })
	}
	if left != nil && (slices.ContainsFunc(left, isPeer) || findEmptiedPools(env, p, groups, left) != nil) {
		left = confirmLeft(ctx, env, left)
	}
	found := findEmptiedPools(env, p, groups, left)

	groups.ExcuseStops(p.EffectsBehind())
	markOthersWork(groups, left, actions.OtherRuns(ctx, env, p))
	expectPutBack(p, groups, waves)
	for _, f := range groups.Warn(waves) {
		if !slices.ContainsFunc(found, func(said actions.Finding) bool { return said.Subject == f.Subject }) {
			found = append(found, f)
		}
	}
	return actions.FoundIfAny(append(found, groups.NoteUnreadFronts()...))
}

// nameUnshared says what a plan takes down that other hosts may use, and that has no working peer.
func nameUnshared(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	effects := p.EffectsAhead()
	hosts := map[string]bool{}
	for _, e := range effects {
		hosts[peers.HostTakenBy(e)] = true
	}
	delete(hosts, "")
	if len(hosts) == 0 || env.Fleet == nil || env.State == nil {
		return actions.DoesNotApply
	}

	state := env.State()
	goesBack := p.Undo || p.Urgent // and waits for no reading
	if !goesBack {
		state = state.With(livestate.SharedPeerReading(ctx, env, slices.Sorted(maps.Keys(hosts))))
	}

	found := peers.NewView(env.Fleet, state).FindUnshared(effects)
	if goesBack {
		for i := range found {
			found[i].Level = actions.Note
		}
	}
	return actions.FoundIfAny(found)
}

// AskPeersAgain is checkPeers for a step that takes its host down long after its run began.
func AskPeersAgain(ctx context.Context, env *actions.Env, p *actions.Plan) []actions.Finding {
	fresh := *env
	if env.ReadPeers != nil {
		fresh.ReadPeers = func(ctx context.Context, hosts []string, _ *watch.State) *watch.State {
			return env.ReadPeers(ctx, hosts, nil)
		}
	}
	return checkPeers(actions.OneReading(ctx), &fresh, p).Findings
}

// listWavesToCheck returns all waves of a new plan, and the next one of a run.
func listWavesToCheck(p *actions.Plan) [][]actions.Effect {
	waves := p.EffectsByWave()
	switch {
	case p.TakesTurns(): // it keeps a peer up by itself
		return nil
	case p.Underway():
		return waves[:1]
	}

	const timeToBoot = time.Minute // a user who pauses that long has paced the restarts
	for _, wave := range waves {
		for i, e := range wave {
			wave[i].Awaited = e.Awaited || (e.Restarts() && p.Pause >= timeToBoot)
		}
	}
	return waves
}

func readGroups(ctx context.Context, env *actions.Env, p *actions.Plan, waves [][]actions.Effect, left []actions.Left) peers.Groups {
	hosts := map[string]bool{}
	for _, e := range slices.Concat(waves...) {
		hosts[peers.HostTakenBy(e)] = true
	}
	for _, l := range left {
		hosts[hostOf(l.Target)] = true
	}
	delete(hosts, "")
	if len(hosts) == 0 {
		return nil
	}

	// The run's previous and next hosts may be the stand-ins, whether or not they are monitored.
	known := env.State()
	if p.Underway() {
		const most = 16 // effects
		behind, later := p.EffectsBehind(), p.EffectsAhead()[len(waves[0]):]
		for _, e := range slices.Concat(behind[max(0, len(behind)-most):], later[:min(len(later), most)]) {
			hosts[hostOf(e.Target)] = true
		}
		delete(hosts, "")
		if behind != nil { // earlier readings are out of date
			known = nil
		}
	}
	return livestate.Peers(ctx, env, slices.Sorted(maps.Keys(hosts)), known)
}

func markOthersWork(groups peers.Groups, left []actions.Left, others []actions.OtherRun) {
	for _, l := range left {
		if l.IsOutOfPool() {
			groups.MarkOut(hostOf(l.Target), peers.Absence{Why: "drained by run " + l.Run.ID, Drained: true})
		}
	}

	for _, run := range others {
		for _, e := range run.Effects {
			for _, g := range groups {
				if host := g.MemberTakenBy(e); host != "" {
					g.Out[host] = peers.Absence{Why: "run " + run.ID + " takes it down"}
				}
			}
		}
	}
}
