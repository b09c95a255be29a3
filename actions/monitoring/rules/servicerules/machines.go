package servicerules

import (
	"cmp"
	"fmt"
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// machineProblems reports groups that cost money for nothing, and proxies that have the wrong addresses. A run
// that is at work on the service has both for a while.
func machineProblems(s *deployed.Service) (out []problem.Problem) {
	if s.Machines == nil || s.Running || !s.Blue.Engines[0].Known || s.Blue.Engines[0].Err != nil {
		return nil
	}

	for _, c := range fleet.Colours {
		for _, g := range s.Colour(c).Groups() {
			if p, isUnwanted := unwantedGroupProblem(s, g); isUnwanted {
				out = append(out, p)
			} else {
				out = append(out, slotProblems(s, g)...)
			}
		}
	}

	if s.Foreign != nil {
		var names []string
		for _, in := range s.Foreign {
			names = append(names, in.Name)
		}
		p := newProblem(s, problem.Services.Symptom("foreign").Of(s.Name), problem.Warning)
		p.Text = "instances have its tags, but are not its machines: " + human.Few(names, 3)
		p.Why = "they are copies, or were created for another proxy or environment; Ringside never uses or deletes them"
		p.Do = "delete them yourself, or remove their tag " + fleet.LabelService
		out = append(out, p)
	}
	return out
}

func unwantedGroupProblem(s *deployed.Service, g *record.Group) (p problem.Problem, isUnwanted bool) {
	colour := s.Colour(g.Colour)
	isRelease := g == colour.Group()
	isIdle := s.Live == g.Colour.Other() && s.Share().Percent == 0
	hasPassedGate := g.SwappedBy != "" || slices.ContainsFunc(s.History.Outcomes, func(o record.Outcome) bool {
		return o.Release == g.Run && o.Trial == record.Gate && !o.Failed
	})

	name := string(g.Colour) + " " + deployed.Recorded(g.Release).Name()
	retire := advice.Action("service.retire", s.Target())
	p = newProblem(s, problem.Services.Symptom("group").Of(g.Run, s.Name), problem.Warning)
	p.Since = g.At
	p.Why = "it gets no users, and any timers in it run"
	p.Advise("%s deletes it", retire)

	switch {
	case !isRelease:
		p.Text = name + " is a second group in its colour"
		p.Advise("once %s is idle, %s deletes both", g.Colour, retire)
	case isIdle && colour.Failed != "":
		p.Text = name + " " + colour.Failed.Verdict() + ", and still exists"
	case !hasPassedGate:
		p.Text = name + " is half created"
		p.Why = cmp.Or(deployed.DescribeShortage(g), "it has not passed its gate") + ", and no known run is at work on it"
		p.Advise("deploy the same image again, which completes it; or %s deletes it", retire)
	case isIdle && (deployed.DescribeShortage(g) != "" || hasEmptySlots(s, g.Colour)):
		p.Text = name + " is partly retired"
	case isIdle && s.History.WatchOf(g.Run) == record.WatchAwaited:
		p.Text = "the swap to " + name + " did not finish"
		p.Advise("deploy the same image again with --swap; or %s deletes it", retire)
	case isIdle && colour.Lingers != nil:
		p.Text = "idle " + name + " is past its hold of " + human.Span(s.Hold)
		p.Since = colour.Lingers.Since
		p.Advise("%s deletes it; after that you cannot roll back", retire)
	default:
		return p, false
	}
	p.Text += ": " + s.DescribeCost(g)
	return p, true
}

func hasEmptySlots(s *deployed.Service, c fleet.Colour) bool {
	return slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return p.View != nil && len(p.View.Side(c).Servers) == 0 })
}

// slotProblems are critical for a group that may have users.
func slotProblems(s *deployed.Service, g *record.Group) (out []problem.Problem) {
	severity := problem.Critical
	if s.Live == g.Colour.Other() && s.Share().Percent == 0 {
		severity = problem.Warning
	}

	for _, proxy := range s.Proxies {
		if proxy.View == nil || proxy.Err != nil {
			continue
		}

		side := proxy.View.Side(g.Colour)
		p := newProblem(s, problem.Services.Symptom("address").Of(proxy.Name, string(g.Colour), s.Name), severity)
		if p.Why = deployed.DescribeWrongSlots(side, g); p.Why != "" {
			p.Text = fmt.Sprintf("proxy %s has the wrong addresses for %s", proxy.Name, g.Colour)
		} else if p.Why = side.Unsaved; p.Why != "" {
			p.Text = fmt.Sprintf("restarting proxy %s would lose the addresses of %s", proxy.Name, g.Colour)
		} else {
			continue
		}
		p.Advise("%s sets and saves them", advice.Action("service.settle", s.Target()))
		out = append(out, p)
	}
	return out
}

// liveGroupProblems reports live machines that are missing or off. Before the first swap, users may be on servers
// that are not Ringside's.
func liveGroupProblems(s *deployed.Service) []problem.Problem {
	live := s.Colour(s.Live)
	isUp, why := live.Up()
	hasOtherServers := live.Empty() && !slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return !p.View.Side(s.Live).Serves() })
	if isUp || hasOtherServers {
		return findUnserved(s)
	}

	p := newProblem(s, problem.ServiceDown.Of(s.Name), problem.Critical)
	p.Text = fmt.Sprintf("%s is live but unhealthy: %s", s.Live, why)
	p.Why = "reported by its cloud"

	replicas := live.Replicas()
	off := slices.IndexFunc(replicas, func(r deployed.Replica) bool { return r.Status == string(cloud.Stopped) })
	switch isIdleReady, _ := s.Ready(s.Live.Other()); {
	case off >= 0:
		p.Advise("run %s", advice.Action("instance.start", replicas[off].Target))
	case isIdleReady:
		p.Advise("swap to the idle colour, which is healthy: %s", advice.Action("service.swap", s.Target()))
	case live.Empty():
		p.Advise("run %s", offerFirstDeploy(s))
	default:
		p.Advise("deploy it again: %s", deployed.CatchUp(s.Service))
	}
	return []problem.Problem{p}
}
