package impact

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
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
	for _, svc := range deployed.Services(f, s) {
		if slices.ContainsFunc(svc.Engines, func(e string) bool { return away[e] }) {
			out = append(out, serviceLoss(&svc, away))
		}
	}
	return out
}

// serviceLoss returns how losing some of its engines would affect a service. Losing the
// last live copy in production blocks the plan, so causing an outage requires an override.
func serviceLoss(svc *deployed.Service, away map[string]bool) Loss {
	l := Loss{ID: "services/unknown", Level: "warn", Subject: svc.Name}
	if svc.Live == "" {
		l.Text = "it runs there, and its live colour is unknown: " + svc.Why
		return l
	}

	live := svc.Colour(svc.Live)
	left := live.ServingWhere(func(p deployed.EngineColour) bool { return !away[p.Engine] })
	gone := live.ServingWhere(func(p deployed.EngineColour) bool { return away[p.Engine] })
	rel, _ := live.Release()
	what := strings.TrimSpace(fmt.Sprintf("%s %s", svc.Live, rel.Name()))
	switch {
	case len(gone) > 0 && len(left) == 0:
		if fleet.IsProduction(svc.Environment) {
			l.Level = "block"
		}
		l.predicate, l.ID, l.Text = true, "services/outage", fmt.Sprintf("goes down: its only healthy live copy (%s) runs on %s", what, human.Some(gone))
	case len(gone) > 0:
		l.ID, l.Text = "services/reduced", fmt.Sprintf("live %s runs there; all users move to %s", what, human.Some(left))
	default:
		l.idleColourLoss(svc, away)
	}
	return l
}

// idleColourLoss handles hosts that run no containers of the live colour.
func (l *Loss) idleColourLoss(svc *deployed.Service, away map[string]bool) {
	other := svc.Colour(svc.Live.Other())
	gone := other.ServingWhere(func(p deployed.EngineColour) bool { return away[p.Engine] })
	switch rel, _ := other.Release(); {
	case slices.ContainsFunc(other.Engines, func(p deployed.EngineColour) bool { return away[p.Engine] && (!p.Known || p.Err != nil) }):
		l.Text = "it may be running there: cannot read the engine"
	case len(gone) > 0 && svc.Share().Percent > 0:
		l.canaryLoss(svc, string(other.Colour)+" runs there")
	case len(gone) > 0 && svc.SavedBy(other.Colour) != "":
		l.savedLoss(svc, other.Colour, string(other.Colour)+" runs there")
	case len(gone) > 0:
		l.ID, l.Text = "services/idle", fmt.Sprintf("no swap or rollback until the host is back: idle %s runs there", strings.TrimSpace(string(other.Colour)+" "+rel.Name()))
	default:
		l.ID, l.Level, l.Text = "services/absent", "note", "it can be deployed there, but is not running there now"
	}
}

// savedLoss describes the loss of an idle colour that a proxy has saved as the live one.
func (l *Loss) savedLoss(svc *deployed.Service, c fleet.Colour, what string) {
	l.ID, l.Text = "services/saved", fmt.Sprintf("outage when proxy %s reloads: idle %s, and the saved config points to it", svc.SavedBy(c), what)
	*l = l.advise("; first run ", advice.Action("service.settle", svc.Target()))
}

// SwapFirst ends the text of an outage that a swap would avoid.
const SwapFirst = "; swap to the idle colour first"

// LiveLoss returns one Loss for each service affected by losing the given containers, keyed
// by ID. effect describes what happens to them, such as "goes away". drained are those that leave their proxy first.
func LiveLoss(list []deployed.Service, containers, drained map[string]bool, effect string) (out []Loss) {
	losesAllWeb := func(p deployed.EngineColour) bool {
		losesFirst := p.Container != nil && containers[p.Container.ID] && p.Container.State == docker.Running
		staysUp := func(c *docker.Container) bool { return !containers[c.ID] && c.State == docker.Running }
		return losesFirst && !slices.ContainsFunc(p.More, staysUp)
	}
	losesUndrained := func(p deployed.EngineColour) bool { return losesAllWeb(p) && !drained[p.Container.ID] }

	for i := range list {
		svc := &list[i]
		out = append(out, roleLoss(svc, containers, effect)...)
		for _, c := range []*deployed.ColourState{&svc.Blue, &svc.Green} {
			if !slices.ContainsFunc(c.Engines, losesAllWeb) {
				continue
			}

			rel, _ := c.Release()
			l := Loss{ID: "services/unknown", Level: "warn", Subject: svc.Name}
			left := c.ServingWhere(func(p deployed.EngineColour) bool { return !losesAllWeb(p) })
			name := strings.TrimSpace(string(c.Colour) + " " + rel.Name())
			switch {
			case svc.Live == "":
				l.Text = fmt.Sprintf("%s %s; the live colour is unknown: %s", name, effect, svc.Why)
			case svc.Share().To == c.Colour:
				l.canaryLoss(svc, name+" "+effect)
			case svc.Live != c.Colour && svc.SavedBy(c.Colour) != "":
				l.savedLoss(svc, c.Colour, name+" "+effect)
			case svc.Live != c.Colour:
				l.ID, l.Level, l.Text = "services/idle", "note", fmt.Sprintf("idle %s %s: no swap or rollback to it afterwards", name, effect)
				l = l.advise(". To remove it cleanly: ", advice.Action("service.retire", svc.Target()))
			case !slices.ContainsFunc(c.Engines, losesUndrained):
				l.ID, l.Level, l.Text = "services/reduced", "note", fmt.Sprintf("live %s %s here, after its users have moved to other replicas", name, effect)
			case len(left) > 0:
				l.ID, l.Text = "services/reduced", fmt.Sprintf("live %s %s here; requests may fail until all users move to %s", name, effect, human.Some(left))
			default:
				if fleet.IsProduction(svc.Environment) {
					l.Level = "block"
				}
				l.ID, l.Text = "services/outage", fmt.Sprintf("outage: live %s %s and has no other copy", name, effect)
				if !svc.HasFailedIdle() && !svc.Colour(c.Colour.Other()).Empty() {
					l.Text += SwapFirst
				}
			}
			out = append(out, l)
		}
	}
	return out
}

// canaryLoss describes what taking containers of the canary's colour away does to its users.
func (l *Loss) canaryLoss(s *deployed.Service, what string) {
	l.ID, l.Level, l.Text = "services/canary", "warn", fmt.Sprintf("%d %% of users may get errors: the canary %s", s.Share().Percent, what)
	*l = l.advise("; first run: ", advice.Action("service.abort", s.Target()))
}

// roleLoss returns a Loss for each job, worker and singleton that runs in one of the containers.
func roleLoss(s *deployed.Service, containers map[string]bool, effect string) (out []Loss) {
	for _, p := range slices.Concat(s.Blue.Engines, s.Green.Engines) {
		for _, r := range p.Roles {
			if containers[r.ID] && r.Active() {
				out = append(out, Loss{
					ID:      "services/role",
					Level:   "warn",
					Subject: s.Name,
					affects: []string{r.ID},
					resumes: r.Kind().Lasts(),
					Text:    fmt.Sprintf("its %s %s on %s %s", r.Kind(), r.Called(), p.Engine, effect),
				})
			}
		}
	}
	return out
}

// OnlyPausesWork reports whether the loss is that of a worker or singleton, which goes on after a restart.
func (l Loss) OnlyPausesWork() bool { return l.resumes }
