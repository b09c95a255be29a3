package causes

import (
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// GroupUnderAbsentHosts groups a host's unreachable engines and storage nodes under a single host problem,
// if the host is off or its BMC is also silent. A host that is merely off is not a problem.
// The problems must already have been processed by Explain and Fallout, which handle
// unexpected power losses.
//
// The host's problem has its own ID, so an acknowledged "BMC silent" does not hide a
// storage node that dies later.
func GroupUnderAbsentHosts(f *fleet.Fleet, s *watch.State, problems []problem.Problem, now time.Time) []problem.Problem {
	var causes []problem.Problem
	moved := map[string]string{} // the new cause of each grouped problem
	for _, p := range problems {
		if p.Cause != "" || !problem.IsUnanswered(p) {
			continue
		}
		cause, with, ok := absence(f, s, f.HostOf(p.Subject), problems, now)
		if !ok {
			continue
		}
		i := slices.IndexFunc(causes, func(c problem.Problem) bool { return c.ID == cause.ID })
		if i < 0 {
			i, causes = len(causes), append(causes, cause)
		}
		causes[i].Severity, causes[i].Since = max(causes[i].Severity, p.Severity), watch.Earlier(causes[i].Since, p.Since)
		moved[p.ID] = cause.ID
		if with != "" {
			moved[with] = cause.ID
		}
	}
	if causes == nil {
		return problems
	}
	for i := range problems {
		p := &problems[i]
		for _, id := range []string{p.ID, p.Cause} { // dependent problems move with their cause
			if to, ok := moved[id]; ok {
				p.Cause = to
			}
		}
	}
	problems = append(problems, causes...)
	problem.Sort(problems)
	return problems
}

// absence returns the problem that explains why a host's engines or storage nodes are
// unreachable. The result named "with" is the ID of another problem to group under it, or
// "".
func absence(f *fleet.Fleet, s *watch.State, name string, problems []problem.Problem, now time.Time) (p problem.Problem, with string, ok bool) {
	h, _ := f.Host(name)
	facts, entry := bmcstate.Latest(s, name)
	p = problem.Problem{Severity: problem.Warning, System: "bmc", Subject: h.Target()}
	switch {
	case entry.Err != nil:
		with = "bmc/unreachable/" + name
		p.ID, p.Text = "bmc/gone/"+name, "host may be down"
		p.Why, p.Do = "its BMC does not answer either, so its power state is unknown", "check its power cables and network"
		return p, with, fleet.TroubleOf(entry.Err) == bmcstate.Silent && slices.ContainsFunc(problems, func(x problem.Problem) bool { return x.ID == with })
	case facts != nil && facts.Power == bmcstate.Off:
		p.ID, p.Text, p.Since = "bmc/off/"+name, "powered off", facts.Changed
		p.Why, p.Do = "its BMC reports that it is off", "power it on, or put it on hold"
		return p, "", now.Sub(facts.Changed) >= powerlog.Grace // until then, it could still turn out to be a power loss
	}
	return p, "", false
}
