package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
)

// How long a watch waits.
const (
	quietTime       = 2 * time.Second  // at least, since harm can follow a change that restarts nothing
	answerPatience  = 20 * time.Second // for a port or an answer, after the time to settle
	sitePatience    = 30 * time.Second // at least, since an application may have to warm up
	pidFilePatience = 4 * time.Second  // a daemon may write its pid file after its script has ended
	startPatience   = 2 * time.Minute  // for what says that it is starting, unless the plan has a limit
)

// judgement is what one reading says about a place.
type judgement struct {
	now            snapshot
	silent         bool // the host did not answer
	decided        bool // no further reading is needed
	waitsFor       string
	lost           []component
	unresolved     []component // as they should be: the lost ones, and those that the loss has left open
	hasEarlierLoss bool        // an earlier run's loss is still there
	doubts         []string
	remarks        []string
	uncompared     []string
}

// readingJudge works out one judgement.
type readingJudge struct {
	want             *expectation
	history          *history
	needsMoreAnswers func(component) bool

	down       map[string]ruling // by key: what was judged so far and does not work, and so may explain the rest
	isSettling bool              // something works, but not for long enough yet
	judgement
}

// mustKeepWorking is the symptom of what is pending only because its place has not settled.
const mustKeepWorking = "must keep working"

// ruling is what one reading says about one component.
type ruling int

const (
	fine     ruling = iota
	settling        // too early to tell
	excused         // it does not work, as expected
	remarked        // likewise, but the verdict says so
	doubted         // it does not work, and may not have before
	lost
)

// judgeReading compares a reading with what is expected. It adds the starts that it sees to the history.
func judgeReading(now snapshot, want *expectation, past *history, needsMoreAnswers func(component) bool) judgement {
	j := &readingJudge{want: want, history: past, needsMoreAnswers: needsMoreAnswers, down: map[string]ruling{}}
	j.now = now
	j.silent = now.login().State != works

	if want.OldBoot != "" && now.Boot == want.OldBoot {
		j.now = snapshot{At: now.At, Components: map[string]component{}}
		j.now.addAnswer(kindAccess, "SSH", false, "shows that the host has not restarted")
	}

	j.rememberStartedDaemons()
	for _, was := range j.listExpected() {
		j.judgeComponent(was)
	}

	isTooEarly := j.isTooEarly()
	if j.waitsFor == "" && (j.isSettling || isTooEarly) {
		j.waitsFor = "everything must keep working for " + human.Span(max(want.Settle, sitecheck.MinInterval))
	}
	j.decided = !isTooEarly && (j.waitsFor == "" || j.lost != nil)
	return j.judgement
}

// judgeComponent rules on one component. If something that it needs is down, it shares that ruling.
func (j *readingJudge) judgeComponent(was component) {
	cause := j.down[kindAccess+" SSH"]
	for _, key := range was.Needs {
		cause = max(cause, j.down[key])
	}
	if cause != fine || !j.now.hasRead(was.Kind) {
		j.down[was.key()] = cause
		if cause == settling || cause == lost {
			j.unresolved = append(j.unresolved, was)
		}
		if cause == settling && was.Kind == kindPort { // its daemon is still starting
			j.history.lastPortClosed = j.now.At
		}
		return
	}

	current, listed := j.now.Components[was.key()]
	if !listed {
		current = was.asAbsent()
	}
	if j.want.hidesLoss(was, current) {
		current.setState(failed, "failed while the host was serving visitors")
	}
	if current.Remark != "" {
		j.remarks = append(j.remarks, j.want.nameOf(current)+" "+current.Remark)
	}

	r := j.ruleOn(was, &current)
	isDownForNow := r == settling && current.State != works && current.State != pending
	if r == lost || isDownForNow {
		r = j.excuseIfIntended(was, &current, r)
	}
	if r == settling && current.Kind == kindPort && current.State != works {
		j.history.lastPortClosed = j.now.At
	}
	if r >= excused || current.State != works {
		j.down[was.key()] = r
	}
	j.addRuling(was, current, r)
}

// hidesLoss reports whether what a run paused for only seems mended, since its host is drained now.
func (want *expectation) hidesLoss(was, current component) bool {
	dependsOnVisitors := was.needsVisitors() || want.server != nil
	seemsMended := current.State == works || current.State == unread
	return want.ofChangedPlace().isDrained && was.Unresolved && dependsOnVisitors && seemsMended
}

func (j *readingJudge) addRuling(was, current component, r ruling) {
	text := j.want.nameOf(current) + " " + current.Symptom
	switch r {
	case settling:
		isRoutine := current.State == works || current.Symptom == mustKeepWorking
		if isRoutine {
			j.isSettling = true
		} else {
			j.waitsFor = cmp.Or(j.waitsFor, text)
		}
		if current.State != pending {
			j.unresolved = append(j.unresolved, was)
		}
	case remarked:
		j.remarks = append(j.remarks, text)
	case doubted:
		j.doubts = append(j.doubts, text)
	case lost:
		j.lost = append(j.lost, current)
		j.unresolved = append(j.unresolved, was)
	}
}

func (j *readingJudge) isTooEarly() bool {
	watched := j.now.At.Sub(j.history.began)
	switch {
	case j.lost != nil:
		return watched < min(quietTime, j.want.Settle)
	case j.want.isRecheck:
		return false
	case j.want.declared.Stirs:
		return watched < j.want.Settle
	default:
		return j.now.hasRead(kindPort) && watched < min(quietTime, j.want.Settle)
	}
}

// ruleOn compares a component with how it was. It may refine the current state and symptom.
func (j *readingJudge) ruleOn(was component, current *component) ruling {
	isDegraded := was.WorksFully && !current.WorksFully && current.State == works
	if isDegraded {
		current.State = missing
		current.Altered = current.Kind == kindPort
		if current.Kind == kindMount || current.Kind == kindUnit {
			current.State = failed
		}
	}

	hasEnded := current.State == failed || current.State == stopped
	switch {
	case current.State == unread:
		j.uncompared = append(j.uncompared, j.want.nameOf(*current)+", which "+current.Symptom)
		return excused
	case current.State == pending:
		return settling
	case current.ServesVisitors:
		return remarked
	case current.State == works && j.needsMoreAnswers(*current) && !j.want.isGlance:
		return settling
	case was.Lifetime == crashLooping && !j.want.isStarted(was) && !hasEnded:
		j.uncompared = append(j.uncompared, j.want.nameOf(was)+", which kept restarting before the run")
		return excused
	case current.State == works:
		return j.ruleOnLife(was, current)
	}
	return j.ruleOnOutage(was, current)
}

// ruleOnOutage is for a component that does not work. The first explanation that fits decides.
func (j *readingJudge) ruleOnOutage(was component, current *component) ruling {
	_, wasListed := j.want.before.Components[was.key()]
	mayHaveBeenDown := j.want.before.Unreachable && !wasListed && !was.Required
	rebooted := j.now.Boot != j.want.before.Boot
	mayFollowBoot := rebooted && (current.State == stopped || current.Kind == kindMount)

	switch {
	case current.isIdle(was):
		return excused
	case current.Kind == kindGuest && isOwnersDoing(*current, rebooted):
		return remarked
	case current.State == starting:
		return j.ruleOnStart(*current)
	case mayHaveBeenDown && !j.want.isStarted(was):
		return j.ruleOnDoubt(*current)
	case current.Kind == kindPort && j.hasMoved(current):
		return lost
	case !rebooted && endedWithEngine(*current, &j.want.before, &j.now):
		return j.waitUntilDeadline(was)
	case current.mayHaveFinished(was, rebooted):
		return remarked
	case j.keepsCrashing(current):
		return lost
	case current.State == missing || mayFollowBoot:
		return j.waitUntilDeadline(was)
	case current.hasOnlyPIDFile() && j.mayBeStarting(*current):
		return settling
	}
	return lost
}

func (j *readingJudge) mayBeStarting(current component) bool {
	return !j.want.isGlance && j.history.lives[current.key()] == nil && j.now.At.Sub(j.history.began) < pidFilePatience
}

// ruleOnDoubt is for what does not work on a host that was down before its wave.
func (j *readingJudge) ruleOnDoubt(current component) ruling {
	switch {
	case current.State == stopped:
		return excused
	case j.waitUntilDeadline(component{}) == settling:
		return settling
	}
	return doubted
}

// hasMoved reports whether a port's daemon listens elsewhere now, so that waiting is of no use.
func (j *readingJudge) hasMoved(current *component) bool {
	if !j.want.isGlance && j.now.At.Sub(j.history.began) < j.want.Settle { // it may bind its ports one by one
		return false
	}
	if _, onlyLocal := j.now.Components[current.key()]; onlyLocal {
		return true
	}

	for _, key := range slices.Sorted(maps.Keys(j.now.Components)) {
		_, wasThere := j.want.before.Components[key]
		if part := j.now.Components[key]; part.Kind == kindPort && !wasThere && part.Alias == current.Alias {
			current.Symptom = "has moved to " + part.Name
			if j.want.before.hasSiteOn(current.Name) {
				j.uncompared = append(j.uncompared, "how the site answers on its new port "+part.Name)
			}
			return true
		}
	}
	return false
}

// endedWithEngine reports whether a container is down after a restart of Docker, and so has not just
// finished its job.
func endedWithEngine(current component, before, after *snapshot) bool {
	was := before.Components[kindUnit+" docker"]
	now := after.Components[kindUnit+" docker"]
	return current.Kind == kindContainer && current.ID != "" && was.Life != now.Life
}

// ruleOnStart waits for what says that it is starting. A health check may be set to begin much later.
func (j *readingJudge) ruleOnStart(current component) ruling {
	overdue := j.want.isGlance || j.now.At.Sub(j.history.began) >= cmp.Or(j.want.Patience, startPatience)
	switch {
	case j.keepsCrashing(&current):
		return lost
	case !overdue:
		j.history.lastStarting = j.now.At
		return settling
	case current.Kind == kindContainer && !j.want.awaitsBoot():
		j.uncompared = append(j.uncompared, "the health of "+current.key()+", which is still starting")
		return excused
	}
	return lost
}

// waitUntilDeadline gives a component time to come back.
func (j *readingJudge) waitUntilDeadline(was component) ruling {
	if j.want.awaitsBoot() && was.Kind == kindAccess {
		j.history.lastStarting = j.now.At
	}
	if j.want.isGlance || !j.now.At.Before(j.history.deadlineOf(j.want, was)) {
		return lost
	}
	return settling
}
