package guards

import (
	"context"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// nameDaemons says what runs on the hosts that a plan takes down. Every host runs something, so it
// is only a note. So is a host that does not answer, since that is often why it is switched.
func nameDaemons(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.State == nil {
		return actions.DoesNotApply
	}

	down := actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return peers.HostTakenBy(e) != "" })
	found := impact.NameEndpointsOn(env.Fleet, env.State(), down, newHostReader(ctx, env))
	if p.TakesTurns() { // it names the daemons itself
		return actions.FoundIfAny(found)
	}

	ifLeftDown := actions.Note
	restarts := slices.ContainsFunc(p.EffectsAhead(), func(e actions.Effect) bool { return e.Manner == actions.ByRestart })
	if restarts && !p.Undo && !p.Urgent { // the user expects everything back
		ifLeftDown = actions.Warn
	}

	silent := actions.DetailsOf[impact.FoundSilent](p)
	for _, host := range impact.OutageOf(p.EffectsAhead()).Hosts {
		if slices.Contains(silent, impact.FoundSilent(host)) {
			continue
		}

		reading := livestate.Host(env.Fleet, env.State(), host)
		if reading.Facts != nil {
			found = append(found, impact.DescribeDaemons(host, reading.Facts)...)
			found = append(found, impact.JudgeEngineAtBoot(host, reading.Facts, ifLeftDown)...)
		}
		if reading.Err != nil {
			found = append(found, actions.NewFinding("daemons/unread", actions.Note, host, "what runs there now is unknown: the host gave no answer over SSH"))
		}
	}
	return actions.FoundIfAny(found)
}

// newHostReader reads each host at most once. A plan for a daemon has no reading of that daemon's host.
func newHostReader(ctx context.Context, env *actions.Env) func(name string) *survey.Facts {
	state := env.State()
	return func(name string) *survey.Facts {
		if env.Read != nil && !state.Heard(survey.SourceOf(name)) {
			state = state.With(env.Read(ctx, []fleet.Target{{Kind: fleet.KindHost, Name: name}}, state))
		}
		facts, _ := survey.Latest(state, name)
		return facts
	}
}

// checkRestarts warns of a command that restarts a daemon on so many hosts at once that users notice.
// Each is back in a moment, so one host at a time is no finding.
func checkRestarts(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var restarts []impact.Restart
	var hosts []fleet.Target
	for _, e := range p.EffectsAhead() {
		if r, ok := e.Detail.(*impact.Restart); ok && r.Units != nil {
			restarts = append(restarts, *r)
			hosts = append(hosts, r.Host)
		}
	}
	if len(restarts) < 2 || p.Parallel < 2 {
		return actions.DoesNotApply
	}

	read := sync.OnceValue(func() *watch.State {
		if env.Read == nil {
			return env.State()
		}
		return env.State().With(env.Read(ctx, hosts, env.State()))
	})
	var found []actions.Finding
	for together := range slices.Chunk(restarts, p.Parallel) {
		for _, l := range impact.RestartLoss(env.Fleet, read, together, env.Now()) {
			found = keepWorst(found, l.Finding())
		}
	}
	return actions.FoundIfAny(found)
}
