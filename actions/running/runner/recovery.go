package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
)

// mover implements actions.Mover.
type mover struct {
	*run
	group string
}

// runRecovery reports whether a group has a Recovery. It runs only once.
func (x *run) runRecovery(group string) bool {
	recovery := x.plan.Recoveries[group]
	if _, hasRun := x.recovered[group]; recovery == nil || hasRun {
		return hasRun
	}

	result := recovery(context.WithoutCancel(x.ctx), mover{x, group})
	if x.recovered == nil {
		x.recovered = map[string]string{}
	}
	x.recovered[group] = sanitize.Line(result.Text)
	if result.Lost.Lost != nil && !x.undo {
		x.pauseForGroup(group, result.Lost)
	}
	return true
}

// pauseForGroup records a loss where a comparison would, so that it is a problem and a resume shows it.
func (x *run) pauseForGroup(group string, result actions.Comparison) {
	var things []string
	for _, f := range result.Lost {
		things = append(things, f.Affects...)
	}

	for _, p := range x.plan.Places(x.todo(), x.picture().Steps) {
		if slices.ContainsFunc(p.Steps, func(i int) bool { return x.plan.Steps[i].Together == group }) {
			x.change(p.Steps[0], func(s *actions.StepRecord) { s.Notes = s.Notes.With(actions.NoteLost, things...) })
			x.addLoss(p.Steps[0], result.Report...)
		}
	}
	x.pauseForLosses()
}

// recoverFromRollback is for the group in which a requested rollback has failed.
func (x *run) recoverFromRollback() {
	for group := range x.plan.Recoveries {
		if x.undo && (mover{x, group}).Failed() != nil {
			x.runRecovery(group)
		}
	}
	x.awaitWriting()
}

// describeRecoveries adds their texts to the usual one. They replace its claim that all is as before.
func (x *run) describeRecoveries(usual string) string {
	var texts []string
	for _, group := range slices.Sorted(maps.Keys(x.recovered)) {
		if text := x.recovered[group]; text != "" {
			texts = append(texts, text)
		}
	}
	someHaveNoText := texts == nil || len(texts) < len(x.recovered)
	if someHaveNoText || len(x.standing) > 0 {
		texts = append(texts, usual)
	}
	return strings.Join(texts, " ")
}

func (m mover) Failed() *actions.Step {
	if m.ctx.Err() != nil || m.r.leaving.Err() != nil {
		return nil
	}
	for i, r := range m.picture().Steps {
		failedNow := r.Status == actions.Failed && !r.Ended.Before(m.began)
		if failedNow && m.plan.Steps[i].Together == m.group {
			return &m.plan.Steps[i]
		}
	}
	return nil
}

func (m mover) Back(chosen func(actions.Step) bool) (first error) {
	for i, s := range slices.Backward(m.plan.Steps) {
		toUndo := s.Together == m.group && s.Undo != nil && m.rec.Steps[i].Ran()
		if toUndo && chosen(s) && m.ownsGroup(m.group) {
			m.returned = true
			first = cmp.Or(first, m.stepBack(i))
		}
	}
	return first
}

func (m mover) Forward(chosen func(actions.Step) bool) (first error) {
	for i, s := range m.plan.Steps {
		toDo := seriesOf(s).name == m.group && m.rec.Steps[i].Status != actions.Succeeded
		if toDo && chosen(s) && m.ownsGroup(m.group) {
			first = cmp.Or(first, m.stepForward(i))
		}
	}
	return first
}

// stepForward is the opposite of stepBack.
func (x *run) stepForward(i int) error {
	s := x.plan.Steps[i]
	base := context.WithoutCancel(x.ctx)

	x.change(i, func(r *actions.StepRecord) {
		r.Status = actions.Running
		r.Started = x.r.env.Now()
		r.Acted = !s.Looks
		r.Undoing = false
		r.Error, r.Saw = "", ""
	})
	x.recordLater(i)
	x.noteStanding(s, nil)

	p := &progress{run: x, index: i, unrecorded: true}
	err := x.announce()
	if err == nil {
		err = x.moveInGroup(i, false, func(ctx context.Context) error {
			if err := prove(ctx, s, false); err != nil {
				return err
			}
			return x.settled(ctx, base, s, p, s.Do(ctx, p), false)
		})
	}
	p.close()

	x.change(i, func(r *actions.StepRecord) {
		r.Status = actions.Succeeded
		r.Ended = x.r.env.Now()
		if err != nil {
			r.Status = actions.Failed
			r.Error = sanitize.Line(s.Name + ": " + err.Error())
		}
	})
	return err
}

// noteStanding keeps the result of the latest attempt to undo a step.
func (x *run) noteStanding(s actions.Step, failure error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if failure != nil {
		x.standing = append(x.standing, s.Name)
	} else if x.plan.Recoveries[s.Together] != nil {
		x.standing = slices.DeleteFunc(x.standing, func(name string) bool { return name == s.Name })
	}
}

// afterStepsLimit is the timeout of a plan's AfterFailure, and of its LastTests.
const afterStepsLimit = 5 * time.Minute

// callAfterSteps calls the plan's AfterFailure or its LastTests, unless the run is still to be continued.
func (x *run) callAfterSteps() {
	x.mu.Lock()
	hasStopped := x.stop != ""
	isLeftToResume := x.waits || x.broken != nil
	x.mu.Unlock()
	if isLeftToResume || x.isPaused() || x.gaveWay() {
		return
	}

	needsCleanup := (x.undo || hasStopped) && x.begun() > 0
	switch {
	case needsCleanup && x.plan.AfterFailure != nil:
		x.underLastStep(func(ctx context.Context, p actions.Progress) {
			x.afterFailure = sanitize.Line(x.plan.AfterFailure(ctx, p))
		})
	case !needsCleanup && !hasStopped:
		for _, test := range x.plan.LastTests {
			x.underLastStep(test)
		}
	}
}

// underLastStep shows some work, and keeps its notes, under the last step that has begun.
func (x *run) underLastStep(work func(context.Context, actions.Progress)) {
	x.mu.Lock()
	last := 0
	for i, s := range x.rec.Steps {
		if s.Started.After(x.rec.Steps[last].Started) {
			last = i
		}
	}
	x.mu.Unlock()

	ctx, cancel := context.WithTimeout(x.ownershipOf(last).ctx, afterStepsLimit)
	defer cancel()
	p := &progress{run: x, index: last, unrecorded: true}
	own := x.picture().Steps[last].Notes
	work(ctx, p)
	p.close()

	x.change(last, func(s *actions.StepRecord) { // a note replaces those before it
		for key, values := range own {
			if s.Notes[key] == nil {
				s.Notes = s.Notes.With(key, values...)
			}
		}
	})
	x.recordLater(last)
}
