// Package servicerules finds the problems of services.
package servicerules

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Problems returns the problems of the services, worst first.
func Problems(list []deployed.Service) (out []problem.Problem) {
	for i := range list {
		s := &list[i]
		if s.InFirstDeploy { // it has no users yet, and the run reports its own failure
			continue
		}

		out = append(out, proxyProblems(s)...)
		out = append(out, restartProblems(s)...)
		out = append(out, machineProblems(s)...)
		if p, ok := canaryProblem(s); ok {
			out = append(out, p)
		}

		if s.InPlace && s.History.Change.Fault != "" {
			out = append(out, failingReturnProblems(s)...)
			continue
		}
		if s.InPlace && s.History.Change.IsUnfinished() {
			out = append(out, unfinishedChangeProblems(s)...)
			continue
		}
		out = append(out, stoppedPartProblems(s)...)
		out = append(out, liveColourProblems(s)...)
	}

	problem.Sort(out)
	return out
}

func newProblem(s *deployed.Service, id problem.ID, severity problem.Severity) problem.Problem {
	return problem.Problem{ID: id, Severity: severity, System: "services", Subject: s.Target()}
}

func proxyProblems(s *deployed.Service) (out []problem.Problem) {
	settle := advice.Action("service.settle", s.Target())
	for _, proxy := range s.Proxies {
		var p problem.Problem
		switch view := proxy.View; {
		case proxy.Missed != "":
			p = newProblem(s, problem.Services.Symptom("late").Of(proxy.Name, s.Name), problem.Critical)
			p.Text = fmt.Sprintf("proxy %s may still send users to %s, not %s", proxy.Name, proxy.Missed.Other(), proxy.Missed)
			p.Why = "it was unreachable during the swap"
			p.Advise("an open console or serve switches the proxy once it answers; otherwise run: %s", settle)
		case awaitsFile(s, proxy):
			continue
		case proxy.Err != nil:
			p = newProblem(s, problem.ProxySilent.Of(s.Name, proxy.Name), problem.Warning)
			p.Text = "proxy " + proxy.Name + " does not answer"
			if traffic.IsAboutContent(proxy.Err) {
				p.Text = "proxy " + proxy.Name + " cannot be read"
			} else if _, isMissing := errors.AsType[traffic.MissingFileError](proxy.Err); isMissing {
				p.Text = "its file for proxy " + proxy.Name + " is missing"
			}
			p.Why = proxy.Err.Error()
			p.Do = "Ringside keeps retrying; users may still be served"
		case view != nil && !view.Agrees():
			p = newProblem(s, problem.Services.Symptom("half").Of(proxy.Name, s.Name), problem.Critical)
			p.Text = fmt.Sprintf("reloading proxy %s would switch users from %s to %s", proxy.Name, cmp.Or(string(view.Live), view.LiveName), cmp.Or(string(view.Kept), view.KeptName))
			p.Why = "its running config and saved config differ"
			p.Advise("%s saves the live colour", settle)
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}

// liveColourProblems reports that no colour is live, or else what is wrong with the live release.
func liveColourProblems(s *deployed.Service) []problem.Problem {
	if slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return p.View == nil }) {
		return nil // the proxy's own problem
	}

	p := newProblem(s, problem.Services.Symptom("live").Of(s.Name), problem.Critical)
	p.Why = s.Why
	isProxyless := s.Headless() || s.OwnProxy.Part != ""
	lacksRelease := s.Colour(s.Live).Empty() && (s.Headless() || s.History.Releases == nil)

	switch {
	case slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return p.View.Unknown() }):
		p.Text = "the live colour is unknown"
		p.Advise("%s reloads the proxy", advice.Action("service.settle", s.Target()))
	case isProxyless && (s.Live == "" || lacksRelease):
		return nil // an engine's problem, or no release yet
	case s.Live == "":
		p.Text = "no colour is live on all proxies"
		p.Do = "resume or roll back the unfinished run on its machine, deploy again, or switch the proxy by hand"
	default:
		return slices.Concat(unprovenProblems(s), roleProblems(s), behindProblems(s), servingProblems(s), lostGuardProblems(s), bypassProblems(s))
	}
	return []problem.Problem{p}
}

// unprovenProblems reports a live release whose watch was cut short. During a canary, no watch is due yet.
func unprovenProblems(s *deployed.Service) []problem.Problem {
	if s.Unproven == "" || s.Share().Percent > 0 {
		return nil
	}

	p := newProblem(s, problem.Services.Symptom("unproven").Of(s.Name), problem.Warning)
	p.Text = "a swap did not finish, so the live release was not watched for errors"
	p.Why = "its run ended after it moved users"
	if s.Unfinished == s.Unproven && s.IsResumable {
		p.Do = "resume that run or roll it back"
	} else {
		p.Do = "deploy again, which tests it first; if it fails, run " + advice.Action("service.rollback", s.Target()).String()
	}
	return []problem.Problem{p}
}

// servingProblems reports a live colour that does not serve its users. If it is up, the idle one is judged too.
func servingProblems(s *deployed.Service) []problem.Problem {
	live := s.Colour(s.Live)
	isUnread := func(p deployed.EngineColour) bool { return p.Err != nil || !p.Known } // the engine's own problem
	if slices.ContainsFunc(live.Engines, isUnread) || s.IsNeverDeployed() {
		return nil
	}

	if s.Machines != nil {
		return liveGroupProblems(s)
	}
	if isUp, why := live.Up(); !isUp && !live.ServedByCompose() && !s.AwaitsFirstCheck(s.Live) {
		return []problem.Problem{downProblem(s, why)}
	}
	return append(findUnserved(s), idleColourProblems(s)...)
}

// canaryProblem returns the problem of a canary that no run is known to watch.
func canaryProblem(s *deployed.Service) (p problem.Problem, ok bool) {
	share := s.Share()
	if share.Percent == 0 || s.Running {
		return p, false
	}

	r, _ := s.Colour(share.To).Release()
	p = problem.Problem{
		ID:       problem.Services.Symptom("canary").Of(s.Name),
		Severity: problem.Warning,
		System:   "services",
		Subject:  s.Target(),
		Text:     fmt.Sprintf("%d %% of users are on the canary %s", share.Percent, strings.TrimSpace(string(share.To)+" "+r.Name())),
		Why:      "no known run is watching the canary for errors",
	}
	p.Advise("%s ends it at once", advice.Action("service.rollback", s.Target()))
	if s.Unfinished != "" {
		p.Severity = problem.Critical
		p.Text = p.Text + ", and no run is watching it for errors"
		p.Why = "its run was interrupted"
		p.Do = p.Do + ", or resume that run"
	}
	return p, true
}

// behindProblems returns the engines that answer again, but lack the live release.
func behindProblems(s *deployed.Service) (out []problem.Problem) {
	live := s.Colour(s.Live)
	cure := deployed.CatchUp(s.Service)
	for _, p := range live.Engines {
		if !p.Behind || !p.Known || p.Err != nil {
			continue
		}

		behind := problem.Problem{
			ID:       problem.Services.Symptom("behind").Of(p.Engine, s.Name),
			Severity: problem.Warning,
			System:   "services",
			Subject:  s.Target(),
			Text:     p.Engine + " gets no users: it lacks the live release",
			Why:      "the release was deployed without this engine",
			Do:       "catch up: " + cure.String(),
			Advice:   cure,
		}

		for _, server := range live.Record().TakenOut {
			if server.Engine == p.Engine && sendsUsersTo(s, server) {
				behind.Severity = problem.Critical
				behind.Text = "some users get an old release: " + server.Proxy + " uses " + p.Engine + " again"
			}
		}
		out = append(out, behind)
	}
	return out
}

func sendsUsersTo(s *deployed.Service, server record.Server) bool {
	serves := func(x traffic.Server) bool {
		return x.Name == server.Name && (x.State == traffic.Up || x.State == traffic.Unchecked)
	}
	return slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool {
		return p.Name == server.Proxy && p.View != nil && slices.ContainsFunc(p.View.Side(s.Live).Servers, serves)
	})
}

func stoppedPartProblems(s *deployed.Service) (out []problem.Problem) {
	if s.History.Restore.Unfinished {
		return nil // nothing may start on that data
	}

	for _, part := range s.Stopped {
		p := problem.Problem{
			ID:       problem.PartDown.Of(part.Engine, part.Part, s.Name),
			Severity: problem.Critical,
			System:   "services",
			Subject:  s.Target(),
			Why:      "the live release needs it",
		}

		trouble := "has stopped"
		switch c := part.Container; {
		case c == nil:
			trouble = "has no container"
			p.Advise("create it again: %s", deployed.CatchUp(s.Service).WithFlag("start-missing"))
		case c.State == docker.Paused:
			trouble = "is paused" + describePauser(s, c)
			p.Advise("put it on hold, or run %s", advice.Action("container.unpause", part.Target()))
		default:
			p.Since = c.Finished
			p.Advise("put it on hold, or run %s", advice.Action("container.start", part.Target()))
		}
		p.Text = fmt.Sprintf("its %s on %s %s", part.Part, part.Engine, trouble)
		out = append(out, p)
	}
	return out
}
