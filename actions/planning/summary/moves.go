package summary

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/base/human"
)

// describeMove says where a service's users go, and what happens if that fails.
func describeMove(p *actions.Plan, m actions.Move) []string {
	sendsUsers := func(e actions.Effect) bool { return e.Verb == actions.SendsUsers && e.Target.Name == m.Service }
	who := "Users"
	if m.Headless {
		who = "Workers"
	}
	if len(p.Moves) > 1 {
		who += " of " + m.Service
	}

	switch moves := slices.ContainsFunc(p.EffectsAhead(), sendsUsers); {
	case p.Undo && !moves:
		return []string{fmt.Sprintf("%s are not moved. Ringside undoes what it has prepared for %s.%s", who, m.To, describeJobs(m))}
	case p.Undo && m.From == "":
		return []string{fmt.Sprintf("%s lose %s, and there is no earlier release: the service goes down.", who, m.To)}
	case p.Undo:
		return []string{fmt.Sprintf("%s return from %s to %s.%s%s", who, m.To, m.From, describeDowntime(p, m), describeJobs(m))}
	case moves && !hasMovedAll(p, sendsUsers):
		return describeSwitch(p, who, m)
	case moves && m.From != "" && !m.Back:
		return []string{fmt.Sprintf("%s have already moved to %s.", who, m.To), describeFailure(m)}
	case moves, slices.ContainsFunc(p.EffectsBehind(), sendsUsers):
		return []string{fmt.Sprintf("%s have already moved to %s.", who, m.To)}
	}

	ready := fmt.Sprintf("Ringside prepares %s%s, for a later swap.%s", m.To, afterJobs(p, m), describeJobs(m))
	if m.From == "" {
		return []string{"No release is live yet.", ready}
	}
	return []string{fmt.Sprintf("%s stay on %s.", who, m.From), ready}
}

// hasMovedAll reports whether a resumed run has finished every step that moves users. Such steps still
// count as ahead, because a later failure undoes them.
func hasMovedAll(p *actions.Plan, sendsUsers func(actions.Effect) bool) bool {
	for i, s := range p.Steps {
		hasSucceeded := i < len(p.Recorded) && p.Recorded[i].Status == actions.Succeeded
		if p.PhaseOf(i) == actions.Ahead && !hasSucceeded && slices.ContainsFunc(s.Effects, sendsUsers) {
			return false
		}
	}
	return true
}

func describeSwitch(p *actions.Plan, who string, m actions.Move) []string {
	if m.From == "" {
		return []string{fmt.Sprintf("%s get %s%s. There is no earlier release to return to.", who, m.To, afterJobs(p, m))}
	}
	if p.Blocked() && actions.HasFinding(p.Findings, "health/not-ready") {
		return []string{fmt.Sprintf("%s stay on %s, because %s is not ready for them.", who, m.From, m.To)}
	}
	if actions.HasFinding(p.Findings, "back/newer") {
		return []string{fmt.Sprintf("%s are on %s. Only an override moves them to %s, which is newer.", who, m.From, m.To)}
	}
	if m.Back && m.InPlace && m.From == m.To { // only the data goes back
		return []string{fmt.Sprintf("%s stay on %s. The site is down while it restarts.", who, m.To)}
	}
	if m.Back {
		return []string{fmt.Sprintf("%s return from %s to %s.%s", who, m.From, m.To, describeDowntime(p, m))}
	}

	how := afterJobs(p, m)
	if len(m.Shares) > 0 {
		how += fmt.Sprintf(", %d %% of them first", m.Shares[0])
	}
	return []string{fmt.Sprintf("%s move from %s to %s%s.%s", who, m.From, m.To, how, describeDowntime(p, m)), describeFailure(m)}
}

func describeFailure(m actions.Move) string {
	if m.OneWay {
		return "Cannot be undone: " + m.From + " may not work after the contract migration."
	}
	return "If it fails, they return to " + m.From + "." + describeJobs(m)
}

func describeDowntime(p *actions.Plan, m actions.Move) string {
	switch {
	case m.InPlace:
		return " The site is down in between."
	case m.WasDown, m.OneWay, m.Headless, p.Blocked():
		return ""
	case actions.HasFinding(p.Findings, "gate/failed-before"):
		return " That release has failed before."
	}
	if m.Jobs != nil && !p.Undo { // a job may lock what the live release needs
		return " The switch has no downtime."
	}
	return " No downtime."
}

// afterJobs leaves out those that a resumed run has behind it.
func afterJobs(p *actions.Plan, m actions.Move) string {
	jobs := slices.DeleteFunc(slices.Clone(m.Jobs), func(job string) bool {
		runsIt := func(s actions.Step) bool { return s.Key == "job/"+job }
		return slices.ContainsFunc(p.Steps, runsIt) && !slices.ContainsFunc(stepsAhead(p), runsIt)
	})

	switch len(jobs) {
	case 0:
		return ""
	case 1:
		return ", after the job " + jobs[0]
	}
	return ", after the jobs " + human.Few(jobs, 3)
}

func describeJobs(m actions.Move) string {
	if m.Jobs == nil {
		return ""
	}
	return " Jobs are not undone."
}
