package servicerules

import (
	"fmt"
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/traffic/dynamic"
)

// lostGuardProblems reports a live site whose router lacks a login or an address list of its labels.
func lostGuardProblems(s *deployed.Service) (out []problem.Problem) {
	live := s.Colour(s.Live)
	project := dynamic.Project{Web: s.Compose.Service, Names: s.Routing.Names, Labels: dynamic.Labels{}}
	for _, c := range s.Members {
		project.Labels[c.Service] = c.Labels
	}
	for _, at := range live.Engines {
		if at.Container != nil {
			project.Labels[project.Web] = at.Container.Labels
		}
	}
	if !project.Labels.MayGuard() {
		return nil
	}

	for i, proxy := range s.Proxies {
		if proxy.Rates == nil || !proxy.Rates.Access.IsKnown() {
			continue
		}
		access := proxy.Rates.Access
		lost := access.FindLostNow(project)
		if live.Record().KeepsGuards { // its plan could read more definitions, such as those on other containers
			lost = slices.DeleteFunc(lost, func(g dynamic.LostGuard) bool { return !g.IsCertain() })
		}
		if len(lost) == 0 {
			continue
		}

		p := newProblem(s, problem.Services.Symptom("unguarded").Of(proxy.Name, s.Name), problem.Warning)
		p.Text = "the site may be open to everyone"
		if slices.ContainsFunc(lost, dynamic.LostGuard.IsCertain) {
			p.Severity = problem.Critical
			p.Text = "the site is open to everyone, although its labels guard it"
		}
		p.Why = sanitize.Line("its router lacks " + dynamic.DescribeLoss(lost))

		lines := access.AdviseRouters(lost)
		if s.Traffic[i].Traefik.Create {
			lines = access.AdviseShipping(lost)
		}
		p.Do = sanitize.Line(lines) + "; or else remove the label; then deploy"
		out = append(out, p)
	}
	return out
}

// bypassProblems reports a guarded site whose live containers anyone can reach without the proxy.
func bypassProblems(s *deployed.Service) []problem.Problem {
	isUnguarded := func(proxy deployed.ProxyState) bool { return proxy.Rates == nil || !proxy.Rates.Access.GuardsSite() }
	if len(s.Proxies) == 0 || slices.ContainsFunc(s.Proxies, isUnguarded) {
		return nil
	}

	var open []string
	for _, at := range s.Colour(s.Live).Engines {
		number := s.Ports.On(at.Engine).Port(s.Live)
		isOpen := func(p docker.Port) bool { return int(p.Public) == number && compose.IsOpenAddress(p.IP) }
		if at.Container != nil && slices.ContainsFunc(at.Container.Ports, isOpen) {
			open = append(open, fmt.Sprintf("port %d on %s", number, at.Engine))
		}
	}
	if open == nil {
		return nil
	}

	p := newProblem(s, problem.Services.Symptom("bypassed").Of(s.Name), problem.Warning)
	p.Text = "visitors may get round its login or address list"
	p.Why = "everyone who can reach " + human.Some(open) + " gets the site without the proxy; Docker's ports bypass ufw"
	p.Do = "under ports:, set ip to a private address, change the proxy's servers to match, and deploy; if a firewall in front closes those ports, acknowledge this"
	return []problem.Problem{p}
}
