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

		if !liveness.IsSSHSilent(entry.Err) && !liveness.IsLoginRefused(entry.Err) {
			blameDocker(p, host, problems)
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

// blameDocker is for an engine whose host lives. It often has the host's name, and must not read like its loss.
func blameDocker(engine *problem.Problem, host string, problems []problem.Problem) {
	if !engine.ID.Has(problem.EngineSilent) {
		return
	}
	engine.Text = strings.Replace(engine.Text, "no answer", "Docker does not answer", 1)

	isItsDaemon := func(single problem.Problem) bool {
		c := single.Component()
		return c.Kind == fleet.KindUnit && c.Host == host && survey.IsEngineUnit(c.Name)
	}
	for i, p := range problems {
		switch {
		case !slices.ContainsFunc(p.Singles(), isItsDaemon):
		case p.Severity == problem.Warning && len(p.Singles()) == 1: // only critical problems can share an alert
			blame(engine, suspect{Problem: p.Singles()[0]}, true)
			problems[i].Cause = engine.ID
		default:
			engine.SharesAlert = append(engine.SharesAlert, p.ID)
		}
	}
}
