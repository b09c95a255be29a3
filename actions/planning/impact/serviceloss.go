package impact

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// servicesOn returns the effect on services of losing hosts.
func servicesOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, _ time.Time) (out []Loss) {
	away := map[string]bool{} // engines
	for _, e := range f.Engines {
		away[e.Name] = e.Host != "" && hosts[e.Host]
	}
	for _, svc := range Services(f, s) {
		if slices.ContainsFunc(svc.Engines, func(e string) bool { return away[e] }) {
			out = append(out, serviceLoss(&svc, away))
		}
	}
	return out
}

// serviceLoss returns how losing some of its engines would affect a service. Losing the
// last live copy in production blocks the plan, so causing an outage requires an override.
func serviceLoss(svc *Service, away map[string]bool) Loss {
	l := Loss{ID: "services/unknown", Level: "warn", Subject: svc.Name}
	if svc.Live == "" {
		l.Text = "it runs there, and its live colour is unknown: " + svc.Why
		return l
	}
	live := svc.Colour(svc.Live)
	left, gone := live.serving(func(p EngineColour) bool { return !away[p.Engine] }), live.serving(func(p EngineColour) bool { return away[p.Engine] })
	rel, _ := live.Release()
	what := strings.TrimSpace(fmt.Sprintf("%s %s", svc.Live, rel.Version))
	switch {
	case len(gone) > 0 && len(left) == 0:
		if fleet.IsProduction(svc.Environment) {
			l.Level = "block"
		}
		l.predicate, l.ID, l.Text = true, "services/outage", fmt.Sprintf("goes down: its only healthy live copy (%s) runs on %s", what, some(gone))
	case len(gone) > 0:
		l.ID, l.Text = "services/reduced", fmt.Sprintf("live %s runs there; all users move to %s", what, some(left))
	default:
		l.idle(svc, away)
	}
	return l
}

// idle handles hosts that run no containers of the live colour.
func (l *Loss) idle(svc *Service, away map[string]bool) {
	other := svc.Colour(svc.Live.Other())
	gone := other.serving(func(p EngineColour) bool { return away[p.Engine] })
	switch rel, _ := other.Release(); {
	case slices.ContainsFunc(other.Engines, func(p EngineColour) bool { return away[p.Engine] && (!p.Known || p.Err != nil) }):
		l.Text = "it may be running there: cannot read the engine"
	case len(gone) > 0 && svc.Share().Percent > 0:
		l.canaryLoss(svc, string(other.Colour)+" runs there")
	case len(gone) > 0 && svc.savedBy(other.Colour) != "":
		l.savedLoss(svc, other.Colour, string(other.Colour)+" runs there")
	case len(gone) > 0:
		l.ID, l.Text = "services/idle", fmt.Sprintf("no swap or rollback until the host is back: idle %s runs there", strings.TrimSpace(string(other.Colour)+" "+rel.Version))
	default:
		l.ID, l.Level, l.Text = "services/absent", "note", "it can be deployed there, but is not running there now"
	}
}

// savedLoss describes the loss of an idle colour that a proxy has saved as the live one.
func (l *Loss) savedLoss(svc *Service, c fleet.Colour, what string) {
	l.ID, l.Text = "services/saved", fmt.Sprintf("outage when proxy %s reloads: idle %s, and the saved config points to it", svc.savedBy(c), what)
	*l = l.advise("; first run ", advice.Action("service.settle", svc.Target()))
}

// Serving returns the engines on which the colour is known to be running and healthy.
func (c *ColourState) Serving() []string { return c.serving(func(EngineColour) bool { return true }) }

// serving is like Serving, but includes only the places for which the counts function
// returns true.
func (c *ColourState) serving(counts func(EngineColour) bool) (out []string) {
	for _, p := range c.Engines {
		one := ColourState{Colour: c.Colour, Engines: []EngineColour{p}}
		if up, _ := one.Up(); up && !p.Behind && counts(p) {
			out = append(out, p.Engine)
		}
	}
	return out
}

// LiveLoss returns one Loss for each service affected by losing the given containers, keyed
// by ID. effect describes what happens to them, such as "goes away".
func LiveLoss(list []Service, containers map[string]bool, effect string) (out []Loss) {
	takes := func(p EngineColour) bool {
		return p.Container != nil && containers[p.Container.ID] && p.Container.State == docker.Running &&
			!slices.ContainsFunc(p.More, func(c *docker.Container) bool { return !containers[c.ID] && c.State == docker.Running })
	}
	for i := range list {
		svc := &list[i]
		out = append(out, roleLoss(svc, containers, effect)...)
		for _, c := range []*ColourState{&svc.Blue, &svc.Green} {
			if !slices.ContainsFunc(c.Engines, takes) {
				continue
			}
			rel, _ := c.Release()
			l := Loss{ID: "services/unknown", Level: "warn", Subject: svc.Name}
			left := c.serving(func(p EngineColour) bool { return !takes(p) })
			name := strings.TrimSpace(string(c.Colour) + " " + rel.Version)
			switch {
			case svc.Live == "":
				l.Text = fmt.Sprintf("%s %s; the live colour is unknown: %s", name, effect, svc.Why)
			case svc.Share().To == c.Colour:
				l.canaryLoss(svc, name+" "+effect)
			case svc.Live != c.Colour && svc.savedBy(c.Colour) != "":
				l.savedLoss(svc, c.Colour, name+" "+effect)
			case svc.Live != c.Colour:
				l.ID, l.Level, l.Text = "services/idle", "note", fmt.Sprintf("idle %s %s: no swap or rollback to it afterwards", name, effect)
				l = l.advise(". To remove it cleanly: ", advice.Action("service.retire", svc.Target()))
			case len(left) > 0:
				l.ID, l.Text = "services/reduced", fmt.Sprintf("live %s %s here; all users move to %s", name, effect, some(left))
			default:
				if fleet.IsProduction(svc.Environment) {
					l.Level = "block"
				}
				l.ID, l.Text = "services/outage", fmt.Sprintf("outage: live %s %s and has no other copy; swap to the idle colour first", name, effect)
			}
			out = append(out, l)
		}
	}
	return out
}
