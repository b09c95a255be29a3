package health

import (
	"cmp"
	"time"

	"ringside/actions"
	"ringside/backends/base/exits"
)

// life is a start or reload that the watch has seen.
type life struct {
	id       string
	since    time.Time
	restarts int // the thing's count when it was first seen
	changes  int // of its id, which is all that a daemon with a pid file shows
}

// hasCrashedSince reports whether a failing exit has ended an earlier life.
func (t thing) hasCrashedSince(was thing) bool {
	return t.Failures > 0 && t.Restarts != was.Restarts && t.Life != was.Life
}

// ruleOnLife has whatever was started or reloaded stay up for the time to settle.
func (w *placeWatch) ruleOnLife(was thing, is *thing) ruling {
	livesOn := is.Life == was.Life && w.now.Boot == w.before.Boot
	recycles := was.Recycles && is.Recycles
	if livesOn || recycles || is.Life == "" {
		return fine
	}

	l := w.followLife(*is)
	if w.again && w.server == nil && is.hasCrashedSince(was) {
		return w.ruleOnLateCrash(was, is, l)
	}

	is.Says = "does not stay up"
	switch {
	case w.now.At.Sub(l.since) >= w.Settle, w.glancing && is.Restarts == 0:
		w.remarkOnCrash(was, *is)
		return fine
	case w.keepsCrashing(is):
		return lost
	case l.changes == 0 && !w.glancing: // it may have come up just in time
		return settling
	}
	return w.wait(thing{})
}

func (w *placeWatch) followLife(is thing) *life {
	l := w.lives[is.key()]
	if l == nil {
		l = &life{id: is.Life, since: w.now.At, restarts: is.Restarts}
		if plausible := is.Age > 0 && is.Age < w.now.At.Sub(w.before.At); plausible { // a host's two clocks can disagree
			l.since = l.since.Add(-is.Age)
		}
		w.lives[is.key()] = l
	} else if l.id != is.Life {
		if l.id == "" { // it was down when it was first seen
			l.restarts = is.Restarts
		}
		l.id, l.since = is.Life, w.now.At
		l.changes++
	}
	return l
}

// ruleOnLateCrash is for a crash after the place has passed. A later wave may have restarted the
// thing's database, so one crash is no loss. But it must now outlive the life that it had in this run.
func (w *placeWatch) ruleOnLateCrash(was thing, is *thing, l *life) ruling {
	lived := l.since.Sub(cmp.Or(w.before.Since, w.before.At))
	proof := max(w.Settle, min(lived*3/2, exits.Recovery))
	hasRecovered := w.now.At.Sub(l.since) >= proof

	is.Says = "keeps restarting"
	switch {
	case is.Restarts > l.restarts, was.Relapsed && w.hasEffect(was, actions.Effect.BringsUp):
		return lost
	case hasRecovered:
		w.remarkOnCrash(was, *is)
		return fine
	case w.glancing:
		return lost
	}
	return settling
}

func (w *placeWatch) remarkOnCrash(was, is thing) {
	if is.hasCrashedSince(was) {
		w.remarks = append(w.remarks, w.nameOf(is)+" crashed, and runs again")
	}
}

// keepsCrashing is false for a client, which may well exit until its server is back.
func (w *placeWatch) keepsCrashing(is *thing) bool {
	if w.lives[is.key()] == nil && is.Restarts > 0 {
		w.lives[is.key()] = &life{restarts: is.Restarts}
	}

	l := w.lives[is.key()]
	if l == nil || w.server != nil || !exits.IsLoop(max(is.Restarts-l.restarts, l.changes-1), 0) {
		return false
	}
	is.Says = "keeps restarting"
	return true
}

// keepHistory keeps a later reading from excusing the run's own crashes as a habit of the thing.
func (w *placeWatch) keepHistory(is thing) thing {
	was := w.before.Things[is.key()]
	if (is.Stays == unsteady || was.Stays == unsteady) && !w.isAccepted(is) {
		is.Stays = was.Stays
	}
	is.Recycles = is.Recycles || was.Recycles
	is.Relapsed = was.Relapsed || (w.again && is.hasCrashedSince(was))
	return is
}
