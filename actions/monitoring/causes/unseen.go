package causes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/liveness"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// unseenAfter is long enough for two further logins after a refused one.
const unseenAfter = 3 * time.Minute

// GroupIfFleetIsUnseen adds one critical problem if no monitored production host has been readable for a while. Each
// alone is only a warning then, because the fault may be this machine's. If engines or sites fell
// silent with them, it does not wait, since each of those would page.
func GroupIfFleetIsUnseen(f *fleet.Fleet, s *watch.State, problems []problem.Problem, quiet map[string]string, now time.Time) []problem.Problem {
	var known time.Time // the timeline recalls it while any of its hosts is silent
	if i := indexOf(problems, problem.FleetUnseen.Alone()); i >= 0 {
		known = problems[i].Since
		problems = slices.Delete(problems, i, i+1)
	}

	if !slices.ContainsFunc(problems, problem.Problem.IsSilence) {
		return problems
	}

	hosts, last := findUnseenHosts(f, s, quiet)
	if hosts == nil {
		return problems
	}

	last.Since = watch.Earlier(known, last.Since)

	unseen := problem.Problem{
		ID:       problem.FleetUnseen.Alone(),
		System:   "hosts",
		Severity: problem.Critical,
		Subject:  fleet.Target{Kind: problem.KindHosts, Name: fleet.Fold(hosts)},
		Text:     "no production host can be read",
		Why:      fleet.Reason(last.Err),
		Do:       "check this machine's network, its SSH keys and the jump host",
		Since:    last.Since,
	}

	isCutOff := len(hosts) > 1 && !answersAny(s, survey.SourceOf(""))
	moved := newCauses{}
	for _, p := range problems {
		isProduction := p.IsSilence() && fleet.IsProduction(p.Subject.Environment)
		if isProduction {
			unseen.Subject.Environment = p.Subject.Environment
		}
		if isProduction || (isCutOff && isOutOfReach(s, p, last)) {
			moved[p.ID] = unseen.ID
			moved[cmp.Or(p.Cause, p.ID)] = unseen.ID
		}
	}

	pages := 0
	for _, p := range problems {
		isOlderOutage := !p.Since.IsZero() && last.Since.Sub(p.Since) > unseenAfter // it may be acknowledged
		wouldPage := p.Severity == problem.Critical && p.Cause == ""
		if moved[p.ID] == "" || !wouldPage || isOlderOutage {
			continue
		}

		explainsIt := !p.ID.Has(problem.EngineSilent) && !p.ID.Has(problem.JumpFails) && !isOutOfReach(s, p, last)
		if explainsIt || len(hosts) == 1 {
			return problems
		}
		pages++
	}

	onlyJumpPages := pages == 1 && slices.ContainsFunc(problems, func(p problem.Problem) bool {
		return p.ID.Has(problem.JumpFails) && p.Severity == problem.Critical && moved[p.ID] != ""
	})

	mayWait := pages == 0 && known.IsZero() && now.Sub(last.Since) < unseenAfter
	if len(moved) == 0 || mayWait || onlyJumpPages {
		return problems
	}

	moveUnder(problems, moved)
	problems = append(problems, unseen)
	problem.Sort(problems)
	return problems
}

// isOutOfReach reports whether a problem would follow if this machine had lost its network. lastHost is
// the reading of the host that failed last.
func isOutOfReach(s *watch.State, p problem.Problem, lastHost watch.Entry) bool {
	switch {
	case !liveness.IsSSHSilent(lastHost.Err): // the network works
		return false
	case p.IsUnreachableSite(): // one that fails later proves that it could still be reached
		return BeganTogether(p, problem.Problem{Since: lastHost.Since})
	case p.Subject.Kind == fleet.KindCluster:
		return !answersAny(s, swift.NodeSource(p.Subject.Name, ""))
	}

	return p.IsSilence() || p.ID.Has(problem.ProxySilent, problem.BMCSilent, problem.HostGone, problem.TeamUnreachable)
}

// answersAny reports whether the latest poll of any source with the prefix has succeeded.
func answersAny(s *watch.State, prefix string) bool {
	for e := range s.All() {
		if e.Err == nil && strings.HasPrefix(e.Source, prefix) {
			return true
		}
	}
	return false
}

// findUnseenHosts returns the production hosts that are not on hold, and the reading that failed last.
// It returns none if any production host answers.
func findUnseenHosts(f *fleet.Fleet, s *watch.State, quiet map[string]string) (hosts []string, last watch.Entry) {
	for _, h := range f.Hosts {
		_, e := survey.Latest(s, h.Name)
		switch {
		case !e.Heard || !fleet.IsProduction(h.Environment):
		case e.Err == nil:
			return nil, last
		case quiet[h.Name] == "":
			hosts = append(hosts, h.Name)
			if e.Since.After(last.Since) {
				last = e
			}
		}
	}
	return hosts, last
}

// RateUnprobed makes it critical if a production endpoint could not be probed for a while: when its name
// servers fail, users cannot reach it either. The problems must already have their Since.
func RateUnprobed(problems []problem.Problem, now time.Time) {
	for i := range problems {
		p := &problems[i]
		isUnprobed := p.Probe != nil && p.ID.Has(problem.SiteUnprobed) && !p.Probe.NeedsProxy
		if isUnprobed && fleet.IsProduction(p.Subject.Environment) && now.Sub(p.Since) >= unseenAfter {
			p.Severity = problem.Critical
		}
	}
}
