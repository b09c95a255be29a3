package impact

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// ManySilent is the number of hosts from which a shared cause is likelier than a hang of each.
const ManySilent = 3

// silentTogether is how far apart the polls may notice one event.
const silentTogether = 2 * survey.Interval

// groupSilent folds the hung hosts of a site and an environment that fell silent together. It also
// returns the group's ID for the ID of each member.
func groupSilent(hung []Problem) (out []Problem, grouped map[string]string) {
	var sets [][]Problem
	for _, p := range hung {
		i := slices.IndexFunc(sets, func(set []Problem) bool {
			first := set[0]
			samePlace := first.Subject.Site == p.Subject.Site && first.Subject.Environment == p.Subject.Environment
			return samePlace && first.Since.Sub(p.Since).Abs() <= silentTogether
		})
		if i < 0 {
			sets = append(sets, []Problem{p})
		} else {
			sets[i] = append(sets[i], p)
		}
	}

	grouped = map[string]string{}
	for _, set := range sets {
		if len(set) < ManySilent {
			out = append(out, set...)
			continue
		}

		group := silentGroup(set)
		out = append(out, group)
		for _, p := range set {
			grouped[p.ID] = group.ID
		}
	}
	return out, grouped
}

func silentGroup(members []Problem) Problem {
	group := Problem{System: "bmc", Subject: members[0].Subject, Members: members,
		Text: fmt.Sprintf("%d hosts stopped answering together", len(members)),
		Why:  "they are powered on, and it is unlikely that all of them hang",
		Do:   "check this machine's load and the network first"}

	var names []string
	for i := range members {
		p := &members[i]
		p.Text = "stopped answering together with other hosts"
		p.Do = group.Do
		p.Advice = nil

		names = append(names, p.Subject.Name)
		group.Severity = max(group.Severity, p.Severity)
		group.Since = earlier(group.Since, p.Since)
	}

	slices.Sort(names)
	group.ID = HungProblem + "together/" + names[0]
	group.Subject.Kind = KindHosts
	group.Subject.Name = fleet.Fold(names)
	return group
}

// JumpProblem begins the ID of a failed jump host's problem.
const JumpProblem = "ssh/jump/"

// CutOff puts the problems that a failed jump host causes under one problem. It comes after Hung.
func CutOff(f *fleet.Fleet, s *watch.State, problems []Problem) []Problem {
	causes := map[string]*Problem{} // by jump host
	moved := map[string]string{}

	deadProxies := sync.OnceValue(func() map[string]bool { return findDeadProxies(s) })
	for _, p := range problems {
		err := readingErrorOf(s, p)
		way := ssh.WayOf(err)
		isCutOff := way.Broken || way.Unproven && deadProxies()[way.Via]
		if !isCutOff || p.Cause != "" {
			continue
		}

		cause := causes[way.Via]
		if cause == nil {
			cause = &Problem{ID: JumpProblem + way.Via, System: "hosts", Text: "jump host fails; hosts behind it unknown"}
			if !way.Broken {
				cause.Text = "no host answers through it; hosts behind it unknown"
			}
			if e, ok := errors.AsType[*fleet.Error](err); ok {
				cause.Why = e.Why
				cause.Do = e.Hint
			}
			causes[way.Via] = cause
		}
		if p.Severity > cause.Severity {
			cause.Severity = p.Severity
			cause.Subject = fleet.Target{Kind: KindHosts, Name: way.Via, Site: p.Subject.Site, Environment: p.Subject.Environment}
		}
		cause.Since = earlier(cause.Since, p.Since)
		moved[p.ID] = cause.ID
	}
	if len(causes) == 0 {
		return problems
	}

	for _, p := range problems { // the jump host may be in the fleet itself
		if hosts := silentHostsOf(f, p); len(hosts) == 1 && causes[hosts[0]] != nil {
			moved[p.ID] = causes[hosts[0]].ID
		}
	}
	moveUnder(problems, moved)
	for _, cause := range causes {
		problems = append(problems, *cause)
	}
	Sort(problems)
	return problems
}

// findDeadProxies judges the hops that Ringside cannot ask, such as that of a ProxyCommand. One
// counts as dead if many hosts are silent behind it, and none answers.
func findDeadProxies(s *watch.State) map[string]bool {
	silent, answers := map[string]int{}, map[string]bool{}
	for e := range s.All() {
		facts, _ := e.Facts.(*survey.Facts)
		switch {
		case !strings.HasPrefix(e.Source, survey.Name+"/"):
		case IsSSHSilent(e.Err) && fleet.TroubleOf(e.Err) != ssh.Refused:
			silent[ssh.WayOf(e.Err).Via]++
		case e.Err != nil:
			answers[ssh.WayOf(e.Err).Via] = true
		case facts != nil:
			answers[facts.Way.Via] = true
		}
	}

	dead := map[string]bool{}
	for via, hosts := range silent {
		dead[via] = hosts >= ManySilent && !answers[via]
	}
	return dead
}

// readingErrorOf returns the error of the reading that a problem is about, or nil.
func readingErrorOf(s *watch.State, p Problem) error {
	var source string
	switch single := p.Singles()[0]; {
	case strings.HasPrefix(single.ID, "ssh///"+survey.KindSSH+"/"):
		source = survey.Name + "/" + single.Subject.Name
	case single.Subject.Kind == fleet.KindEngine && unanswered(single):
		source = "docker/" + single.Subject.Name
	case strings.HasPrefix(single.ID, "service/proxy/"):
		source = "traffic/" + strings.TrimPrefix(single.ID, "service/proxy/")
	}

	e, _ := s.Entry(source)
	return e.Err
}
