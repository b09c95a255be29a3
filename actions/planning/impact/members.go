package impact

import "ringside/backends/fleet"

// Singles returns a group's members, or else the problem itself.
func (p Problem) Singles() []Problem {
	if p.Members == nil {
		return []Problem{p}
	}
	return p.Members
}

// Extent returns an ID for each thing that is wrong, with whether it is critical. Acknowledgements
// and alerts go by these, so they do not depend on how problems are grouped.
func (p Problem) Extent() map[string]bool {
	extent := map[string]bool{}
	for _, single := range p.Singles() {
		critical := single.Severity == Critical
		extent[single.ID] = critical
		single.extendToParts(extent, single.Parts)
		for _, name := range single.Affects {
			extent[single.ID+"#"+name] = critical
		}
	}
	return extent
}

// SpeaksFor reports whether whoever is notified of p also gets what they need of another problem: p
// is as severe, and has its environment and site. A machine that sees nothing has one problem, wherever it looks.
func (p Problem) SpeaksFor(other Problem) bool {
	if p.ID == unseenProblem {
		return true
	}
	sameEnvironment := other.Subject.Environment == "" || other.Subject.Environment == p.Subject.Environment
	sameSite := other.Subject.Site == "" || other.Subject.Site == p.Subject.Site
	return p.Severity >= other.Severity && sameEnvironment && sameSite
}

// distinguishIDs gives a suffix to each problem whose ID an earlier one has.
func distinguishIDs(problems []Problem) {
	taken := map[string]bool{}
	for i := range problems {
		p := &problems[i]
		for taken[p.ID] {
			p.ID += "@" + p.Singles()[0].Subject.Name
		}
		taken[p.ID] = true
	}
}

// DetachCritical lists a critical effect on its own if its cause would hide it: the cause is only a
// warning, is elsewhere, or was acknowledged without it. What is on a held host stays with that host.
func DetachCritical(f *fleet.Fleet, problems []Problem, quiet map[string]string) {
	causes := map[string]*Problem{}
	for i, p := range problems {
		if p.Cause == "" {
			causes[p.ID] = &problems[i]
		}
	}

	for i := range problems {
		p := &problems[i]
		if p.Cause == "" || p.Severity != Critical || p.Acked != "" {
			continue
		}

		cause := causes[p.Cause]
		_, held := quiet[HostOf(f, p.Subject)]
		switch {
		case cause != nil && held:
		case cause == nil, !cause.SpeaksFor(*p):
			p.Cause = ""
		case cause.Acked != "" && unanswered(*p): // whoever knows that a host is off knows this too
			p.Acked = cause.Acked
		case cause.Acked != "":
			p.Cause = ""
		}
	}
}
