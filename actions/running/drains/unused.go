package drains

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// Guard returns the check that says where a plan could drain, but has not been asked to,
// and where it cannot tell whether a host is in a pool.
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
	if taken == nil {
		return actions.DoesNotApply
	}

	slices.Sort(taken)
	taken = slices.Compact(taken)
	state := livestate.SharedPeerReading(ctx, env, taken)
	return actions.FoundIfAny(slices.Concat(NoteUnused(env.Fleet, state, restarted), NoteUnmatched(env.Fleet, state, taken)))
}

// NoteUnmatched returns a note if some of the hosts are in no pool, and may be servers that match no host.
// state has a reading of their peers.
func NoteUnmatched(f *fleet.Fleet, state *watch.State, hosts []string) []actions.Finding {
	hostAt := f.Addresses()
	hasPlace := map[string]bool{}
	var unmatched []string
	for _, h := range f.Hosts {
		front, _ := watch.Get[*webserver.Front](state, peers.FrontSource(h.Name))
		if front == nil || !front.HasStates() {
			continue
		}

		hasPlace[h.Name] = true
		for _, pool := range front.Pools {
			for _, m := range pool.Members {
				host := m.HostIn(hostAt)
				hasPlace[host] = true
				if host == "" && pool.IsOfHAProxy() && !fleet.IsLocalhost(m.Host) {
					unmatched = append(unmatched, m.Name+" at "+cmp.Or(m.Address, m.Host))
				}
			}
		}
	}

	unplaced := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return hasPlace[host] })
	if unmatched == nil || len(unplaced) == 0 {
		return nil
	}

	text := "Ringside cannot tell whether it is in a pool, since no host matches HAProxy's " + human.Few(unmatched, 2) + `; list such an address under its host's "ip:"`
	note := actions.NewFinding("drain/unmatched", actions.Note, fleet.Fold(unplaced), text)
	note.Leads = true
	return []actions.Finding{note}
}

// NoteUnused returns one note for the HAProxies that could drain some of the hosts, but lack the setting.
// state has a reading of their peers.
func NoteUnused(f *fleet.Fleet, state *watch.State, hosts []string) []actions.Finding {
	hostAt := f.Addresses()
	isAffected := func(m webserver.Member) bool { return m.Name != "" && slices.Contains(hosts, m.HostIn(hostAt)) }
	couldDrain := func(p webserver.Pool) bool {
		hasSeveralHosts := slices.ContainsFunc(p.Members, func(m webserver.Member) bool { return m.Host != p.Members[0].Host })
		return hasSeveralHosts && slices.ContainsFunc(p.Members, isAffected) && !f.IsColourPool(p.Name)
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
func (s Server) IsOfService(f *fleet.Fleet) bool { return f.IsColourPool(s.pool().name) }
