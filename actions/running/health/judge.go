package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// How long a watch waits.
const (
	quietTime       = 2 * time.Second  // at least, since harm can follow a change that restarts nothing
	answerPatience  = 20 * time.Second // for a port or an answer, after the time to settle
	sitePatience    = 30 * time.Second // at least, since an application may have to warm up
	pidFilePatience = 4 * time.Second  // a daemon may write its pid file after its script has ended
	startPatience   = 2 * time.Minute  // for what says that it is starting, unless the plan has a limit
)

// placeWatch follows one place after a wave, reading by reading.
type placeWatch struct {
	actions.Comparing
	actions.Awaiting
	place    fleet.Target
	expects  actions.Expectation
	effects  []actions.Effect // of the wave's steps there
	before   snapshot
	consent  actions.Consent
	others   func() colleagues // may be nil
	glancing bool              // the first reading decides
	again    bool              // the place has passed, and this is a later look
	midway   bool              // its ports and sites are not asked
	isCanary bool
	back     bool    // the run has been rolled back
	visits   *visits // to the place, in this run

	clients []*placeWatch // they are judged once the place itself has passed
	server  *placeWatch   // set for a client

	began      time.Time
	lastBusy   time.Time // when something was last seen starting
	lastClosed time.Time // when a port was last awaited
	lives      map[string]*life
	cameUp     []thing // the daemons that the wave has started, once they were seen to work
	asking     asking
	services   servicePages
	inquiries  map[string]*inquiry // by key

	// The result of the latest reading.
	now        snapshot
	silent     bool // the host did not answer
	decided    bool
	waitsFor   string
	lost       []thing
	owed       []thing // as they should be: the lost ones, and those that the loss has left open
	unmended   bool    // an earlier run's loss is still there
	doubts     []string
	remarks    []string
	uncompared []string
}

// ruling is what one reading says about one thing.
type ruling int

const (
	fine     ruling = iota
	settling        // too early to tell
	excused         // it does not work, as expected
	remarked        // likewise, but the verdict says so
	doubted         // it does not work, and may not have before
	lost
)

// judge takes the next reading.
func (w *placeWatch) judge(now snapshot) {
	w.now = now
	w.silent = now.login().State != works
	w.lost, w.owed, w.remarks, w.doubts, w.uncompared = nil, nil, nil, nil, nil
	w.waitsFor, w.unmended = "", false

	if w.OldBoot != "" && now.Boot == w.OldBoot {
		w.now = snapshot{At: now.At, Things: map[string]thing{}}
		w.now.addAnswer(kindAccess, "SSH", false, "shows that the host has not restarted")
	}

	down := map[string]ruling{}
	for _, was := range w.expected() {
		w.judgeThing(was, down)
	}

	w.decided = !w.isTooEarly() && (w.waitsFor == "" || w.lost != nil)
}

// judgeThing rules on one thing. down has those before it that do not work, and so may explain it.
func (w *placeWatch) judgeThing(was thing, down map[string]ruling) {
	cause := down[kindAccess+" SSH"]
	for _, key := range was.Needs {
		cause = max(cause, down[key])
	}
	if cause != fine || !w.now.hasRead(was.Kind) {
		if down[was.key()] = cause; cause == settling || cause == lost {
			w.owed = append(w.owed, was)
		}
		if cause == settling && was.Kind == kindPort { // its daemon is still starting
			w.lastClosed = w.now.At
		}
		return
	}

	is, listed := w.now.Things[was.key()]
	if !listed {
		is = was.absent()
	}
	if is.Remark != "" {
		w.remarks = append(w.remarks, w.nameOf(is)+" "+is.Remark)
	}
	r := w.rule(was, &is)
	if r == lost || (r == settling && is.State != works && is.State != pending) {
		r = w.pardon(was, &is, r)
	}
	if r == settling && is.Kind == kindPort && is.State != works {
		w.lastClosed = w.now.At
	}
	if r >= excused || is.State != works {
		down[was.key()] = r
	}

	switch says := w.nameOf(is) + " " + is.Says; r {
	case settling:
		if is.State == works {
			says = w.nameOf(is) + " must keep working"
		}
		w.waitsFor = cmp.Or(w.waitsFor, says)
		if is.State != pending {
			w.owed = append(w.owed, was)
		}
	case remarked:
		w.remarks = append(w.remarks, says)
	case doubted:
		w.doubts = append(w.doubts, says)
	case lost:
		w.lost = append(w.lost, is)
		w.owed = append(w.owed, was)
	}
}

func (w *placeWatch) isTooEarly() bool {
	switch watched := w.now.At.Sub(w.began); {
	case w.lost != nil:
		return watched < min(quietTime, w.Settle)
	case w.again:
		return false
	case w.expects.Stirs:
		return watched < w.Settle
	default:
		return w.now.hasRead(kindPort) && watched < min(quietTime, w.Settle)
	}
}

// hasSettled reports whether the waits that the place has in any case are over.
func (w *placeWatch) hasSettled(now time.Time) bool {
	if w.again || w.glancing {
		return true
	}

	for _, l := range w.lives {
		if l.changes == 0 && now.Sub(l.since) < w.Settle {
			return false
		}
	}
	if w.expects.Stirs {
		return now.Sub(w.began) >= w.Settle
	}
	return now.Sub(w.began) >= min(quietTime, w.Settle)
}

// rule compares a thing with itself. It may put what it finds into is.
func (w *placeWatch) rule(was thing, is *thing) ruling {
	if was.Full && !is.Full && is.State == works {
		is.State = missing
		is.Altered = is.Kind == kindPort
		if is.Kind == kindMount || is.Kind == kindUnit {
			is.State = failed
		}
	}

	_, wasKnown := w.before.Things[was.key()]
	isBetweenLives := is.Kind == kindUnit && is.State == missing && was.Recycles && is.Recycles
	rebooted := w.now.Boot != w.before.Boot
	switch {
	case is.State == unread:
		w.uncompared = append(w.uncompared, w.nameOf(*is)+", which "+is.Says)
		return excused
	case is.State == pending:
		return settling
	case is.State == works && w.asking.owes(*is) && !w.glancing:
		return settling
	case was.Stays == unsteady && !w.isStarted(was) && is.State != failed && is.State != stopped:
		w.uncompared = append(w.uncompared, w.nameOf(was)+", which kept restarting before the run")
		return excused
	case is.State == works:
		return w.ruleOnLife(was, is)
	case is.State == stopped && was.Stays == onDemand, isBetweenLives:
		return excused
	case is.Kind == kindGuest && isOwnersDoing(*is, rebooted):
		return remarked
	case is.State == starting:
		return w.ruleOnStart(*is)
	case w.before.Blind && !wasKnown && !was.Vital && !w.isStarted(was):
		return w.ruleOnDoubt(*is)
	case is.Kind == kindPort && w.hasMoved(is):
		return lost
	case !rebooted && w.endedWithEngine(*is):
		return w.wait(was)
	case was.Stays == perhaps && (is.State == stopped || is.GaveUp || is.Kind == kindAddress):
		return remarked
	case rebooted && (was.Stays == perhaps || was.Stays == untilBoot):
		return remarked
	case w.keepsCrashing(is):
		return lost
	case is.State == missing, rebooted && (is.State == stopped || is.Kind == kindMount):
		return w.wait(was)
	case is.Kind == kindUnit && is.Journal == "" && w.mayBeStarting(*is):
		return settling
	}
	return lost
}

func (w *placeWatch) mayBeStarting(is thing) bool {
	return !w.glancing && w.lives[is.key()] == nil && w.now.At.Sub(w.began) < pidFilePatience
}

// ruleOnDoubt is for what does not work on a host that was down before its wave.
func (w *placeWatch) ruleOnDoubt(is thing) ruling {
	switch {
	case is.State == stopped:
		return excused
	case w.wait(thing{}) == settling:
		return settling
	}
	return doubted
}

// hasMoved reports whether a port's daemon listens elsewhere now, so that waiting is of no use.
func (w *placeWatch) hasMoved(is *thing) bool {
	if !w.glancing && w.now.At.Sub(w.began) < w.Settle { // it may bind its ports one by one
		return false
	}
	if _, onlyLocal := w.now.Things[is.key()]; onlyLocal {
		return true
	}

	for _, key := range slices.Sorted(maps.Keys(w.now.Things)) {
		_, wasThere := w.before.Things[key]
		if t := w.now.Things[key]; t.Kind == kindPort && !wasThere && t.Alias == is.Alias {
			is.Says = "has moved to " + t.Name
			if w.before.hasSiteOn(is.Name) {
				w.uncompared = append(w.uncompared, "how the site answers on its new port "+t.Name)
			}
			return true
		}
	}
	return false
}

// endedWithEngine reports whether a container is down after a restart of Docker, and so has not just
// finished its job.
func (w *placeWatch) endedWithEngine(is thing) bool {
	was, now := w.before.Things[kindUnit+" docker"], w.now.Things[kindUnit+" docker"]
	return is.Kind == kindContainer && is.ID != "" && was.Life != now.Life
}

// ruleOnStart waits for what says that it is starting. A health check may be set to begin much later.
func (w *placeWatch) ruleOnStart(is thing) ruling {
	switch overdue := w.glancing || w.now.At.Sub(w.began) >= cmp.Or(w.Patience, startPatience); {
	case w.keepsCrashing(&is):
		return lost
	case !overdue:
		w.lastBusy = w.now.At
		return settling
	case is.Kind == kindContainer && !w.boots():
		w.uncompared = append(w.uncompared, "the health of "+is.key()+", which is still starting")
		return excused
	}
	return lost
}

// wait gives a thing time to come back.
func (w *placeWatch) wait(was thing) ruling {
	if w.boots() && was.Kind == kindAccess {
		w.lastBusy = w.now.At
	}
	if w.glancing || !w.now.At.Before(w.deadlineOf(was)) {
		return lost
	}
	return settling
}

// deadlineOf gives what a boot should start the plan's whole patience. For anything else, the time
// counts from when the place last had something starting.
func (w *placeWatch) deadlineOf(was thing) time.Time {
	from := w.began
	if w.lastBusy.After(from) {
		from = w.lastBusy
	}

	deadline := from.Add(w.Settle + max(answerPatience, w.Patience/10))
	switch {
	case w.boots() && (was.Vital || was.AtBoot || was.Kind == kindAccess):
		deadline = w.began.Add(w.Patience)
	case was.Kind == kindServer: // it takes some good checks to come back
		deadline = deadline.Add(3 * was.Member.Lag)
	case was.Kind == kindSite && deadline.Sub(from) < sitePatience:
		deadline = from.Add(sitePatience)
	}
	return deadline
}
