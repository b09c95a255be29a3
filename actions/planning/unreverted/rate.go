package unreverted

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
)

// Notes of a maintenance's steps.
const (
	NoteWavesAhead = "ahead"   // of its first step: the wave in progress and those after it
	NoteWaiting    = "waiting" // of any step
	NoteOverdue    = "overdue" // of a step that waits: when that becomes a problem
)

// IsPaused reports whether a run has stopped partway, and somebody must resume it, roll it back or dismiss it.
func IsPaused(run actions.RunRecord) bool {
	takenOver := run.Status == actions.Interrupted && run.Ended.IsZero()
	awaitsHost := isPausedAtHost(run) && !run.Dismissed()
	awaitsDecision := (run.Unfinished() && !takenOver) || awaitsHost
	return awaitsDecision && slices.ContainsFunc(run.Steps, actions.StepRecord.Ran)
}

// isPausedAtHost reports whether a maintenance has paused, which it records as a failure during a wave.
func isPausedAtHost(run actions.RunRecord) bool {
	failed := run.Kind == "hosts.maintain" && run.Status == actions.Failed
	return failed && len(run.Steps) > 0 && len(run.Steps[0].Notes[NoteWavesAhead]) > 0
}

// Describe returns words such as "web1 down, web[2-3] drained", or "".
func Describe(left []actions.Left) string {
	names := map[string][]string{}
	for _, l := range left {
		state := "broken"
		switch {
		case l.IsOver():
			continue
		case l.Down && l.IsOutOfPool():
			state = "drained and down"
		case l.Down:
			state = "down"
		case l.IsOutOfPool():
			state = "drained"
		}
		names[state] = append(names[state], l.Target.String())
	}

	var parts []string
	for _, state := range slices.Sorted(maps.Keys(names)) {
		parts = append(parts, fleet.Fold(names[state])+" "+state)
	}
	return strings.Join(parts, ", ")
}

// Rate makes each run's problem name what the run still leaves down, drained or broken, and sets its severity.
// It drops a problem once the readings show all of that fixed. quiet says, by host, why its alerts are silenced.
func Rate(w deployed.Picture, problems []problem.Problem, quiet map[string]string) []problem.Problem {
	groups := sync.OnceValue(func() peers.Groups { return peers.NewView(w.Fleet, w.State).Groups() })
	isOutOfPool := map[string]bool{}
	for i := range problems {
		p := &problems[i]
		p.Left = findStillLeft(w, *p, problems)
		for _, l := range p.Left {
			isOutOfPool[l.Target.Name] = isOutOfPool[l.Target.Name] || (l.IsOutOfPool() && !l.NeedsProof)
		}
	}

	for i := range problems {
		p := &problems[i]
		for _, l := range p.Left {
			emptiesPool := isOutOfPool[l.Target.Name] && groups().FindEmptied(l.Target.Name, isOutOfPool) != nil
			harmsUsers := l.Down || showsBroken(w, l) || emptiesPool
			if harmsUsers && quiet[l.Target.Name] == "" {
				p.Severity = max(p.Severity, rateLoss(l.Target, problems))
			}
			if l.Target.Kind == fleet.KindContainer && showsBroken(w, l) && slices.ContainsFunc(l.Broken, isSeenByUsers) {
				p.Severity = problem.Critical
			}
		}

		away := slices.DeleteFunc(slices.Clone(p.Left), func(l actions.Left) bool { return !l.Down && !l.IsOutOfPool() }) // Why says what is broken
		if len(away) > 0 {
			p.Text = strings.Replace(p.Text, ": ", " left "+Describe(away)+": ", 1)
			if run := away[0].Run; run.HasOtherVersion() {
				adviseRemedy(p, *run, away)
			}
			advisePutBack(w, p, away[0])
		}
	}
	return slices.DeleteFunc(problems, func(p problem.Problem) bool { return p.OnlyIfLeft && p.Left == nil })
}

// advisePutBack is for the servers of a run that nobody can continue. It names those that are still out, and
// gives the command for the first.
func advisePutBack(w deployed.Picture, p *problem.Problem, l actions.Left) {
	isBack := func(s actions.DrainedServer) bool { return seeServer(w, s, l.Run.Ended) == seenWell }
	out := slices.DeleteFunc(slices.Clone(l.Servers), isBack)
	isClosed := l.Run.Dismissed() || l.Run.Status == actions.Succeeded
	if !isClosed || len(out) == 0 {
		return
	}

	var names []string
	for _, s := range out {
		names = append(names, s.String())
	}
	p.Why = "still drained in HAProxy: " + strings.Join(names, ", ")
	p.Advise("once %s works, set %s to ready", l.Target.Name, names[0])
	if facts, _ := findHost(w, out[0].Front); facts != nil && facts.Pools != nil {
		p.Do += ": " + facts.Pools[0].Client.AdvisePutBack(out[0].Front, out[0].Name)
	}
}

// findStillLeft returns what the world leaves standing of a problem's leftovers.
func findStillLeft(w deployed.Picture, p problem.Problem, all []problem.Problem) (standing []actions.Left) {
	for _, l := range p.Left {
		still := StillLeft(w, l)
		if !p.OnlyIfLeft { // the run is a problem anyway, so its record need not be proven
			still.Depooled = l.Depooled
		} else if still.Down && !still.IsOutOfPool() {
			still.Down = showsStoppedByRun(w, l) && rateProblemsOf(l.Target, all) == 0 // one cause is one line
		}

		if !still.IsOver() {
			standing = append(standing, still)
		}
	}
	return standing
}

func rateLoss(t fleet.Target, problems []problem.Problem) problem.Severity {
	if fleet.IsProduction(t.Environment) || t.Kind == fleet.KindService { // as for a service's own problems
		return problem.Critical
	}
	return max(problem.Warning, rateProblemsOf(t, problems))
}

// rateProblemsOf returns the severity of a target's worst problem, or 0.
func rateProblemsOf(t fleet.Target, problems []problem.Problem) (worst problem.Severity) {
	for _, group := range problems {
		for _, p := range group.Singles() {
			if p.Subject.String() == t.String() {
				worst = max(worst, p.Severity)
			}
		}
	}
	return worst
}
