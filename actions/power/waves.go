package power

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
)

// restarts reports whether the action restarts running hosts in waves.
func (a act) restarts() bool {
	return a.effect == actions.TakesDown && !a.single && (a.once || a.overSSH)
}

func (a act) findPeers(ctx context.Context, env *actions.Env, targets []fleet.Target) peers.Groups {
	if !a.restarts() || len(targets) < 2 {
		return nil
	}
	return livestate.Peers(ctx, env, names(targets), env.State())
}

// awaitPeers makes each wave wait for its hosts if the next one needs them as stand-ins, unless the user
// has said how long to wait.
func (p *params) awaitPeers(groups peers.Groups, hosts []string, args actions.Args) {
	if args["wait"] != "" || len(groups) == 0 {
		return
	}

	takesAll := slices.ContainsFunc(groups, func(g peers.Group) bool {
		working := g.Working()
		return len(working) > 0 && !slices.ContainsFunc(working, func(host string) bool { return !slices.Contains(hosts, host) })
	})
	needsStandIns := takesAll || len(groups.Part([][]string{hosts}, func(string) bool { return true })) > 1
	if _, isChosen := args["wave"]; isChosen {
		needsStandIns = takesAll && p.Wave > 0 && p.Wave < len(hosts)
	}
	if needsStandIns {
		p.Wait, _ = parseWait(UsualWait)
	}
}

// partPeers orders the targets into waves that leave half of each group up.
func (p *params) partPeers(groups peers.Groups) {
	var hosts []string
	byName := map[string]seen{}
	for _, s := range p.Targets {
		hosts = append(hosts, s.Name)
		byName[s.Name] = s
	}

	p.Targets = nil
	for _, wave := range groups.PlanReboots(hosts, cmp.Or(p.Wave, len(hosts))) {
		p.Sizes = append(p.Sizes, len(wave))
		for _, host := range wave {
			p.Targets = append(p.Targets, byName[host])
		}
	}
}

func (p params) listWaveSizes() (sizes []int) {
	if p.Sizes != nil {
		return p.Sizes
	}
	for wave := range slices.Chunk(p.Targets, max(1, cmp.Or(p.Wave, len(p.Targets)))) {
		sizes = append(sizes, len(wave))
	}
	return sizes
}
