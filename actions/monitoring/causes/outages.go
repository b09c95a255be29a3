package causes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// joinPagesOfSites lets what a site's users get share an alert with its other pages, and with its service's failures.
func joinPagesOfSites(problems []problem.Problem) {
	for i := range problems {
		site := &problems[i]
		affectsUsers := site.IsFailingSite() || site.ID.Has(problem.UsersGetErrors)
		if !affectsUsers || site.Cause != "" {
			continue
		}

		mayBeService := site.Service != "" && site.Probe.MayBeServerFault
		for _, p := range problems {
			isOwnFailure := mayBeService && (p.IsServiceFailure() || p.ID.Has(problem.ProxySilent)) && p.Subject.Name == site.Service
			isOtherPage := p.IsFailingSite() && p.Subject != site.Subject
			isSameSite := isOtherPage && IsSameSite(*site, p)
			isSameProxy := isOtherPage && meetsSameClosedPort(site.Probe, p.Probe)
			mayBeOneEvent := (isOwnFailure || isSameSite || isSameProxy) && BeganTogether(*site, p)
			if mayBeOneEvent || (isSameSite && (haveSameSuspect(*site, p) || failedInOneRound(*site, p))) {
				site.SharesAlert = append(site.SharesAlert, cmp.Or(p.Cause, p.ID))
			}
		}
	}
}

// IsSameSite reports whether two problems are both about what the users of one site get.
func IsSameSite(a, b problem.Problem) bool {
	if a.Probe == nil || b.Probe == nil {
		return false
	}
	isOfService := a.Service != "" && a.Service == b.Service && a.Probe.MayBeServerFault
	return isOfService || hasSameAddress(a.Probe, b.Probe)
}

// failedInOneRound recognises the pages of a site outside production, which are probed up to 5 minutes apart.
func failedInOneRound(a, b problem.Problem) bool {
	const round = 6 * time.Minute
	return !fleet.IsProduction(a.Subject.Environment) && a.Since.Sub(b.Since).Abs() <= round
}

// haveSameSuspect recognises the pages that fail in turn while a database keeps crashing.
func haveSameSuspect(a, b problem.Problem) bool {
	return a.Suspect != nil && b.Suspect != nil && a.Suspect.ID != "" && a.Suspect.ID == b.Suspect.ID
}

func hasSameAddress(a, b *problem.Probe) bool {
	return a.Name != "" && a.Name == b.Name && a.Port == b.Port
}

// meetsSameClosedPort recognises the sites of one proxy that has stopped.
func meetsSameClosedPort(a, b *problem.Probe) bool {
	areClosed := !a.Connects && !b.Connects && a.MayBeServerFault && b.MayBeServerFault
	return areClosed && a.Address.IsValid() && a.Address == b.Address && a.Port == b.Port && !a.NeedsProxy
}

// joinWorkers joins a service's idle background work with its workers' problems, and those with a part that has stopped.
func joinWorkers(services []deployed.Service, problems []problem.Problem) {
	for _, s := range services {
		isStoppedPart := func(p problem.Problem) bool { return p.ID.Has(problem.PartDown) && p.Subject.Name == s.Name }
		part := slices.IndexFunc(problems, isStoppedPart)
		work := indexOf(problems, problem.RoleDown.Of(s.Name))
		if part < 0 && work < 0 {
			continue
		}

		live := s.LiveContainers("")
		for i, p := range problems {
			at := slices.IndexFunc(live, func(c *docker.Container) bool { return c.ID == p.Subject.ID })
			if at < 0 {
				continue
			}

			if isWorker := (deployed.Role{Container: live[at]}).Called() != ""; isWorker && work >= 0 {
				problems[work].SharesAlert = append(problems[work].SharesAlert, p.ID)
			}
			if part >= 0 && p.Suspect != nil {
				problems[i].SharesAlert = append(p.SharesAlert, problems[part].ID)
			}
		}

		mayFollow := func(c *docker.Container) bool { return c.State != docker.Running && mayFollowFromOthers(c) }
		if part >= 0 && work >= 0 && slices.ContainsFunc(live, mayFollow) {
			blame(&problems[work], suspect{Problem: problems[part]}, true)
			problems[work].SharesAlert = append(problems[work].SharesAlert, problems[part].ID)
		}
	}
}

// FoldOutages sets Under on the problems that share an alert, so that lists show each outage once.
func FoldOutages(problems []problem.Problem) {
	partners := findPartners(problems)
	isFolded := map[int]bool{}
	for i := range problems {
		if partners[i] == nil || isFolded[i] {
			continue
		}

		outage := []int{i}
		isFolded[i] = true
		for next := 0; next < len(outage); next++ {
			for _, partner := range partners[outage[next]] {
				if !isFolded[partner] {
					isFolded[partner] = true
					outage = append(outage, partner)
				}
			}
		}

		head := slices.MinFunc(outage, func(a, b int) int { return compareAsHead(problems[a], problems[b]) })
		for _, member := range outage {
			if member != head && problems[head].SpeaksFor(problems[member]) {
				problems[member].Under = problems[head].ID
			}
		}
	}
	foldNamedWarnings(problems)
}

// foldNamedWarnings keeps a warning that a failing site names as its suspect from being listed twice. It shares no alert.
func foldNamedWarnings(problems []problem.Problem) {
	for _, site := range problems {
		if !site.IsFailingSite() || !site.IsListed() || site.Suspect == nil {
			continue
		}
		k := indexOf(problems, site.Suspect.ID)
		if k < 0 {
			continue
		}

		warning := &problems[k]
		headsOthers := slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Under == warning.ID })
		isEquallyKnown := (site.Acked == "") == (warning.Acked == "") && site.Planned == warning.Planned
		standsAlone := warning.IsListed() && len(warning.Members) <= 1 && !headsOthers
		if warning.Severity == problem.Warning && standsAlone && isEquallyKnown {
			warning.Under = site.ID
		}
	}
}

// findPartners returns the positions of the problems that may be listed together, in both directions. A failure
// of several hosts is more than one site's outage, and keeps its line.
func findPartners(problems []problem.Problem) map[int][]int {
	partners := map[int][]int{}
	mayFold := func(p problem.Problem) bool { return p.Cause == "" && len(p.Members) <= 1 && len(p.DarkHosts) <= 1 }
	for i, p := range problems {
		for _, id := range p.SharesAlert {
			k := indexOf(problems, id)
			if k < 0 || !mayFold(p) || !mayFold(problems[k]) {
				continue
			}

			if isEquallyKnown := (p.Acked == "") == (problems[k].Acked == "") && p.Planned == problems[k].Planned; isEquallyKnown {
				partners[i] = append(partners[i], k)
				partners[k] = append(partners[k], i)
			}
		}
	}
	return partners
}

// compareAsHead puts first what users get, and then the deepest cause. The ID keeps the choice steady.
func compareAsHead(a, b problem.Problem) int {
	rank := func(p problem.Problem) int {
		switch {
		case p.Probe != nil && !p.ID.Has(problem.UsersGetErrors):
			return 0
		case p.Probe != nil:
			return 1
		case p.ID.Has(problem.ServiceDown, problem.ServiceUnserved):
			return 2
		case p.Suspect != nil:
			return 5
		case p.ID.Has(problem.RoleDown):
			return 4
		}
		return 3
	}
	return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(rank(a), rank(b)), cmp.Compare(a.ID, b.ID))
}

// ListOutages is ListRoots without the problems that are listed under another.
func ListOutages(problems []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(ListRoots(problems), func(p problem.Problem) bool { return p.Under != "" })
}

// ListFolded returns the problems that are listed under one, with their effects. It leaves out the one that
// Before names already.
func ListFolded(head problem.Problem, problems []problem.Problem) (folded []problem.Problem) {
	for _, p := range problems {
		if p.Under != head.ID {
			continue
		}
		first := p.Singles()[0]
		isSuspect := head.Suspect != nil && head.Suspect.ID == first.ID
		isMentioned := head.Suspect == nil && strings.Contains(head.Before, ": "+suspect{Problem: first}.describe())
		if !isSuspect && !isMentioned {
			folded = append(folded, p)
		}
		for _, effect := range problems {
			if effect.Cause == p.ID {
				folded = append(folded, effect)
			}
		}
	}
	return folded
}
