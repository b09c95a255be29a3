package watcher

import (
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
)

// relapse is a container that has stopped again while its earlier stop is still open in the timeline.
// So it has run in between, and nobody was looking.
type relapse struct {
	earlier timeline.Event
	since   time.Time // by its engine
}

func (m *Memory) findRelapses(problems []problem.Problem) (found []relapse) {
	for _, p := range problems {
		if !p.ID.Has(problem.ContainerExited, problem.ContainerDead) {
			continue
		}
		if e, isOpen := m.open[problemKey(p)]; isOpen && p.Since.After(e.At) {
			found = append(found, relapse{earlier: e, since: p.Since})
		}
	}
	return found
}

// dateStored returns when the timeline says that a problem began, or zero. A relapse replaces that time,
// also for the container's service and its sites, unless somebody has been watching them.
func (m *Memory) dateStored(p problem.Problem, relapses []relapse) time.Time {
	e := m.open[problemKey(p)]
	isFailure := p.Probe != nil || p.IsServiceFailure()
	isItsService := func(t fleet.Target) bool {
		return t.Kind == fleet.KindService && (t.Name == p.Service || t.Key() == p.Subject.Key())
	}

	for _, r := range relapses {
		isOfEarlierOutage := isFailure && e.At.Before(r.since) && slices.ContainsFunc(r.earlier.Targets, isItsService)
		if r.earlier.Key == e.Key || (isOfEarlierOutage && !m.watched) {
			return r.since
		}
	}
	return knownSince(e)
}
