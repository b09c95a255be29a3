package servicerules

import (
	"errors"
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// AdviseFirstDeploys replaces the advice for a failing site whose service has never been deployed, or is
// in its first deploy. One that has answered before stays critical, since a server that has lost its containers
// and volumes looks the same.
func AdviseFirstDeploys(problems []problem.Problem, services []deployed.Service) {
	for i := range problems {
		p := &problems[i]
		at := slices.IndexFunc(services, func(s deployed.Service) bool { return s.Name == p.Service })
		if at < 0 || !p.IsFailingSite() {
			continue
		}

		s := &services[at]
		if s.InFirstDeploy && p.Probe.IsNew {
			p.Severity = problem.Warning
			p.Why = p.Text
			p.Text = p.Service + " is not live yet"
			p.Do = "wait for its first deploy, which is running"
			p.Advice = nil
			continue
		}
		if s.InFirstDeploy || !AwaitsFirstDeploy(s) {
			continue
		}

		p.Why = p.Service + " is not deployed yet"
		if p.Probe.IsNew {
			p.Severity = problem.Warning
			p.Why = p.Text
			p.Text = p.Service + " is not deployed yet"
		}
		p.Advise("run %s", offerFirstDeploy(s))
	}
}

func offerFirstDeploy(s *deployed.Service) *advice.Advice {
	if s.Machines != nil {
		return advice.Action("service.deploy", s.Target()).With("image", deployed.NewestImage).WithFlag("swap")
	}
	if s.FromCompose {
		return advice.Action("service.deploy", s.Target()).With("image", deployed.ComposeImage).WithFlag("swap").WithFlag("start-missing")
	}
	return advice.Action("service.deploy", s.Target()).Needing("image").WithFlag("swap").WithFlag("start-missing")
}

// awaitsFile reports whether a proxy only lacks the file that the first deploy will write.
func awaitsFile(s *deployed.Service, proxy deployed.ProxyState) bool {
	_, isMissing := errors.AsType[traffic.MissingFileError](proxy.Err)
	getsFile := func(t fleet.Traffic) bool { return t.Name == proxy.Name && t.Traefik != nil && t.Traefik.Create }
	return isMissing && slices.ContainsFunc(s.Traffic, getsFile) && AwaitsFirstDeploy(s)
}

// AwaitsFirstDeploy reports whether all engines were read, and none has a trace of the service.
func AwaitsFirstDeploy(s *deployed.Service) bool {
	mayHaveIt := func(on deployed.EngineColour) bool {
		isRead := on.Known && on.Err == nil
		return !isRead || on.LeadReplica() != nil || on.Unadopted != nil
	}
	return s.History.Releases == nil && !slices.ContainsFunc(slices.Concat(s.Blue.Engines, s.Green.Engines), mayHaveIt)
}
