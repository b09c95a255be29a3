package health

import (
	"cmp"
	"time"

	"ringside/actions"
	"ringside/backends/base/crashloop"
)

// life is a start or reload that the watch has seen.
type life struct {
	id       string
	since    time.Time
	restarts int // the component's count when it was first seen
	changes  int // of its id, which is all that a daemon with a pid file shows
}

// hasCrashedSince reports whether a failing exit has ended an earlier life.
func (part component) hasCrashedSince(was component) bool {
	return part.Failures > 0 && part.Restarts != was.Restarts && part.Life != was.Life
}

// ruleOnLife has whatever was started or reloaded stay up for the time to settle.
func (j *readingJudge) ruleOnLife(was component, current *component) ruling {
	livesOn := current.Life == was.Life && j.now.Boot == j.want.before.Boot
	recycles := was.Recycles && current.Recycles
	if livesOn || recycles || current.Life == "" {
		return fine
	}

	latest := j.followLife(*current)
	if j.want.isRecheck && j.want.server == nil && current.hasCrashedSince(was) {
		return j.ruleOnLateCrash(was, current, latest)
	}

	current.Symptom = "does not stay up"
	hasStayedUp := j.now.At.Sub(latest.since) >= j.want.Settle
	switch {
	case hasStayedUp || (j.want.isGlance && current.Restarts == 0):
		j.remarkOnCrash(was, *current)
		return fine
	case j.keepsCrashing(current):
		return lost
	case latest.changes == 0 && !j.want.isGlance: // it may have come up just in time
		return settling
	}
	return j.waitUntilDeadline(component{})
}

func (j *readingJudge) followLife(current component) *life {
	latest := j.history.lives[current.key()]
	if latest == nil {
		latest = &life{id: current.Life, since: j.now.At, restarts: current.Restarts}
		plausible := current.Age > 0 && current.Age < j.now.At.Sub(j.want.before.At)
		if plausible { // a host's two clocks can disagree
			latest.since = latest.since.Add(-current.Age)
		}
		j.history.lives[current.key()] = latest
	} else if latest.id != current.Life {
		if latest.id == "" { // it was down when it was first seen
			latest.restarts = current.Restarts
		}
		latest.id = current.Life
		latest.since = j.now.At
		latest.changes++
	}
	return latest
}

// ruleOnLateCrash is for a crash after the place has passed. A later wave may have restarted the
// component's database, so one crash is no loss. But it must now outlive the life that it had in this run.
func (j *readingJudge) ruleOnLateCrash(was component, current *component, latest *life) ruling {
	lived := latest.since.Sub(cmp.Or(j.want.before.Since, j.want.before.At))
	proof := max(j.want.Settle, min(lived*3/2, crashloop.Recovery))
	hasRecovered := j.now.At.Sub(latest.since) >= proof
	crashedAgain := current.Restarts > latest.restarts
	crashedAtEarlierLook := was.Relapsed && j.want.hasEffect(was, actions.Effect.BringsUp)

	current.Symptom = "keeps restarting"
	switch {
	case crashedAgain || crashedAtEarlierLook:
		return lost
	case hasRecovered:
		j.remarkOnCrash(was, *current)
		return fine
	case j.want.isGlance:
		return lost
	}
	return settling
}

func (j *readingJudge) remarkOnCrash(was, current component) {
	if current.hasCrashedSince(was) {
		j.remarks = append(j.remarks, j.want.nameOf(current)+" crashed, and runs again")
	}
}

// keepsCrashing is false for a client, which may well exit until its server is back.
func (j *readingJudge) keepsCrashing(current *component) bool {
	if j.history.lives[current.key()] == nil && current.Restarts > 0 {
		j.history.lives[current.key()] = &life{restarts: current.Restarts}
	}

	latest := j.history.lives[current.key()]
	if latest == nil || j.want.server != nil {
		return false
	}

	crashes := max(current.Restarts-latest.restarts, latest.changes-1)
	if !crashloop.IsLoop(crashes, 0) {
		return false
	}
	current.Symptom = "keeps restarting"
	return true
}

// keepCrashHistory keeps a later reading from excusing the run's own crashes as a habit of the component.
func (want *expectation) keepCrashHistory(current component) component {
	was := want.before.Components[current.key()]
	if (current.Lifetime == crashLooping || was.Lifetime == crashLooping) && !want.isAccepted(current) {
		current.Lifetime = was.Lifetime
	}
	current.Recycles = current.Recycles || was.Recycles
	current.Relapsed = was.Relapsed || (want.isRecheck && current.hasCrashedSince(was))
	return current
}
