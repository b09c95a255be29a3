package maintenance

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/planning/peers/waves"
	"ringside/actions/running/drains"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// readPeers returns known with a reading of the hosts and of those around them.
func (r *round) readPeers(ctx context.Context, hosts []string, known *watch.State) *watch.State {
	if r.env.ReadPeers == nil {
		return known
	}
	return known.With(r.env.ReadPeers(ctx, hosts, known))
}

// findPeers keeps the groups that the run has a part in, each with those other hosts that are seen to work.
func (b *builder) findPeers(ctx context.Context) {
	store := watch.NewStore()
	for _, host := range b.names() {
		store.Put(fleet.Reading{Source: b.shells[host].Source, At: time.Now(), Facts: b.facts[host]})
	}
	state := b.readPeers(ctx, b.names(), store.State())

	if b.Depool == "" {
		b.findings = append(b.findings, drains.NoteUnused(b.env.Fleet, state, b.names())...)
		b.findings = append(b.findings, drains.NoteUnmatched(b.env.Fleet, state, b.names())...)
	}

	b.absent = map[string][]string{}
	warned := map[string]bool{}
	view := peers.NewView(b.env.Fleet, state)
	for _, g := range view.Groups() {
		backups := g.ListBackups()
		hasOneOrdinaryServer := len(backups) > 0 && len(backups) == len(g.Hosts)-1
		if ordinary := g.Working(); hasOneOrdinaryServer && b.has(ordinary[0]) { // waiting would not help
			b.say("last-of-role", actions.Warn, ordinary[0], "only the backup server of %s serves its users during that time", g.Name)
			g.CountsBackups = true
			g = view.Assess(g)
		}

		own := slices.DeleteFunc(slices.Clone(g.Hosts), func(h string) bool { return !b.has(h) })
		others := slices.DeleteFunc(slices.Clone(g.Hosts), func(h string) bool { return b.has(h) || b.shells[h] == nil })
		if len(own) == 0 || (len(own) == 1 && b.members[own[0]].Storage) { // the rings judge a lone storage node
			continue
		}

		spares := slices.DeleteFunc(slices.Clone(others), func(h string) bool { return !b.isSpare(g, h, state) })
		if g.Majority > 0 && !b.canKeepQuorum(g, own, spares) {
			continue
		}

		isLast := len(others) > 0 && !g.IsOut(own[0]) && !g.OnlySlows
		switch g.Hosts = slices.Concat(own, spares); {
		case len(g.Hosts) > 1:
			b.Peers = append(b.Peers, g)
			b.noteAbsent(g, slices.DeleteFunc(own, func(h string) bool { return !g.IsOut(h) }))
		case isLast && !warned[own[0]]:
			warned[own[0]] = true
			level := actions.Block
			if g.Service != "" { // that they are peers is a guess
				level = actions.Warn
			}
			b.say("last-of-role", level, own[0], "it may be the last host of %s that works; %s", g.Name, cmp.Or(g.DescribeOut(), "no answer from "+fleet.Fold(others)))
		}
	}
	b.findings = append(b.findings, peers.Groups(b.Peers).NoteUnreadFronts()...)
}

// canKeepQuorum reports whether a cluster has a member to spare once the run's own hosts all work. Otherwise
// it warns, unless the quorum is lost already.
func (b *builder) canKeepQuorum(g peers.Group, own, spares []string) bool {
	if len(own)+len(spares) > g.Majority {
		return true
	}

	working := slices.DeleteFunc(slices.Clone(own), g.IsOut)
	if len(working) > 0 && len(g.Working()) >= g.Majority {
		b.findings = append(b.findings, g.WarnOfQuorum(working))
	}
	return false
}

// isSpare takes a reading: of the host itself, or of its front.
func (r *round) isSpare(g peers.Group, host string, state *watch.State) bool {
	_, isFrontRead := state.Entry(peers.FrontSource(g.Front))
	return !g.IsOut(host) && (isFrontRead || livestate.Host(r.env.Fleet, state, host).Status == livestate.Read)
}

// noteAbsent reports whether one of the hosts is news.
func (r *round) noteAbsent(g peers.Group, hosts []string) (isNews bool) {
	for _, h := range hosts {
		if !slices.Contains(r.absent[g.Name], h) {
			r.absent[g.Name] = append(r.absent[g.Name], h)
			isNews = true
		}
	}
	return isNews
}

// putBrokenFirst begins with the peers that do not work, so that they can stand in afterwards.
func (r *round) putBrokenFirst(planned [][]string, singleFirst bool) [][]string {
	absent := slices.Concat(slices.Collect(maps.Values(r.absent))...)
	for i, wave := range planned {
		at := slices.IndexFunc(wave, func(h string) bool { return slices.Contains(absent, h) })
		if at < 0 {
			continue
		}

		first := [][]string{wave}
		if singleFirst && len(wave) > 1 {
			first = [][]string{{wave[at]}, slices.Concat(wave[:at], wave[at+1:])}
		}
		return slices.Concat(first, planned[:i], planned[i+1:])
	}
	return planned
}

// peerGroups returns the limits for the hosts that are to be scheduled.
func (r *round) peerGroups(hosts []string) (groups []waves.Group) {
	for _, p := range r.Peers {
		present := slices.DeleteFunc(slices.Clone(p.Hosts), func(h string) bool { return slices.Contains(r.absent[p.Name], h) })
		keep := 1
		if p.OnlySlows || p.Majority > 0 {
			keep = p.CountKept(len(present))
		}
		if len(present) == p.Majority { // with fewer, the quorum is lost already
			keep = max(keep, p.Majority)
		}
		groups = append(groups, waves.Group{Name: p.Name, Hosts: present, Keep: keep})
	}

	unknown := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !r.members[h].Unknown })
	if r.PerWave == 0 && r.PerRack == 0 && len(unknown) > 1 {
		groups = append(groups, waves.Group{Name: "without --wave, the fleet", Hosts: unknown, Keep: len(unknown) - 1})
	}
	return groups
}

// confirmStandIns looks for a working peer outside a wave, for each job that the wave has a part in.
// It reports false if the wave has to be planned again.
func (r *round) confirmStandIns(ctx context.Context, wave, down []string) bool {
	const mostAsked = 8 // of each group, besides the wave
	var groups peers.Groups
	var asked []string
	for _, g := range r.Peers {
		own := slices.DeleteFunc(slices.Clone(wave), func(h string) bool { return !g.Has(h) })
		out := slices.Concat(wave, down, r.absent[g.Name])
		others := slices.DeleteFunc(slices.Clone(g.Hosts), func(h string) bool { return slices.Contains(out, h) })
		if len(own) > 0 && len(others) > 0 {
			g.Hosts = append(own, others[:min(len(others), mostAsked)]...)
			groups = append(groups, g)
			asked = append(asked, g.Hosts...)
		}
	}
	if groups == nil {
		return true
	}

	state := r.readPeers(ctx, asked, watch.NewStore().State())
	view, stands := peers.NewView(r.env.Fleet, state), true
	for _, g := range groups {
		g = view.Assess(g)
		counts := func(h string) bool {
			isUnreadOwn := slices.Contains(wave, h) && livestate.Host(r.env.Fleet, state, h).Status != livestate.Read // it has just answered
			return isUnreadOwn || r.isSpare(g, h, state)
		}
		if r.noteAbsent(g, slices.DeleteFunc(g.Hosts, counts)) {
			stands = false
		}
	}
	return stands
}

func (r *round) describeAbsent() (text string) {
	for _, name := range slices.Sorted(maps.Keys(r.absent)) {
		text += "; " + name + " cannot rely on " + fleet.Fold(r.absent[name])
	}
	return text
}

// describeRecovery names the peers that are out of service and go first, since that may mend them.
func (r *round) describeRecovery(planned [][]string) string {
	absent := slices.Concat(slices.Collect(maps.Values(r.absent))...)
	first := slices.DeleteFunc(slices.Concat(planned...), func(h string) bool { return !slices.Contains(absent, h) })
	if len(first) == 0 {
		return ""
	}
	return "; that changes if maintenance brings " + fleet.Fold(first) + " back into service"
}
