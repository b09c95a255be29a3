package causes

import (
	"errors"
	"strings"
	"sync"

	"ringside/actions/problem"
	"ringside/actions/reading/liveness"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// GroupUnderJumpHosts puts the problems that a failed jump host causes under one problem.
func GroupUnderJumpHosts(f *fleet.Fleet, s *watch.State, problems []problem.Problem) []problem.Problem {
	causes := map[string]*problem.Problem{} // by jump host
	moved := newCauses{}

	deadProxies := sync.OnceValue(func() map[string]bool { return findDeadProxies(f, s) })
	for _, p := range problems {
		err := readingErrorOf(s, p)
		way := ssh.WayOf(err)
		isCutOff := way.Broken || (way.Unproven && deadProxies()[way.Via])
		if !isCutOff || p.Cause != "" {
			continue
		}

		cause := causes[way.Via]
		if cause == nil {
			cause = &problem.Problem{ID: problem.JumpFails.Of(way.Via), System: "hosts", Text: "jump host fails; hosts behind it unknown"}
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
			cause.Subject = fleet.Target{Kind: problem.KindHosts, Name: way.Via, Site: p.Subject.Site, Environment: p.Subject.Environment}
		}
		cause.Since = watch.Earlier(cause.Since, p.Since)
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
	problem.Sort(problems)
	return problems
}

// findDeadProxies judges the hops that Ringside cannot ask, such as that of a ProxyCommand. One
// counts as dead if many hosts are silent behind it, and none answers.
func findDeadProxies(f *fleet.Fleet, s *watch.State) map[string]bool {
	silent := map[string]int{}
	answers := map[string]bool{}
	for i := range f.Hosts {
		facts, e := survey.Latest(s, f.Hosts[i].Name)
		switch {
		case liveness.IsSSHSilent(e.Err) && fleet.TroubleOf(e.Err) != ssh.Refused:
			silent[ssh.WayOf(e.Err).Via]++
		case e.Err != nil:
			answers[ssh.WayOf(e.Err).Via] = true
		case facts != nil:
			answers[facts.Way.Via] = true
		}
	}

	dead := map[string]bool{}
	for via, hosts := range silent {
		dead[via] = hosts >= liveness.ManySilent && !answers[via]
	}
	return dead
}

// readingErrorOf returns the error of the reading that a problem is about, or nil.
func readingErrorOf(s *watch.State, p problem.Problem) error {
	var entry watch.Entry
	single := p.Singles()[0]
	switch id := single.ID.Parse(); id.Symptom {
	case problem.HostSilent:
		_, entry = survey.Latest(s, single.Subject.Name)
	case problem.EngineSilent:
		_, entry = docker.Latest(s, single.Subject.Name)
	case problem.ProxySilent:
		service, proxy, _ := strings.Cut(id.Subject, "/")
		_, entry = traffic.Latest(s, service, proxy)
	}
	return entry.Err
}
