package problem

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
		extent[string(single.ID)] = critical
		single.extendToParts(extent, single.Parts)
		for _, name := range single.Affects {
			extent[string(single.ID)+"#"+name] = critical
		}
	}
	return extent
}

// SpeaksFor reports whether whoever is notified of p also gets what they need of another problem: p
// is as severe, and has its environment and site. A machine that sees nothing has one problem, wherever it looks.
func (p Problem) SpeaksFor(other Problem) bool {
	if p.ID.Has(FleetUnseen) {
		return true
	}
	sameEnvironment := other.Subject.Environment == "" || other.Subject.Environment == p.Subject.Environment
	sameSite := other.Subject.Site == "" || other.Subject.Site == p.Subject.Site
	return p.Severity >= other.Severity && sameEnvironment && sameSite
}

// DistinguishIDs gives a suffix to each problem whose ID an earlier one has.
func DistinguishIDs(problems []Problem) {
	taken := map[ID]bool{}
	for i := range problems {
		p := &problems[i]
		for taken[p.ID] {
			p.ID = p.ID.withVariant(p.Singles()[0].Subject.Name)
		}
		taken[p.ID] = true
	}
}
