package health

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// How long a watch waits.
const (
	quietTime      = 2 * time.Second  // at least, since harm can follow a change that restarts nothing
	answerPatience = 20 * time.Second // for a port or an answer, after the time to settle
	startPatience  = 2 * time.Minute  // for what says that it is starting, unless the plan has a limit
	crashLoop      = 3                // automatic restarts
)

// placeWatch follows one place after a wave, reading by reading.
type placeWatch struct {
	actions.Comparing
	place    fleet.Target
	effects  []actions.Effect // of the wave's steps there
	before   snapshot
	consent  actions.Consent
	others   func() colleagues // may be nil
	glancing bool              // the first reading decides

	began    time.Time
	lastBusy time.Time // when something was last seen starting
	lives    map[string]*life

	// The result of the latest reading.
	now        snapshot
	silent     bool // the host did not answer
	decided    bool
	lost       []thing
	remarks    []string
	uncompared []string
}

// life is a start or reload that the watch has seen.
type life struct {
	id       string
	since    time.Time
	restarts int // the thing's count when it was first seen
}

// ruling is what one reading says about one thing.
type ruling int

const (
	fine     ruling = iota
	settling        // too early to tell
	excused         // it does not work, as expected
	remarked        // likewise, but the verdict says so
	lost
)

// judge takes the next reading.
func (w *placeWatch) judge(now snapshot) {
	w.now, w.lost, w.remarks, w.uncompared = now, nil, nil, nil
	w.silent = now.Things[kindAccess+" SSH"].State != works

	waiting, down := false, map[string]bool{}
	for _, was := range w.expected() {
		is, listed := now.Things[was.key()]
		if !listed {
			is = was.absent()
		}
		unseen := !now.hasRead(was.Kind) || (w.silent && was.Name != "SSH")
		if unseen || slices.ContainsFunc(was.Needs, func(key string) bool { return down[key] }) {
			continue
		}

		r := w.rule(was, &is)
		if r == lost || (r == settling && is.State != works) {
			r = w.pardon(&is, r)
		}
		down[was.key()] = r >= excused || is.State != works
		switch r {
		case settling:
			waiting = true
		case remarked:
			w.remarks = append(w.remarks, is.key()+" "+is.Says)
		case lost:
			w.lost = append(w.lost, is)
		}
	}

	canBreakLater := w.place.Kind == fleet.KindHost && now.hasRead(kindPort) || w.lost != nil
	tooEarly := canBreakLater && now.At.Sub(w.began) < min(quietTime, w.Settle)
	w.decided = !tooEarly && (!waiting || w.lost != nil)
}

// expected returns what worked before, what the wave starts, and the daemons that have appeared.
func (w *placeWatch) expected() (things []thing) {
	all := map[string]thing{}
	for key, t := range w.now.Things {
		isNewDaemon := t.Kind == kindUnit && t.Stays != briefly && t.Journal != "" && w.before.hasRead(kindUnit)
		if isNewDaemon || w.isStarted(t) {
			all[key] = thing{Kind: t.Kind, Name: t.Name, Alias: t.Alias, Needs: t.Needs, Stays: onDemand}
		}
	}

	for key, t := range w.before.Things {
		switch started := w.isStarted(t); {
		case started && (t.State != works || t.Stays == briefly):
			t.Stays, t.Full = onDemand, false // it may be a job
		case started && t.Stays == perhaps:
			t.Stays = untilBoot
		case t.State == stopped:
			continue
		case t.State != works, t.Stays == briefly:
			delete(all, key)
			continue
		}
		all[key] = t
	}

	return slices.SortedFunc(maps.Values(all), func(a, b thing) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), len(a.Needs)-len(b.Needs), strings.Compare(a.Name, b.Name))
	})
}

func (w *placeWatch) hasEffect(t thing, matches func(actions.Effect) bool) bool {
	return slices.ContainsFunc(w.effects, func(e actions.Effect) bool { return matches(e) && covers(e.Target, w.place, t) })
}

func (w *placeWatch) isStarted(t thing) bool {
	return (t.Kind == kindUnit || t.Kind == kindContainer) && w.hasEffect(t, bringsUp)
}

// rule compares a thing with itself. It may put what it finds into is.
func (w *placeWatch) rule(was thing, is *thing) ruling {
	if was.Full && !is.Full && is.State == works {
		is.State = missing
		if is.Kind == kindMount || is.Kind == kindUnit {
			is.State = failed
		}
	}

	rebooted := w.now.Boot != w.before.Boot
	switch {
	case was.Stays == unsteady && !w.isStarted(was) && is.State != failed && is.State != stopped:
		w.uncompared = append(w.uncompared, was.key()+", which kept restarting before")
		return excused
	case is.State == works:
		return w.ruleOnLife(was, is)
	case is.State == stopped && was.Stays == onDemand:
		return excused
	case is.State == starting:
		return w.ruleOnStart(*is)
	case !rebooted && w.endedWithEngine(*is):
		return w.wait()
	case was.Stays == perhaps && (is.State == stopped || is.GaveUp || is.Kind == kindAddress):
		return remarked
	case rebooted && (was.Stays == perhaps || was.Stays == untilBoot):
		return remarked
	case is.State == stopped && w.Undeclared && !rebooted && w.lives[was.key()] == nil:
		return remarked
	case w.keepsCrashing(is):
		return lost
	case is.State == missing, rebooted && is.State == stopped:
		return w.wait()
	}
	return lost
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
	}

	is.Says = "does not stay up"
	switch {
	case w.now.At.Sub(l.since) >= w.Settle, w.glancing && is.Restarts == 0:
		return fine
	case w.keepsCrashing(is):
		return lost
	}
	return w.wait()
}

func (w *placeWatch) keepsCrashing(is *thing) bool {
	if w.lives[is.key()] == nil && is.Restarts > 0 {
		w.lives[is.key()] = &life{restarts: is.Restarts}
	}

	l := w.lives[is.key()]
	if l == nil || is.Restarts-l.restarts < crashLoop {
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
	case is.Kind == kindContainer:
		w.uncompared = append(w.uncompared, "the health of "+is.key()+", which is still starting")
		return excused
	}
	return lost
}

// wait gives a thing time to come back, counted from when the place last had something starting.
func (w *placeWatch) wait() ruling {
	from := w.began
	if w.lastBusy.After(from) {
		from = w.lastBusy
	}
	if w.glancing || w.now.At.Sub(from) >= w.Settle+max(answerPatience, w.Patience/10) {
		return lost
	}
	return settling
}

// pardon changes the ruling on a thing that somebody meant to stop, or has accepted as lost.
func (w *placeWatch) pardon(is *thing, r ruling) ruling {
	stopsDaemon := slices.ContainsFunc(w.effects, func(e actions.Effect) bool { return leavesDown(e) && e.Interrupts() && !e.Awaited })
	if (w.hasEffect(*is, leavesDown) && !w.isStarted(*is)) || (is.Kind == kindSwift && stopsDaemon) { // the guards have judged that
		return excused
	}
	if w.consent.Covers(w.findingOf(*is)) {
		is.Says += ", which was accepted"
		return remarked
	}
	if w.others == nil {
		return r
	}

	isIt := func(t fleet.Target) bool { return covers(t, w.place, *is) }
	switch others := w.others(); {
	case slices.ContainsFunc(others.changed, isIt):
		is.Says += " after another run"
	case slices.ContainsFunc(others.held, isIt):
		is.Says += " and on hold"
	default:
		return r
	}
	return remarked
}

func (w *placeWatch) findingOf(t thing) actions.Finding {
	return actions.NewFinding("compare/lost", actions.Warn, w.place.Name, sanitize.Line(t.key()+" "+t.Says)).Affecting(t.key())
}

func (w *placeWatch) result() actions.Comparison {
	c := actions.Comparison{Remarks: w.remarks, Uncompared: slices.Concat(w.uncompared, w.before.Unknown, w.now.Unknown)}
	slices.Sort(c.Uncompared)
	c.Uncompared = slices.Compact(c.Uncompared)

	for _, t := range w.lost {
		c.Lost = append(c.Lost, w.findingOf(t))
	}
	for _, kind := range w.before.Read {
		switch topic := strings.Replace(kind+"s", "Swifts", "Swift", 1); {
		case kind == kindAccess, kind == kindAddress:
		case w.now.hasRead(kind):
			c.Compared = append(c.Compared, topic)
		case w.now.Unknown == nil:
			c.Uncompared = append(c.Uncompared, topic+", which could not be read afterwards")
		}
	}
	return c
}
