package installs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/running/drains"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// A reinstall of running hosts goes in rounds. The first round has one host, and each round begins only if
// all hosts of the earlier ones are done.

// planRounds gives a round to each host that --erase names, if one of them may be running a system.
func (s *Set) planRounds(ctx context.Context, env *actions.Env, p *params) []actions.Finding {
	var unfinished, wiped, running []string
	for _, e := range p.Hosts {
		r, _ := s.Store.Record(e.Name) // the guard reports an unreadable record
		last := cmp.Or(r.Earlier, &r)
		wasTriedLately := env.Now().Sub(e.Tried) < ours && !e.Other
		switch {
		case e.Boot && !e.Released:
		case !e.Boot, wasTriedLately && last.Stage < install.Done:
			unfinished = append(unfinished, e.Name)
			if last.Stage > install.Answers {
				wiped = append(wiped, e.Name)
			}
		case e.On || e.Unread:
			running = append(running, e.Name)
		}
	}

	// A host that has not fetched its answer file may still have its old system.
	mayRun := func(e entry) bool { return e.Boot && e.Released && e.On && !slices.Contains(wiped, e.Name) }
	if running == nil && !slices.ContainsFunc(p.Hosts, mayRun) {
		return nil
	}

	// A second attempt begins with the hosts that the first has left unfinished.
	hosts := slices.Concat(unfinished, running)
	groups := livestate.Peers(ctx, env, hosts, env.State())
	for _, host := range wiped {
		groups.MarkOut(host, peers.Absence{Why: "its last install has not finished"})
	}
	unserved := p.noteServed(ctx, env, hosts)
	first := slices.Concat(wiped, unfinished, unserved, groups.PlanReboots(hosts, 1)[0])[0]
	isFirst := func(host string) bool { return host == first }
	rounds := slices.Concat([][]string{{first}},
		groups.PlanReboots(slices.DeleteFunc(unfinished, isFirst), p.Wave),
		groups.PlanReboots(slices.DeleteFunc(running, isFirst), p.Wave))

	for i, e := range p.Hosts {
		p.Hosts[i].Round = 1 + slices.IndexFunc(rounds, func(round []string) bool { return slices.Contains(round, e.Name) })
	}

	var undrained []actions.Finding
	p.Drains, undrained = drains.Find(ctx, env, hosts)

	unmatched := drains.NoteUnmatched(env.Fleet, livestate.SharedPeerReading(ctx, env, hosts), hosts)
	return slices.Concat(warnOfLastPeers(groups, rounds), p.Drains.Describe(), drains.AsNotes(undrained), unmatched)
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

// awaitRound waits for the hosts of earlier rounds. Its error is actions.Spared if one of them is not done.
func (j *job) awaitRound(ctx context.Context) error {
	var unfinished []string
	for _, other := range j.jobs {
		if other.Round == 0 || other.Round >= j.Round {
			continue
		}

		select {
		case <-other.ended:
		case <-ctx.Done():
		}
		if isDone, _ := other.done(ctx); !isDone && !other.wasWithdrawn(ctx) {
			unfinished = append(unfinished, other.Name)
		}
	}
	if ctx.Err() != nil || unfinished == nil {
		return ctx.Err()
	}

	if err := actions.Admit(ctx); err != nil { // they may only have paused
		return err
	}
	return actions.Spared(fmt.Errorf("not erased, since the install of %s has not finished", fleet.Fold(unfinished)))
}

// wasWithdrawn reports whether a hold has kept the run from touching a host. That says nothing against the
// installer, which the first host has proven.
func (j *job) wasWithdrawn(ctx context.Context) bool {
	isUntouched, _ := j.untouched(ctx)
	return isUntouched && j.Round > 1 && errors.As(j.stillUnclaimed(ctx), new(stuck))
}

// offerRetry returns the one command that continues a stopped reinstall.
func offerRetry(run actions.RunRecord) (next actions.Next, ok bool) {
	var p params
	if json.Unmarshal(run.Params, &p) != nil || run.Back || run.Status != actions.Failed {
		return next, false
	}

	var released, untouched []string
	for _, e := range p.Hosts {
		at := slices.IndexFunc(run.Steps, func(s actions.StepRecord) bool { return s.Target.Name == e.Name })
		if at < 0 || !e.Released {
			continue
		}

		step := run.Steps[at]
		switch {
		case step.Status == actions.NotStarted, step.Status == actions.Running && !step.Acted:
			untouched = append(untouched, e.Name)
		case step.Status == actions.Running: // when Ringside was killed, and the resume has not reached it
		case step.Status != actions.Failed, !step.Acted:
			continue
		}
		step.Target.Kind = fleet.KindInstall
		next.Targets = append(next.Targets, step.Target)
		released = append(released, e.Name)
	}

	next.Action = RetryID
	next.Args = actions.Args{"erase": fleet.Fold(released)}
	if p.Wave != defaultWave {
		next.Args["wave"] = strconv.Itoa(p.Wave)
	}
	if p.StopAt != defaultMaxFailures {
		next.Args["max-failures"] = strconv.Itoa(p.StopAt)
	}
	next.Why = "once the cause is fixed: retry the install?"
	if untouched != nil {
		next.Why = "untouched: " + fleet.Fold(untouched) + ". Once the cause is fixed: continue, with the unfinished hosts first?"
	}
	return next, released != nil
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
		long = fmt.Sprintf("Up to %d boot at a time. A host that has its answer file no longer counts towards this limit, so all %d may install at once.", p.Wave, fresh)
	}
	delete(sizes, 0)
	delete(sizes, 1)
	if len(sizes) == 0 {
		return short, long
	}

	most := slices.Max(slices.Collect(maps.Values(sizes)))
	rolling := fmt.Sprintf("%s is installed first, alone. If it fails, no other running host is erased. The others follow, with at most %d installing at a time, until one fails.", first, most)
	if long != "" {
		rolling += " Hosts that are off or new do not wait. " + long
	}
	return fmt.Sprintf("%s first, then up to %d at a time", first, most), rolling
}
