package impact

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// JoinSilences puts the silence of an engine or a proxy under that of its host, which is then as severe.
// It comes after Unseen.
func JoinSilences(f *fleet.Fleet, s *watch.State, problems []Problem) {
	moved := map[string]string{}
	for i := range problems {
		p := &problems[i]
		host := findHostOfSilence(f, *p)
		entry, isRead := s.Entry(survey.Name + "/" + host)
		if !isRead || p.Cause != "" {
			continue
		}

		if !IsSSHSilent(entry.Err) && !IsLoginRefused(entry.Err) {
			blameDocker(p, host, problems)
			continue
		}

		isHost := func(single Problem) bool { return single.Component() == Component{Kind: fleet.KindHost, Host: host} }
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

func isEngineSilence(p Problem) bool { return strings.HasPrefix(p.ID, "docker/unreachable/") }

// findHostOfSilence returns the host of a silent engine or proxy, and "" for any other problem.
func findHostOfSilence(f *fleet.Fleet, p Problem) string {
	if isEngineSilence(p) {
		return HostOf(f, p.Subject)
	}
	if path, isProxy := strings.CutPrefix(p.ID, "service/proxy/"); isProxy {
		service, _ := f.Service(p.Subject.Name)
		for _, proxy := range service.Traffic {
			if path == service.Name+"/"+proxy.Name {
				return proxy.SSH
			}
		}
	}
	return ""
}

// blameDocker is for an engine whose host lives. It often has the host's name, and must not read like its loss.
func blameDocker(engine *Problem, host string, problems []Problem) {
	if !isEngineSilence(*engine) {
		return
	}
	engine.Text = strings.Replace(engine.Text, "no answer", "Docker does not answer", 1)

	for _, p := range problems {
		for _, single := range p.Singles() {
			if c := single.Component(); c.Kind == fleet.KindUnit && c.Host == host && IsEngineUnit(c.Name) {
				engine.SharesAlert = append(engine.SharesAlert, p.ID)
			}
		}
	}
}
