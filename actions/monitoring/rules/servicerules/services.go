// Package servicerules finds the problems of services.
package servicerules

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Problems returns the problems of the services, worst first.
func Problems(list []deployed.Service) (out []problem.Problem) {
	for i := range list {
		svc := &list[i]
		about := func(what string, severity problem.Severity, text, why, do string) {
			out = append(out, problem.Problem{ID: "service/" + what + "/" + svc.Name, Severity: severity, System: "services", Subject: svc.Target(), Text: text, Why: why, Do: do})
		}
		settle := advice.Action("service.settle", svc.Target())
		unsettled := func(what, text, why, do string) {
			about(what, problem.Critical, text, why, do)
			out[len(out)-1].Advice = settle
		}

		read := 0
		for _, p := range svc.Proxies {
			switch {
			case p.Missed != "":
				unsettled("late/"+p.Name, fmt.Sprintf("proxy %s may still send users to %s, not %s", p.Name, p.Missed.Other(), p.Missed),
					"it was unreachable during the swap", "Ringside will switch it once it answers, or run: "+settle.String())
			case p.Err != nil:
				out = append(out, problem.Problem{ID: "service/proxy/" + svc.Name + "/" + p.Name, Severity: problem.Warning, System: "services", Subject: svc.Target(),
					Text: "proxy " + p.Name + " does not answer", Why: p.Err.Error(), Do: "Ringside keeps retrying; users may still be served"})
			case p.View != nil && !p.View.Agrees():
				unsettled("half/"+p.Name, fmt.Sprintf("reloading proxy %s would switch users from %s to %s", p.Name, orName(p.View.Live, p.View.LiveName), orName(p.View.Kept, p.View.KeptName)),
					"its running config and saved config differ", settle.String()+" saves the live colour")
			}
			if p.View != nil {
				read++
			}
		}
		if p, ok := canaryProblem(svc); ok {
			out = append(out, p)
		}
		if svc.InPlace && svc.History.Change.IsUnfinished() {
			out = append(out, unfinishedChangeProblems(svc)...)
			continue
		}
		out = append(out, stoppedPartProblems(svc)...)
		if read < len(svc.Proxies) {
			continue
		}
		if slices.ContainsFunc(svc.Proxies, func(p deployed.ProxyState) bool { return p.View.Unknown() }) {
			unsettled("live", "the live colour is unknown", svc.Why, settle.String()+" reloads the proxy")
			continue
		}
		lacksRelease := svc.Colour(svc.Live).Empty() && (svc.Headless() || svc.History.Releases == nil)
		if isProxyless := svc.Headless() || svc.OwnProxy.Part != ""; isProxyless && (svc.Live == "" || lacksRelease) {
			continue // an engine problem, or no release yet
		}
		if svc.Live == "" {
			about("live", problem.Critical, "no colour is live on all proxies", svc.Why, "resume or roll back the unfinished run, or switch the proxy by hand")
			continue
		}
		if svc.Unproven != "" && svc.Share().Percent == 0 {
			about("unproven", problem.Warning, "a swap did not finish, so the live release was not watched for errors", "run "+svc.Unproven+" ended after it moved users", "resume that run or roll it back")
		}
		out = slices.Concat(out, roleProblems(svc), behindProblems(svc))
		c := svc.Colour(svc.Live)
		if slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool { return p.Err != nil || !p.Known }) {
			continue // already reported as an engine problem
		}
		if svc.IsNeverDeployed() {
			continue
		}
		if ok, why := c.Up(); !ok && !c.ServedByCompose() {
			out = append(out, downProblem(svc, why))
			continue
		}
		out = append(out, findUnserved(svc)...)
		out = append(out, idleColourProblems(svc)...)
	}
	problem.Sort(out)
	return out
}

func orName(c fleet.Colour, name string) string {
	if c != "" {
		return string(c)
	}
	return name
}

// canaryProblem returns the problem of a canary that no run is known to watch.
func canaryProblem(s *deployed.Service) (p problem.Problem, ok bool) {
	share := s.Share()
	if share.Percent == 0 || s.Running {
		return p, false
	}
	r, _ := s.Colour(share.To).Release()
	p = problem.Problem{ID: "service/canary/" + s.Name, Severity: problem.Warning, System: "services", Subject: s.Target(),
		Text: fmt.Sprintf("%d %% of users are on the canary %s", share.Percent, strings.TrimSpace(string(share.To)+" "+r.Version)),
		Why:  "no run in Ringside's records is watching it"}
	p.Advise("%s ends it at once", advice.Action("service.rollback", s.Target()))
	if s.Unfinished != "" {
		p.Severity, p.Text = problem.Critical, p.Text+", and no run is watching it"
		p.Why, p.Do = "run "+s.Unfinished+" was interrupted", p.Do+", or resume that run"
	}
	return p, true
}

// behindProblems returns the engines that answer again, but lack the live release.
func behindProblems(s *deployed.Service) (out []problem.Problem) {
	live, cure := s.Colour(s.Live), deployed.CatchUp(s.Service)
	for _, p := range live.Engines {
		if !p.Behind || !p.Known || p.Err != nil {
			continue
		}

		behind := problem.Problem{ID: "service/behind/" + p.Engine + "/" + s.Name, Severity: problem.Warning, System: "services", Subject: s.Target(),
			Text: p.Engine + " gets no users: it lacks the live release", Why: "the release was deployed without this engine", Do: "catch up: " + cure.String(), Advice: cure}
		for _, server := range live.Record().TakenOut {
			if server.Engine == p.Engine && sendsUsersTo(s, server) {
				behind.Severity, behind.Text = problem.Critical, "some users get an old release: "+server.Proxy+" uses "+p.Engine+" again"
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
			ID:       "service/part-down/" + part.Engine + "/" + part.Part + "/" + s.Name,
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
