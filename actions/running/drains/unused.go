package drains

import (
	"context"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// Guard returns the check that says where a plan could drain, but has not been asked to.
func Guard() actions.Guard {
	return actions.Guard{Name: "drain", Asked: actions.AtPlanning, Check: checkUnused}
}

func checkUnused(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if p.Continues() || p.TakesTurns() || env.Fleet == nil || len(env.Fleet.Hosts) < 2 {
		return actions.DoesNotApply
	}

	var taken, restarted []string
	for _, e := range p.EffectsAhead() {
		if host := peers.HostTakenBy(e); host != "" {
			taken = append(taken, host)
			if e.Manner == actions.ByRestart {
				restarted = append(restarted, host)
			}
		}
	}
	if restarted == nil {
		return actions.DoesNotApply
	}

	slices.Sort(taken)
	return actions.FoundIfAny(NoteUnused(env.Fleet, livestate.SharedPeerReading(ctx, env, slices.Compact(taken)), restarted))
}

// NoteUnused returns one note for the HAProxies that could drain some of the hosts, but lack the setting.
// state has a reading of their peers.
func NoteUnused(f *fleet.Fleet, state *watch.State, hosts []string) []actions.Finding {
	hostAt := f.Addresses()
	isAffected := func(m webserver.Member) bool { return m.Name != "" && slices.Contains(hosts, m.HostIn(hostAt)) }
	couldDrain := func(p webserver.Pool) bool {
		hasSeveralHosts := slices.ContainsFunc(p.Members, func(m webserver.Member) bool { return m.Host != p.Members[0].Host })
		return hasSeveralHosts && slices.ContainsFunc(p.Members, isAffected) && !isColour(f, p.Name)
	}

	var fronts []string
	for _, h := range f.Hosts {
		front, _ := watch.Get[*webserver.Front](state, peers.FrontSource(h.Name))
		if front != nil && !h.Drain && slices.ContainsFunc(front.Pools, couldDrain) {
			fronts = append(fronts, h.Name)
		}
	}
	if fronts == nil {
		return nil
	}

	text := `its HAProxy keeps sending visitors to hosts that restart; to drain them first, set "drain: true" for this host`
	return []actions.Finding{actions.NewFinding("drain/off", actions.Note, fleet.Fold(fronts), text)}
}

// IsOfService reports whether the server is in the pool of a service's colour.
func (s Server) IsOfService(f *fleet.Fleet) bool {
	pool, _, _ := strings.Cut(s.Name, "/")
	return isColour(f, pool)
}

// isColour reports whether a pool is a service's, whose servers a maintenance drains anyway.
func isColour(f *fleet.Fleet, pool string) bool {
	for _, s := range f.Services {
		for _, t := range s.Traffic {
			if t.HAProxy != nil && slices.ContainsFunc(fleet.Colours[:], func(c fleet.Colour) bool { return t.HAProxy.Backend(c) == pool }) {
				return true
			}
		}
	}
	return false
}
