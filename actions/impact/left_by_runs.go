package impact

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Keys of the steps that take a host out of its load balancers.
const (
	StepDrain  = "drain"
	StepDepool = "depool"
)

// NoteWavesAhead, on a maintenance's first step, lists the wave in progress and those after it.
const NoteWavesAhead = "ahead"

// Left is something that a run has taken away, and has not brought back.
type Left struct {
	Target        fleet.Target
	Down, Drained bool
}

// LeftBy returns what a run that stopped partway has left down or drained, by its record.
func LeftBy(run actions.RunRecord) (out []Left) {
	owed := map[string]bool{} // the targets of the steps that have not finished
	for _, s := range run.Steps {
		if !slices.Contains([]actions.Status{actions.Succeeded, actions.Skipped, actions.Sent}, s.Status) {
			owed[s.Target.String()] = true
		}
	}

	position := map[string]int{}
	for _, s := range run.Steps {
		name := s.Target.String()
		if !s.Ran() || !owed[name] {
			continue
		}

		drains := s.Target.Kind == fleet.KindHost && (s.Key == StepDrain || s.Key == StepDepool)
		takesDown := slices.ContainsFunc(s.Effects, func(e actions.Effect) bool {
			shouldReturn := e.Manner == actions.ByRestart || e.Manner == actions.ByReplacement
			return e.Verb == actions.TakesDown && shouldReturn
		})
		if !drains && !takesDown {
			continue
		}

		if _, known := position[name]; !known {
			position[name] = len(out)
			out = append(out, Left{Target: s.Target})
		}
		l := &out[position[name]]
		l.Down = l.Down || takesDown
		l.Drained = l.Drained || drains
	}
	return out
}

// AwaitsDecision reports whether somebody must resume a run, roll it back or dismiss it. No reading
// shows a host that a user's command has depooled, so that also holds for a run that has failed.
func AwaitsDecision(run actions.RunRecord) bool {
	gaveUp := (run.Status == actions.Failed || run.Status == actions.Cancelled) && !run.Dismissed()
	if !gaveUp {
		return run.Unfinished()
	}
	return isPausedAtHost(run) || slices.ContainsFunc(LeftBy(run), func(l Left) bool { return l.Drained })
}

// isPausedAtHost reports whether a maintenance has paused, which it records as a failure during a wave.
func isPausedAtHost(run actions.RunRecord) bool {
	failed := run.Kind == "hosts.maintain" && run.Status == actions.Failed
	return failed && len(run.Steps) > 0 && len(run.Steps[0].Notes[NoteWavesAhead]) > 0
}

// DescribeLeft returns words such as "web1 down, web[2-3] drained", or "".
func DescribeLeft(left []Left) string {
	names := map[Left][]string{}
	for _, l := range left {
		state := Left{Down: l.Down, Drained: l.Drained}
		names[state] = append(names[state], l.Target.String())
	}

	var parts []string
	add := func(state Left, words string) {
		if names[state] != nil {
			parts = append(parts, fleet.Fold(names[state])+" "+words)
		}
	}
	add(Left{Down: true, Drained: true}, "drained and down")
	add(Left{Down: true}, "down")
	add(Left{Drained: true}, "drained")
	return strings.Join(parts, ", ")
}

// RateLeftovers makes each abandoned run name what is still drained or down, with the severity of that loss.
func RateLeftovers(f *fleet.Fleet, s *watch.State, problems []Problem, quiet map[string]string) {
	for i := range problems {
		p := &problems[i]
		for j := range p.left {
			l := &p.left[j]
			l.Down = l.Down && isSeenDown(f, s, l.Target)
			if l.Down && quiet[l.Target.Name] == "" {
				p.Severity = max(p.Severity, rateLoss(l.Target, problems))
			}
		}

		if left := DescribeLeft(p.left); left != "" {
			p.Text = strings.Replace(p.Text, ": ", " left "+left+": ", 1)
		}
	}
}

func rateLoss(t fleet.Target, problems []Problem) Severity {
	if fleet.IsProduction(t.Environment) {
		return Critical
	}

	severity := Warning
	for _, group := range problems {
		for _, p := range group.Singles() {
			if p.Subject.String() == t.String() {
				severity = max(severity, p.Severity)
			}
		}
	}
	return severity
}

func isSeenDown(f *fleet.Fleet, s *watch.State, t fleet.Target) bool {
	switch t.Kind {
	case fleet.KindHost:
		entry, _ := s.Entry("bmc/" + t.Name)
		power, _ := entry.Facts.(*bmc.Facts)
		return power != nil && power.Power == bmc.Off || LifeOf(f, s, nil, t.Name).Silent != nil
	case fleet.KindContainer:
		entry, _ := s.Entry("docker/" + t.Scope)
		facts, read := entry.Facts.(*docker.Facts)
		return read && !slices.ContainsFunc(facts.Containers, func(c *docker.Container) bool { return c.Name == t.Name && c.State == docker.Running })
	case fleet.KindUnit:
		entry, _ := s.Entry(survey.Name + "/" + t.Scope)
		facts, read := entry.Facts.(*survey.Facts)
		return read && slices.ContainsFunc(facts.AllUnits(), func(u survey.Unit) bool { return u.Name == t.Name && u.Life() == 0 })
	}
	return false
}
