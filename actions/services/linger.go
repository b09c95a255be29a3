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

// Linger marks the idle colours that are still running although nobody needs them. Call it
// after Mark. runs must be sorted newest first.
func Linger(list []deployed.Service, holds []actions.Hold, runs []actions.RunRecord, now time.Time) {
	for i := range list {
		if s := &list[i]; s.Live != "" {
			s.Colour(s.Live.Other()).Lingers = lingers(s, holds, runs, now)
		}
	}
}

func lingers(s *deployed.Service, holds []actions.Hold, runs []actions.RunRecord, now time.Time) *deployed.Lingering {
	idle := s.Colour(s.Live.Other())
	if !running(idle) || s.Share().Percent > 0 || held(idle, holds, now) {
		return nil
	}
	theirs, _ := idle.Release()
	ours, _ := s.Colour(s.Live).Release()
	var moved time.Time
	var failed *deployed.Lingering
	for i := range runs {
		r := &runs[i]
		if !slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService && t.Name == s.Name }) {
			continue
		}
		if r.Alive && !r.Status.Final() {
			return nil
		}
		steps := Part(r, s.Name).Steps
		switched := slices.ContainsFunc(steps, func(x actions.StepRecord) bool { return (x.Key == StepSwitch || IsShare(x.Key)) && x.Acted })
		if switched && r.ID >= max(theirs.Run, ours.Run) && r.Ended.After(moved) { // run IDs sort by time
			moved = r.Ended
		}
		if r.ID == theirs.Run && slices.ContainsFunc(steps, func(x actions.StepRecord) bool { return x.Key == StepHealthy && x.Status == actions.Failed }) {
			failed = &deployed.Lingering{Failed: true, Since: r.Ended}
		}
	}
	if gate := Gates(runs)[Deployed{s.Name, theirs.Run}]; gate != nil && gate.Status == actions.Failed {
		return &deployed.Lingering{Failed: true, Since: gate.Ended}
	} else if failed != nil && (gate == nil || gate.Status != actions.Succeeded) {
		return failed
	}
	due := moved.Add(s.Hold)
	if moved.IsZero() {
		if theirs.At.IsZero() || ours.At.IsZero() {
			return nil
		}
		due = slices.MaxFunc([]time.Time{theirs.At, ours.At}, time.Time.Compare).Add(longIdle + s.Hold)
	}
	if now.Before(due) {
		return nil
	}
	return &deployed.Lingering{Since: due}
}

// running reports whether any engine is known to run a colour.
func running(c *deployed.ColourState) bool {
	return slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		return p.Err == nil && p.Container != nil && (p.Container.State == docker.Running || p.Container.State == docker.Restarting)
	})
}

// held reports whether a container of the colour is on hold.
func held(c *deployed.ColourState, holds []actions.Hold, now time.Time) bool {
	return slices.ContainsFunc(holds, func(h actions.Hold) bool {
		return h.Target.Kind == fleet.KindContainer && (h.Until.IsZero() || h.Until.After(now)) &&
			slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool { return p.Container != nil && p.Container.ID == h.Target.ID })
	})
}
