package services

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// longIdle is how long both colours may run side by side if the known runs do not show when
// users last moved: it was long ago, or on another machine.
const longIdle = 24 * time.Hour

// Linger marks the idle colours that are still there although nobody needs them. Call it
// after Mark. runs must be sorted newest first.
func Linger(list []deployed.Service, holds []actions.Hold, runs []actions.RunRecord, now time.Time) {
	for i := range list {
		if s := &list[i]; s.Live != "" {
			s.Colour(s.Live.Other()).Lingers = findLingering(s, holds, runs, now)
		}
	}
}

// findLingering returns why a service's idle colour is no longer needed, or nil if it may be.
func findLingering(s *deployed.Service, holds []actions.Hold, runs []actions.RunRecord, now time.Time) *deployed.Lingering {
	idle := s.Colour(s.Live.Other())
	mayLinger := isRunning(idle) || idle.Group() != nil || (s.AutoRetire && hasStopped(idle))
	if !mayLinger || s.Share().Percent > 0 || isHeld(idle, holds, now) {
		return nil
	}

	isAtWork := func(r actions.RunRecord) bool { return r.Alive && !r.Status.Final() && concerns(r, s.Service) }
	if slices.ContainsFunc(runs, isAtWork) {
		return nil
	}

	release, _ := idle.Release()
	if since, hasFailed := findFailedStart(runs, s.Service, release.Run); hasFailed {
		return &deployed.Lingering{Runs: isRunning(idle), Failed: true, Since: since}
	}
	if end, isKnown := findEndOfHold(runs, s); isKnown && !now.Before(end) {
		return &deployed.Lingering{Runs: isRunning(idle), Since: end}
	}
	return nil
}

// findFailedStart returns when a release failed its gate or its health check, unless it has passed a gate since.
func findFailedStart(runs []actions.RunRecord, s fleet.Service, release string) (at time.Time, hasFailed bool) {
	if gate := Gates(runs)[Deployed{s.Name, release}]; gate != nil && (gate.Status == actions.Failed || gate.Status == actions.Succeeded) {
		return gate.Ended, gate.Status == actions.Failed
	}

	wasUnhealthy := func(step actions.StepRecord) bool { return step.Key == StepHealthy && step.Status == actions.Failed }
	for i := range runs {
		if r := &runs[i]; r.ID == release && concerns(*r, s) {
			return r.Ended, slices.ContainsFunc(Part(r, s.Name).Steps, wasUnhealthy)
		}
	}
	return time.Time{}, false
}

// findEndOfHold returns until when the idle colour is kept for a rollback.
func findEndOfHold(runs []actions.RunRecord, s *deployed.Service) (end time.Time, isKnown bool) {
	blue, _ := s.Blue.Release()
	green, _ := s.Green.Release()
	movedUsers := func(step actions.StepRecord) bool { return step.Acted && (step.Key == StepSwitch || IsShare(step.Key)) }

	var lastMove time.Time
	for i := range runs {
		r := &runs[i]
		sawBothReleases := concerns(*r, s.Service) && r.ID >= max(blue.Run, green.Run) // run IDs sort by time
		if sawBothReleases && r.Ended.After(lastMove) && slices.ContainsFunc(Part(r, s.Name).Steps, movedUsers) {
			lastMove = r.Ended
		}
	}
	if !lastMove.IsZero() {
		return lastMove.Add(s.Hold), true
	}

	lastDeploy := slices.MaxFunc([]time.Time{blue.At, green.At}, time.Time.Compare)
	return lastDeploy.Add(longIdle + s.Hold), !blue.At.IsZero() && !green.At.IsZero()
}

// isRunning reports whether any engine is known to run a colour.
func isRunning(c *deployed.ColourState) bool {
	return slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		if p.Err == nil && slices.ContainsFunc(deployed.GroupReplicas(p.Engine, p.Group), func(r deployed.Replica) bool { return r.Runs }) {
			return true
		}
		isSeen := p.Err == nil && p.Container != nil
		return isSeen && (p.Container.State == docker.Running || p.Container.State == docker.Restarting)
	})
}

// hasStopped reports whether any engine is known to have a stopped web container of a colour.
func hasStopped(c *deployed.ColourState) bool {
	return slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		return p.Err == nil && p.Container != nil && p.Container.State == docker.Exited
	})
}

// isHeld reports whether a replica of the colour is on hold.
func isHeld(c *deployed.ColourState, holds []actions.Hold, now time.Time) bool {
	return slices.ContainsFunc(holds, func(h actions.Hold) bool {
		stands := h.Until.IsZero() || h.Until.After(now)
		return stands && c.Has(h.Target)
	})
}
