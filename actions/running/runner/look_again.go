package runner

import (
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// A daemon can outlive its time to settle, and die during the next wave. So the runner looks again: at
// a few places before each wave, which keeps a run's reads linear in its hosts, and at all in the end.
const (
	mostCanaries = 3
	sampleSize   = 2
)

// lookAtPlace is when this execution last judged a place.
type lookAtPlace struct {
	at   time.Time
	acts int // run.acts at that time
}

func (x *run) lastLookAt(p actions.Place) lookAtPlace {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.looks[p.Steps[0]]
}

func (x *run) noteLookAt(p actions.Place) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.looks[p.Steps[0]] = lookAtPlace{time.Now(), x.acts}
}

// passedPlaces returns the latest place of each target that the run has acted on, if that has passed.
func (x *run) passedPlaces() (passed []actions.Place) {
	records := x.picture().Steps
	seen, unfinished := map[fleet.Target]bool{}, map[fleet.Target]bool{}
	anyIsMidway := false
	for _, p := range slices.Backward(x.plan.Places(x.todo(), records)) {
		unfinished[p.Target] = unfinished[p.Target] || x.hasStepAhead(p.Steps)
		if seen[p.Target] || !hasActed(p, records) {
			continue
		}

		if seen[p.Target] = true; p.Passed && x.stillOwns(p) {
			passed = append(passed, p)
			anyIsMidway = anyIsMidway || (p.Midway && unfinished[p.Target])
		}
	}

	for i := range passed { // a site may depend on another host
		passed[i].Midway = anyIsMidway
	}
	slices.Reverse(passed)
	return passed
}

// lookAgainBefore looks at the canaries, the previous wave, what the run paused for, and the places
// that it has not seen for longest.
func (x *run) lookAgainBefore(steps []int) {
	previous := x.previousWave
	x.previousWave = steps
	willAct := slices.ContainsFunc(steps, func(i int) bool { return x.phaseOf(i) == actions.Ahead && !x.plan.Steps[i].Looks })
	if !x.compares() || !willAct {
		return
	}

	var chosen, others []actions.Place
	records := x.picture().Steps
	for n, p := range x.passedPlaces() {
		first := p.Steps[0]
		isCanary := n < mostCanaries && x.plan.Steps[first].Stage < max(1, x.plan.Compare.Canaries)
		switch {
		case slices.Contains(steps, first): // its own step judges it
		case isCanary, slices.Contains(previous, first), records[first].Notes[actions.NoteLost] != nil:
			chosen = append(chosen, p)
		default:
			others = append(others, p)
		}
	}

	slices.SortStableFunc(others, func(a, b actions.Place) int { return x.lastLookAt(a).at.Compare(x.lastLookAt(b).at) })
	x.lookAgain(append(chosen, others[:min(len(others), sampleSize)]...))
}

func (x *run) lookAgainAtAll() {
	if x.compares() {
		x.lookAgain(x.passedPlaces())
	}
}

func (x *run) lookAgain(places []actions.Place) {
	defer x.pauseForLosses()
	places = slices.DeleteFunc(places, func(p actions.Place) bool {
		last := x.lastLookAt(p)
		return last.acts == x.begun() && time.Since(last.at) < freshFor
	})

	for some := range slices.Chunk(places, actions.DefaultParallel) {
		if !x.isPaused() && !x.stopped() {
			x.judgeBetweenSteps(some)
		}
	}
}

// NoteReading is the key under which a step keeps a reading of its own for a resume. It is stored.
const NoteReading = "reading"

// forgetReadings drops the readings of a run that has succeeded, since they are large. The caller
// must hold mu.
func (x *run) forgetReadings() (changed []actions.StepRecord) {
	for i := range x.rec.Steps {
		if s := &x.rec.Steps[i]; s.Notes[actions.NotePassed] != nil || s.Notes[NoteReading] != nil {
			s.Notes = maps.Clone(s.Notes)
			delete(s.Notes, NoteReading)
			delete(s.Notes, actions.NoteWorked)
			delete(s.Notes, actions.NotePassed)
			changed = append(changed, *s)
		}
	}
	return changed
}
