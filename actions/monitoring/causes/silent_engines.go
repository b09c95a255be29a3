package causes

import (
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/liveness"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// JoinSilences puts the silence of an engine or a proxy under that of its host, which is then as severe.
func JoinSilences(f *fleet.Fleet, s *watch.State, problems []problem.Problem) {
	moved := newCauses{}
	for i := range problems {
		p := &problems[i]
		host := findHostOfSilence(f, *p)
		_, entry := survey.Latest(s, host)
		if !entry.Heard || p.Cause != "" {
			continue
		}

		hostAnswers := !liveness.IsSSHSilent(entry.Err) && !liveness.IsLoginRefused(entry.Err)
		if hostAnswers && p.ID.Has(problem.EngineSilent) {
			p.Text = strings.Replace(p.Text, "no answer", "Docker does not answer", 1) // it often has its host's name
			joinEngineToItsDaemon(p, host, problems)
		}
		if hostAnswers {
			continue
		}

		isHost := func(single problem.Problem) bool {
			return single.Component() == problem.Component{Kind: fleet.KindHost, Host: host}
		}

		for k := range problems {
			cause := &problems[k]
			if member := slices.IndexFunc(cause.Members, isHost); member >= 0 && cause.Cause == "" {
				cause.Severity = max(cause.Severity, p.Severity)
				cause.Members = slices.Clone(cause.Members)
				cause.Members[member].Severity = cause.Severity
				moved[p.ID] = cause.ID
			}
		}
	}

	if len(moved) > 0 {
		moveUnder(problems, moved)
	}
}

// findHostOfSilence returns the host of a silent engine or proxy, and "" for any other problem.
func findHostOfSilence(f *fleet.Fleet, p problem.Problem) string {
	if p.ID.Has(problem.EngineSilent) {
		return f.HostOf(p.Subject)
	}
	if p.ID.Has(problem.ProxySilent) {
		service, _ := f.Service(p.Subject.Name)
		for _, proxy := range service.Traffic {
			if p.ID == problem.ProxySilent.Of(service.Name, proxy.Name) {
				return proxy.SSH
			}
		}
	}
	return ""
}

// joinEngineToItsDaemon makes one alert of a silent engine and the problem of Docker's unit on its host.
func joinEngineToItsDaemon(engine *problem.Problem, host string, problems []problem.Problem) {
	isItsDaemon := func(single problem.Problem) bool {
		c := single.Component()
		return c.Kind == fleet.KindUnit && c.Host == host && survey.IsEngineUnit(c.Name)
	}

	for i, daemon := range problems {
		members := daemon.Singles()
		if !slices.ContainsFunc(members, isItsDaemon) {
			continue
		}

		// Only critical problems can share an alert, so a warning is listed under the engine instead.
		if isLoneWarning := daemon.Severity == problem.Warning && len(members) == 1; isLoneWarning {
			blame(engine, suspect{Problem: members[0]}, true)
			problems[i].Cause = engine.ID
		} else {
			engine.SharesAlert = append(engine.SharesAlert, daemon.ID)
		}
	}
}
