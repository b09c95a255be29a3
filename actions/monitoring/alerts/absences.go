package alerts

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/reading/liveness"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// absence is the time in which something that a run has taken down raises no alert. It ends when the
// target is back, or at its deadline, whether or not the run lives.
type absence struct {
	target   fleet.Target
	run      string
	deadline time.Time
}

const (
	// pollTime is how long a reading may still show the time before a host went down, or came back.
	pollTime = 2 * time.Minute
	// bootTime is the deadline for a boot that no step waits for.
	bootTime = 20 * time.Minute
	// stopTime is how long a service that a run has stopped stays quiet.
	stopTime = time.Hour
	// offTime is how long a host that a run has switched off stays quiet without a hold.
	offTime = 24 * time.Hour
)

func (p *Planner) findAbsences(m Moment) []absence {
	all := slices.Concat(findSteps(m.Runs), findStoppedServices(m.Runs), findTurns(m.Holds, m.Runs), p.findBoots(m))
	all = slices.DeleteFunc(all, func(a absence) bool { return !m.Now.Before(a.deadline) })
	declared := p.findDeclared(m)
	return slices.Concat(all, declared, findDowntimes(m, all, declared))
}

// IsDownAsPlanned reports whether a run has taken down a service, or all of its hosts.
func (p *Planner) IsDownAsPlanned(m Moment, s fleet.Service) bool {
	absences := p.findAbsences(m)
	isAbsent := func(kind, name string) bool {
		return slices.ContainsFunc(absences, func(a absence) bool { return a.target.Kind == kind && a.target.Name == name })
	}
	isHostUp := func(name string) bool {
		engine, _ := m.Fleet.WithEnginesPlaced().Engine(name)
		return !isAbsent(fleet.KindHost, engine.Host)
	}
	return isAbsent(fleet.KindService, s.Name) || !slices.ContainsFunc(s.Engines, isHostUp)
}

// findDowntimes returns the services and sites that live runs have said they take down. They last as
// long as the absences that cause them.
func findDowntimes(m Moment, absences, declared []absence) (out []absence) {
	services, hosts := map[string]absence{}, map[string]absence{}
	note := func(a absence) {
		switch a.target.Kind {
		case fleet.KindService:
			services[a.target.Name] = a
		case fleet.KindHost:
			hosts[a.target.Name] = a
		}
	}
	for _, a := range declared {
		note(a)
	}

	for _, a := range absences {
		i := slices.IndexFunc(m.Runs, func(r actions.RunRecord) bool { return r.ID == a.run && r.Alive && !r.Status.Final() })
		if i < 0 {
			continue
		}

		note(a)
		for _, s := range m.Fleet.Services {
			if _, isListed := services[s.Name]; !isListed && declaresOutage(m, m.Runs[i], a.target, s) {
				services[s.Name] = a
				out = append(out, absence{s.Target(), a.run, a.deadline})
			}
		}
	}
	if len(services)+len(hosts) == 0 {
		return nil
	}

	index := endpointrules.HostsByAddress(m.Fleet.Addresses())
	isUp := func(host string) bool { return hosts[host].run == "" }
	for _, t := range endpoint.Of(m.Fleet) {
		service, _ := endpointrules.ServiceBehind(m.Fleet, t)
		a, isDown := services[service.Name]
		if serving := index.Serving(t, m.State); serving != nil && !slices.ContainsFunc(serving, isUp) {
			a, isDown = hosts[serving[0]], true
		}
		if isDown {
			out = append(out, absence{t.Subject(), a.run, a.deadline})
		}
	}
	return out
}

// declaresOutage reports whether somebody has accepted that a service goes down with a run's target.
func declaresOutage(m Moment, r actions.RunRecord, absent fleet.Target, s fleet.Service) bool {
	isAccepted := slices.ContainsFunc(r.Consent.Accepted, func(a actions.Acceptance) bool {
		return a.ID == "services/outage" && slices.Contains(a.Subjects, s.Name)
	})
	return isAccepted && slices.ContainsFunc(s.Engines, func(name string) bool {
		engine, _ := m.Fleet.Engine(name)
		return absent.Engine() == name || slices.Contains(hostsOf(m.Fleet, absent), engine.Host)
	})
}

// findSteps returns the absences that last for one step.
func findSteps(runs []actions.RunRecord) (out []absence) {
	for _, r := range runs {
		for _, s := range r.Steps {
			isActing := s.Status == actions.Running && s.Acted && !r.Status.Final()
			if !isActing {
				continue
			}
			for _, t := range findDisturbed(s) {
				out = append(out, absence{t, r.ID, s.Deadline()})
			}
		}
	}
	return out
}

// findDisturbed returns what a step takes down, and its own target unless it only uses that. Hosts and
// whole services have absences of their own.
func findDisturbed(s actions.StepRecord) []fleet.Target {
	targets := actions.TargetsOf(s.Effects, actions.Effect.Interrupts)
	onlyUses := slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Uses && e.Target == s.Target })
	if !onlyUses && !slices.Contains(targets, s.Target) {
		targets = append(targets, s.Target)
	}

	return slices.DeleteFunc(targets, func(t fleet.Target) bool {
		return !slices.Contains([]string{fleet.KindContainer, fleet.KindUnit, fleet.KindInstance}, t.Kind)
	})
}

// findStoppedServices returns the services that a run has stopped on purpose, with their containers.
// Nothing else would start them, so these absences end with the run's process.
func findStoppedServices(runs []actions.RunRecord) (out []absence) {
	for _, r := range runs {
		if !r.Alive || r.Status.Final() {
			continue
		}

		for _, s := range r.Steps {
			stopped := actions.TargetsOf(s.Effects, func(e actions.Effect) bool { return e.Manner == actions.WithService })
			hasBegun := s.Acted && (s.Undoing || !r.Back) // an automatic rollback is part of the downtime
			if stopped == nil || !hasBegun {
				continue
			}
			for _, t := range slices.Concat(stopped, r.Targets) {
				if !slices.ContainsFunc(out, func(a absence) bool { return a.target == t && a.run == r.ID }) {
					out = append(out, absence{t, r.ID, s.Started.Add(stopTime)})
				}
			}
		}
	}
	return out
}

// findTurns returns the hosts that a maintenance has not put back yet. Each has the deadline of its
// latest step.
func findTurns(holds []actions.Hold, runs []actions.RunRecord) (out []absence) {
	for _, h := range holds {
		a := absence{h.Target, h.TurnIn(), h.Since.Add(bootTime)}
		if a.run == "" || h.Account != "" {
			continue
		}

		if i := slices.IndexFunc(runs, func(r actions.RunRecord) bool { return r.ID == a.run }); i >= 0 {
			for _, s := range runs[i].Steps {
				if s.Target.Name == h.Target.Name && s.Notes[actions.NoteDeadline] != nil {
					a.deadline = s.Deadline()
				}
			}
		}
		out = append(out, a)
	}
	return out
}

// findBoots returns the hosts that have not been back since a run switched or rebooted them.
func (p *Planner) findBoots(m Moment) (out []absence) {
	seen, back := map[string]bool{}, map[string]string{}
	for _, a := range m.Asked {
		if seen[a.Host] {
			continue
		}
		seen[a.Host] = true

		deadline, request := deadlineOf(a), a.Run+string(a.Want)
		switch {
		case !m.Now.Before(deadline):
		case p.back[a.Host] == request, isBack(m, a):
			back[a.Host] = request
		default:
			out = append(out, absence{fleet.Target{Kind: fleet.KindHost, Name: a.Host}, a.Run, deadline})
		}
	}

	p.back = back
	return out
}

func deadlineOf(a powerlog.Request) time.Time {
	switch {
	case a.Want != bmcstate.On:
		return a.At.Add(offTime)
	case !a.Back.IsZero():
		return a.Back.Add(pollTime)
	}
	return cmp.Or(a.Deadline, cmp.Or(a.Until, a.At).Add(bootTime))
}

// isBack reports whether the readings show a host alive after a request.
func isBack(m Moment, a powerlog.Request) bool {
	life := liveness.LifeOf(m.Fleet, m.State, m.Clusters, a.Host)
	if !a.Back.IsZero() {
		return life.Silent == nil
	}
	if a.Until.IsZero() || m.Now.Sub(a.At) < pollTime {
		return false
	}

	answers := slices.ContainsFunc(life.Answers, func(what string) bool { return what != liveness.RefusesSSH })
	return answers || life.Silent == nil && powerOf(m.State, a.Host) == bmcstate.On
}

// QuietHosts is SilencedByHolds, with the hosts whose turn it is in a maintenance.
func QuietHosts(f *fleet.Fleet, holds []actions.Hold, runs []actions.RunRecord, now time.Time) map[string]string {
	quiet := SilencedByHolds(f, holds, now)
	for _, a := range findTurns(holds, runs) {
		if now.Before(a.deadline) {
			quiet[a.target.Name] = cmp.Or(quiet[a.target.Name], "maintenance")
		}
	}
	return quiet
}
