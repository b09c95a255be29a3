package installs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/actions/reading/present"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// A reinstall of running hosts goes in rounds. The first round has one host, and each round begins when the
// earlier ones have ended.

// planRounds gives a round to each host that --erase names, if one of them may be running a system.
func (s *Set) planRounds(ctx context.Context, env *actions.Env, p *params) []actions.Finding {
	var wiped, running []string
	for _, e := range p.Hosts {
		r, _ := s.Store.Record(e.Name) // the guard reports an unreadable record
		last := cmp.Or(r.Earlier, &r)
		switch isUnfinished := last.Stage > install.Answers && last.Stage < install.Done; {
		case !e.Boot || !e.Released:
		case isUnfinished && env.Now().Sub(e.Tried) < ours && !e.Other:
			wiped = append(wiped, e.Name)
		case e.On || e.Unread:
			running = append(running, e.Name)
		}
	}
	if running == nil {
		return nil
	}

	// A second attempt begins with a host that has nothing left to lose.
	hosts := slices.Concat(wiped, running)
	groups := present.Peers(ctx, env, hosts, env.State())
	for _, host := range wiped {
		groups.MarkOut(host, peers.Absence{Why: "its last install has not finished"})
	}
	first := cmp.Or(cmp.Or(wiped...), groups.PlanReboots(hosts, 1)[0][0])
	others := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host == first })
	rounds := append([][]string{{first}}, groups.PlanReboots(others, p.Wave)...)

	for i, e := range p.Hosts {
		p.Hosts[i].Round = 1 + slices.IndexFunc(rounds, func(round []string) bool { return slices.Contains(round, e.Name) })
		p.Hosts[i].WasOut = groups.IsOut(e.Name)
	}
	for _, g := range groups {
		g.Hosts = slices.DeleteFunc(slices.Clone(g.Hosts), func(host string) bool { return g.IsOut(host) && !slices.Contains(hosts, host) })
		p.Peers = append(p.Peers, g)
	}
	return warnOfLastPeers(groups, rounds)
}

func warnOfLastPeers(groups peers.Groups, rounds [][]string) []actions.Finding {
	waves := make([][]actions.Effect, len(rounds))
	for i, round := range rounds {
		for _, host := range round {
			waves[i] = append(waves[i], actions.Effect{Verb: actions.TakesDown, Target: fleet.Target{Kind: fleet.KindHost, Name: host}, Awaited: true})
		}
	}

	isKeptByRounds := func(f actions.Finding) bool { return f.ID() == "peers/waits" }
	return slices.DeleteFunc(groups.Warn(waves), isKeptByRounds)
}

// awaitRound waits for the hosts of earlier rounds, and fails if their fate forbids erasing this one.
func (j *job) awaitRound(ctx context.Context) error {
	if j.Round == 0 {
		return nil
	}

	out := map[string]bool{}
	var unfinished []*job
	for _, other := range j.jobs {
		out[other.Name] = other.Round == j.Round
		if other.Round == 0 || other.Round >= j.Round {
			continue
		}

		select {
		case <-other.ended:
		case <-ctx.Done():
		}
		if isDone, _ := other.done(ctx); !isDone {
			isUntouched, _ := other.untouched(ctx)
			out[other.Name] = !isUntouched || other.WasOut
			unfinished = append(unfinished, other)
		}
	}
	if ctx.Err() != nil || unfinished == nil {
		return ctx.Err()
	}
	if err := actions.Admit(ctx); err != nil { // they may only have paused
		return err
	}

	for _, other := range unfinished {
		if other.Round == 1 {
			return stuck{"not started", "it was not erased, since " + other.Name + " was started first and has not finished"}
		}
	}
	if g := j.params.Peers.FindEmptied(j.Name, out); g != nil {
		return stuck{"not started", "it was not erased, since no other host of " + g.Name + " would work"}
	}
	return nil
}

// describePace says in a few words, and in sentences, how many of the hosts to be erased are down together.
func (p *params) describePace(erased []string) (short, long string) {
	sizes, first := map[int]int{}, ""
	for _, e := range p.Hosts {
		if e.Round == 1 {
			first = e.Name
		}
		if slices.Contains(erased, e.Name) {
			sizes[e.Round]++
		}
	}

	if fresh := sizes[0]; fresh > 1 {
		short = fmt.Sprintf("up to %d boot at a time", p.Wave)
		long = fmt.Sprintf("Up to %d boot at a time. A host no longer counts once it has its answer file, so all %d may install at once.", p.Wave, fresh)
	}
	delete(sizes, 0)
	delete(sizes, 1)
	if len(sizes) == 0 {
		return short, long
	}

	most := slices.Max(slices.Collect(maps.Values(sizes)))
	rolling := fmt.Sprintf("%s is installed first, alone. If it fails, no other running host is erased. The others follow, with at most %d installing at a time.", first, most)
	if long != "" {
		rolling += " Hosts that are off or new do not wait. " + long
	}
	return fmt.Sprintf("%s first, then up to %d at a time", first, most), rolling
}
