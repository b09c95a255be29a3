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
	crashLoop       = 3                // automatic restarts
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

	began    time.Time
	lastBusy time.Time // when something was last seen starting
	lives    map[string]*life
	cameUp   []thing // the daemons that the wave has started, once they were seen to work
	asking   asking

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

// life is a start or reload that the watch has seen.
type life struct {
	id       string
	since    time.Time
	restarts int // the thing's count when it was first seen
	changes  int // of its id, which is all that a daemon with a pid file shows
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
		w.now.addAnswer(kindAccess, "SSH", false, "shows that it has not restarted")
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
		return
	}

	is, listed := w.now.Things[was.key()]
	if !listed {
		is = was.absent()
	}
	r := w.rule(was, &is)
	if r == lost || (r == settling && is.State != works) {
		r = w.pardon(was, &is, r)
	}
	if r >= excused || is.State != works {
		down[was.key()] = r
	}

	switch says := is.key() + " " + is.Says; r {
	case settling:
		if is.State == works {
			says = is.key() + " must keep working"
		}
		w.waitsFor = cmp.Or(w.waitsFor, says)
		w.owed = append(w.owed, was)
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
	rebooted := w.now.Boot != w.before.Boot
	switch {
	case is.State == unread:
		w.uncompared = append(w.uncompared, is.key()+", which "+is.Says)
		return excused
	case is.State == works && w.asking.owed[is.key()] > 0 && !w.glancing:
		return settling
	case was.Stays == unsteady && !w.isStarted(was) && is.State != failed && is.State != stopped:
		w.uncompared = append(w.uncompared, was.key()+", which kept restarting before")
		return excused
	case is.State == works:
		return w.ruleOnLife(was, is)
	case is.State == stopped && was.Stays == onDemand:
		return excused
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

// ruleOnLife has whatever was started or reloaded stay up for the time to settle.
func (w *placeWatch) ruleOnLife(was thing, is *thing) ruling {
	if is.Life == was.Life && w.now.Boot == w.before.Boot || is.Life == "" {
		return fine
	}

	l := w.lives[is.key()]
	if l == nil {
		l = &life{id: is.Life, since: w.now.At, restarts: is.Restarts}
		if plausible := is.Age > 0 && is.Age < w.now.At.Sub(w.before.At); plausible { // a host's two clocks can disagree
			l.since = l.since.Add(-is.Age)
		}
		w.lives[is.key()] = l
	} else if l.id != is.Life {
		l.id, l.since = is.Life, w.now.At
		l.changes++
	}

	is.Says = "does not stay up"
	switch {
	case w.now.At.Sub(l.since) >= w.Settle, w.glancing && is.Restarts == 0:
		return fine
	case w.keepsCrashing(is):
		return lost
	case l.changes == 0 && !w.glancing: // it may have come up just in time
		return settling
	}
	return w.wait(thing{})
}

func (w *placeWatch) keepsCrashing(is *thing) bool {
	if w.lives[is.key()] == nil && is.Restarts > 0 {
		w.lives[is.key()] = &life{restarts: is.Restarts}
	}

	l := w.lives[is.key()]
	if l == nil || max(is.Restarts-l.restarts, l.changes-1) < crashLoop {
		return false
	}
	is.Says = "keeps restarting"
	return true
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

// wait gives a thing time to come back. What a boot should start has the plan's whole patience. For
// anything else, the time counts from when the place last had something starting.
func (w *placeWatch) wait(was thing) ruling {
	from := w.began
	if w.lastBusy.After(from) {
		from = w.lastBusy
	}

	deadline := from.Add(w.Settle + max(answerPatience, w.Patience/10))
	switch {
	case w.boots() && (was.Vital || was.AtBoot || was.Kind == kindAccess):
		deadline = w.began.Add(w.Patience)
		if was.Kind == kindAccess {
			w.lastBusy = w.now.At
		}
	case was.Kind == kindSite && deadline.Sub(from) < sitePatience:
		deadline = from.Add(sitePatience)
	}

	if w.glancing || !w.now.At.Before(deadline) {
		return lost
	}
	return settling
}
