package impact

import (
	"cmp"
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// unseenAfter is long enough for two further logins after a refused one.
const unseenAfter = 3 * time.Minute

// Unseen adds one critical problem if no monitored production host has been readable for a while. Each
// alone is only a warning then, because the fault may be this machine's. It comes after CutOff.
func Unseen(f *fleet.Fleet, s *watch.State, problems []Problem, quiet map[string]string, now time.Time) []Problem {
	if !slices.ContainsFunc(problems, IsSilence) {
		return problems
	}
	hosts, last := findUnseenHosts(f, s, quiet)
	if hosts == nil || now.Sub(last.Since) < unseenAfter {
		return problems
	}

	unseen := Problem{
		ID:       "ssh/unseen",
		System:   "hosts",
		Severity: Critical,
		Subject:  fleet.Target{Kind: KindHosts, Name: fleet.Fold(hosts)},
		Text:     "no production host can be read",
		Why:      fleet.Reason(last.Err),
		Do:       "check this machine's network, its SSH keys and the jump host",
		Since:    last.Since,
	}
	moved := map[string]string{}
	for _, p := range problems {
		if IsSilence(p) && fleet.IsProduction(p.Subject.Environment) {
			unseen.Subject.Environment = p.Subject.Environment
			moved[p.ID] = unseen.ID
			moved[cmp.Or(p.Cause, p.ID)] = unseen.ID
		}
	}

	pagesAlready := slices.ContainsFunc(problems, func(p Problem) bool {
		isOlderOutage := !p.Since.IsZero() && last.Since.Sub(p.Since) > unseenAfter // it may be acknowledged
		return moved[p.ID] != "" && p.Severity == Critical && !isOlderOutage
	})
	if len(moved) == 0 || pagesAlready {
		return problems
	}

	moveUnder(problems, moved)
	problems = append(problems, unseen)
	Sort(problems)
	return problems
}

// findUnseenHosts returns the production hosts that are not on hold, and the reading that failed last.
// It returns none if any production host answers.
func findUnseenHosts(f *fleet.Fleet, s *watch.State, quiet map[string]string) (hosts []string, last watch.Entry) {
	for _, h := range f.Hosts {
		e, isRead := s.Entry(survey.Name + "/" + h.Name)
		switch {
		case !isRead || !fleet.IsProduction(h.Environment):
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
