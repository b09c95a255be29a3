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
	p.untilProbed("the alert", func(s tour.Sight) bool {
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
	p.untilProbed("the site", func(s tour.Sight) bool { return !slices.ContainsFunc(s.Problems, p.isOfStrickenSite) })
	p.say("", "The database runs, and users get answers again.")
}

func (p *player) isOfStrickenSite(x problem.Problem) bool {
	return x.IsFailingSite() && x.Service == p.stricken
}

// untilProbed is like until, but has the site probed meanwhile, so that the audience need not wait for its turn.
func (p *player) untilProbed(what string, ok func(tour.Sight) bool) {
	const every = 3 * time.Second
	var probed time.Time
	p.until(what, func(s tour.Sight) bool {
		if time.Since(probed) >= every {
			probed = time.Now()
			for _, site := range endpointrules.SitesOf(p.Env.Fleet, p.stricken) {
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
