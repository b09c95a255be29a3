package causes

import (
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// GroupUnderAbsentHosts puts a host's unreachable engines and storage nodes under one problem, if the
// host is off or its BMC is silent too. A host that is merely off is no problem.
//
// The host's problem has its own ID, so an acknowledged "BMC silent" does not hide a storage node that
// dies later.
func GroupUnderAbsentHosts(f *fleet.Fleet, s *watch.State, problems []problem.Problem, now time.Time) []problem.Problem {
	var causes []problem.Problem
	moved := newCauses{}
	for _, p := range problems {
		if p.Cause != "" || !p.IsUnanswered() {
			continue
		}

		host := f.HostOf(p.Subject)
		cause, isAbsent := explainAbsence(f, s, host, problems, now)
		if !isAbsent {
			continue
		}

		i := indexOf(causes, cause.ID)
		if i < 0 {
			i = len(causes)
			causes = append(causes, cause)
		}
		absorb(&causes[i], p)

		moved[p.ID] = cause.ID
		if cause.ID.Has(problem.HostGone) {
			moved[problem.BMCSilent.Of(host)] = cause.ID
		}
	}

	if causes == nil {
		return problems
	}

	moveUnder(problems, moved)
	problems = append(problems, causes...)
	problem.Sort(problems)
	return problems
}

// explainAbsence returns the problem that says why nothing on a host answers, if its BMC can tell.
func explainAbsence(f *fleet.Fleet, s *watch.State, name string, problems []problem.Problem, now time.Time) (_ problem.Problem, isAbsent bool) {
	host, _ := f.Host(name)
	facts, entry := bmcstate.Latest(s, name)
	p := problem.Problem{Severity: problem.Warning, System: "bmc", Subject: host.Target()}

	switch {
	case entry.Err != nil:
		p.ID = problem.HostGone.Of(name)
		p.Text = "host may be down"
		p.Why = "its BMC does not answer either, so its power state is unknown"
		p.Do = "check its power cables and network"

		isReported := indexOf(problems, problem.BMCSilent.Of(name)) >= 0
		return p, isReported && fleet.TroubleOf(entry.Err) == bmcstate.Silent
	case facts != nil && facts.Power == bmcstate.Off:
		p.ID = problem.HostOff.Of(name)
		p.Text = "powered off"
		p.Since = facts.Changed
		p.Why = "its BMC reports that it is off"
		p.Do = "power it on, or put it on hold"

		mayBePowerLoss := now.Sub(facts.Changed) < powerlog.Grace
		return p, !mayBePowerLoss
	}
	return p, false
}
