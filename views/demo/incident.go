package demo

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/console/tour"
)

// forgotten is the host on which somebody stops a daemon.
const forgotten = "sw107"

func incident(p *player) {
	p.say("", "An alert comes in from "+forgotten+". Watch Attention.")
	if resetServer(p); p.err == nil { // with a second node down, the stop would be blocked
		p.err = p.Faults.Hurry(true)
	}
	p.backstage("units.stop", p.daemon(), nil)
	p.idle(p.host(forgotten))
	p.Console.Refresh(survey.Name)

	var alert string
	p.until("the alert", func(s tour.Sight) bool {
		i := slices.IndexFunc(s.Problems, func(x problem.Problem) bool { return x.Advice != nil && slices.Contains(x.Advice.Targets, p.daemon()) })
		if i >= 0 {
			alert = string(s.Problems[i].ID)
		}
		return i >= 0
	})
	p.Console.Point(alert)
	p.pause()

	p.say("<", "shows what changed before it: somebody stopped the daemon.")
	p.press("<")
	p.pause()
	p.send(tea.KeyPressMsg{Code: tea.KeyEscape})

	p.say("J", "takes the next step on any problem: a fix, or the evidence.")
	p.Console.Point(alert)
	p.press("J")
	p.follow(p.confirm(), actions.Succeeded)
	p.Console.Refresh(survey.Name)
	p.say("", "The daemon runs again.")
}

func resetDaemon(p *player) {
	p.idle(p.host(forgotten))
	runs := p.Runner.Live()
	if slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return r.Kind == "units.stop" }) {
		p.backstage("units.start", p.daemon(), nil)
		p.idle(p.host(forgotten))
	}
}

func (p *player) daemon() fleet.Target {
	h, _ := p.Env.Fleet.Host(forgotten)
	return changes.UnitTarget(h, "swiftd")
}
