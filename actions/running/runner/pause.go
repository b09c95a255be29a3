package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ringside/actions"
)

// admission is what a run needs to know to decide when to ask the guards again. run.mu guards it.
type admission struct {
	consent     actions.Consent
	phases      []actions.Phase // of each step
	begunSeries map[series]bool

	admitting    chan struct{} // held while the guards judge the rest of the plan, so that lanes share a reading
	admittedAt   time.Time     // when they last did
	actsAdmitted int           // run.acts at that time
	reading      *stepReading  // nil unless one is under way

	pausedFor []string // what has changed; nil unless the run has paused
	pausedAt  int      // the step that it paused before

	looks  map[int]lookAtPlace // by the first step of the place
	losses []string            // what the comparisons of the current wave have found
	lostAt int                 // a step whose notes hold some of them
}

// series identifies the steps between which a run never pauses. Its name is empty for other steps.
type series struct{ name, part string }

func seriesOf(s actions.Step) series { return series{cmp.Or(s.Unbroken, s.Together), s.Part} }

func newAdmission(a actions.Approval) admission {
	phases := make([]actions.Phase, len(a.Plan.Steps))
	for i := range phases {
		phases[i] = a.Plan.PhaseOf(i)
	}
	return admission{consent: a.Consent, phases: phases, begunSeries: map[series]bool{}, looks: map[int]lookAtPlace{}, admitting: make(chan struct{}, 1)}
}

func (x *run) isPaused() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.pausedFor != nil
}

// mustGoOn reports whether step i runs whatever has changed: it finishes a series that has begun,
// or users are waiting for it.
func (x *run) mustGoOn(i int) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.begunSeries[seriesOf(x.plan.Steps[i])] || x.plan.AtPhases(x.phases, nil).TakesUsersBack()
}

// setPhase notes that step i acts or has ended.
func (x *run) setPhase(i int, phase actions.Phase) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.phases[i] = phase
	if phase == actions.Behind {
		x.noteCommitment(x.plan.Steps[i])
	}
	if s := seriesOf(x.plan.Steps[i]); phase == actions.Behind && s.name != "" {
		x.begunSeries[s] = true
	}
}

func (x *run) phaseOf(i int) actions.Phase {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.phases[i]
}

// admitWave pauses the run unless the rest of it may go ahead. A wave that only looks needs no leave.
func (x *run) admitWave(lanes [][]int) {
	for _, i := range slices.Concat(lanes...) {
		if x.phaseOf(i) == actions.Ahead && !x.plan.Steps[i].Looks && !x.mustGoOn(i) {
			x.admitRest(i, func() bool { return x.acts == x.actsAdmitted })
			return
		}
	}
}

// admitStep reports whether step i may act now, and pauses the run if not.
func (x *run) admitStep(i int) bool {
	if x.plan.Steps[i].Looks || x.mustGoOn(i) {
		return true
	}

	x.mu.Lock()
	repeats := x.phases[i] != actions.Ahead // it was taken for done, so no guard has seen it
	x.phases[i] = actions.Ahead
	step := x.plan.AtPhases(x.phases, x.rec.Steps).Only(i)
	x.mu.Unlock()

	if repeats || step.AtRisk() != nil {
		x.admitRest(i, func() bool { return !repeats && time.Since(x.admittedAt) < freshFor })
	}
	if !x.isPaused() && !x.isClearToAct(step) {
		x.askOrPause(i, step, actions.BeforeStep)
	}
	return !x.isPaused() && !x.stopped()
}

// admitRest asks all guards about the remaining work before step i, unless the last answer still
// serves. serves is called with mu held.
func (x *run) admitRest(i int, serves func() bool) {
	x.admitting <- struct{}{}
	defer func() { <-x.admitting }()

	x.mu.Lock()
	if x.pausedFor != nil || serves() {
		x.mu.Unlock()
		return
	}
	rest := x.plan.AtPhases(slices.Clone(x.phases), slices.Clone(x.rec.Steps))
	x.mu.Unlock()

	x.askOrPause(i, rest, actions.BeforeWave)

	x.mu.Lock()
	defer x.mu.Unlock()
	x.admittedAt, x.actsAdmitted = time.Now(), x.acts
}

// admitLimit bounds one admission, with its readings and its patience.
const admitLimit = 2 * time.Minute

func (x *run) askOrPause(i int, p *actions.Plan, now actions.Moments) {
	var news []actions.Finding
	x.readAcrossLosses(x.starting, i, func(ctx context.Context) bool {
		ctx, cancel := context.WithTimeout(ctx, admitLimit)
		defer cancel()
		news = x.r.admit(ctx, p, x.consent, now)
		return len(news) > 0
	})

	x.mu.Lock()
	defer x.mu.Unlock()
	if len(news) > 0 && x.pausedFor == nil && x.stop == "" { // a stop cuts the readings short
		x.pausedFor, x.pausedAt = describeNews(news), i
	}
}

// notePause writes what has changed into the step that the run paused before, and returns that step.
// The caller must hold mu.
func (x *run) notePause() actions.StepRecord {
	s := &x.rec.Steps[x.pausedAt]
	notes := actions.Notes{actions.NotePaused: x.pausedFor}
	if x.losses != nil {
		notes[actions.NoteBroke] = []string{"yes"}
	}
	maps.Copy(notes, s.Notes)
	s.Notes = notes
	return *s
}

// withdraw restores the record of a step that was not admitted after all.
func (x *run) withdraw(i int, earlier actions.StepRecord) {
	if !x.undo && earlier.Status == actions.Succeeded { // a resume must show it as ahead
		earlier.Status, earlier.Error = actions.Failed, earlier.Name+": no longer in effect, and not repeated yet"
	}
	x.change(i, func(s *actions.StepRecord) { *s = earlier })
	x.recordLater(i)
}
