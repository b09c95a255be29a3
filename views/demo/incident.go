package demo

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/console/tour"
	"ringside/views/screen"
)

// incident follows an outage from a site, through its application, to its database.
func incident(p *player) {
	p.say("", "Somebody stops a container by hand. Watch Attention.")
	if p.err == nil {
		p.Faults.SetRunning(p.engine, p.database, false)
	}

	var alert problem.ID
	p.untilProbed("the alert", p.stricken, func(s tour.Sight) bool {
		for _, x := range s.Problems {
			if p.isOfStrickenSite(x) && x.Suspect != nil {
				alert = x.ID
			}
		}
		return alert != ""
	})
	p.Console.Point(string(alert))
	p.say("", "The site fails. Ringside names the likely cause below it.")
	p.pause()

	service := target(p.Env.Fleet.Services, p.stricken, fleet.Service.Target)
	p.send(screen.Logs{service})
	p.say("l", "shows the application's log: it cannot reach its database.")
	p.pause()

	p.say("J", "continues to the cause, and plans to start the database.")
	p.press("J")
	p.follow(p.confirm(), actions.Succeeded)
	p.Console.Clear()
	p.untilProbed("the site", p.stricken, func(s tour.Sight) bool { return !slices.ContainsFunc(s.Problems, p.isOfStrickenSite) })
	p.say("", "The database runs, and users get answers again.")
}

// lateFailure follows an alarm to the deploy behind it, and rolls that back.
func lateFailure(p *player) {
	isOfItsSite := func(x problem.Problem) bool { return x.IsFailingSite() && x.Service == p.swapped }
	itsPage := screen.Go{Screen: "services", Subject: p.service().Key(), Open: "detail"}

	p.send(itsPage)
	p.say("D", "deploys and swaps. This release passes every test, and its watch.")
	p.send(screen.Act{Action: "service.deploy", Targets: []fleet.Target{p.service()}, Args: actions.Args{"image": treacherous, "swap": "true"}})
	p.follow(p.confirm(), actions.Succeeded)

	p.Console.Clear()
	p.say("", "Later, customers begin to pay. Watch Attention.")
	if p.err == nil {
		p.Faults.FailUsers(treacherous)
	}
	var alert problem.ID
	p.untilProbed("the alarm", p.swapped, func(s tour.Sight) bool {
		if i := slices.IndexFunc(s.Problems, func(x problem.Problem) bool { return isOfItsSite(x) && x.IsListed() }); i >= 0 {
			alert = s.Problems[i].ID
		}
		return alert != ""
	})
	p.Console.Point(string(alert))
	p.say("", "Users get errors. Nothing has crashed, and every health check passes.")
	p.pause()

	p.say("#", "shows what is different: the deploy, and a new error in its log.")
	p.press("#")
	p.pause()

	p.say("b", "rolls back.")
	p.press("b")
	p.follow(p.confirm(), actions.Succeeded)
	p.Console.Clear()
	p.send(itsPage)
	p.untilProbed("the site", p.swapped, func(s tour.Sight) bool { return !slices.ContainsFunc(s.Problems, isOfItsSite) })
	p.say("", "The errors have ended, and the graph recovers.")
}

func (p *player) isOfStrickenSite(x problem.Problem) bool {
	return x.IsFailingSite() && x.Service == p.stricken
}

// untilProbed is like until, but has a service's sites probed meanwhile, so that the audience need not wait for its turn.
func (p *player) untilProbed(what, service string, ok func(tour.Sight) bool) {
	const every = 3 * time.Second
	var probed time.Time
	p.until(what, func(s tour.Sight) bool {
		if time.Since(probed) >= every {
			probed = time.Now()
			for _, site := range endpointrules.SitesOf(p.Env.Fleet, service) {
				p.Console.Refresh(site.Source())
			}
		}
		return ok(s)
	})
}

func resetDatabase(p *player) {
	p.Faults.SetRunning(p.engine, p.database, true)
	p.wait(p.engine+" to be read", func() bool {
		facts, _ := docker.Latest(p.Env.State(), p.engine)
		return facts != nil
	})
}
