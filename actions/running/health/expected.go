package health

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// expected returns what worked before, what the wave starts, and the daemons that have appeared.
func (w *placeWatch) expected() (things []thing) {
	all := map[string]thing{}
	for key, t := range w.now.Things {
		isNewDaemon := t.Kind == kindUnit && t.Stays != briefly && t.Journal != "" && w.before.hasRead(kindUnit)
		if isNewDaemon || w.isStarted(t) {
			all[key] = thing{Kind: t.Kind, Name: t.Name, Alias: t.Alias, Needs: t.Needs, Stays: onDemand}
		}
		if w.before.Blind && (t.Vital || (t.AtBoot && t.Stays == always)) {
			all[key] = thing{Kind: t.Kind, Name: t.Name, Alias: t.Alias, Needs: t.Needs, Vital: t.Vital, AtBoot: t.AtBoot}
		}

		isStartedDaemon := t.Kind == kindUnit && t.Stays == always && w.isStarted(t) && (t.State == works || t.Vital)
		if isStartedDaemon && !slices.ContainsFunc(w.cameUp, func(up thing) bool { return up.Name == t.Name }) {
			w.cameUp = append(w.cameUp, thing{Kind: t.Kind, Name: t.Name, Alias: t.Alias, Journal: t.Journal})
		}
	}

	for key, t := range w.before.Things {
		switch started := w.isStarted(t); {
		case started && (t.State != works || t.Stays == briefly):
			t.Stays, t.Full = onDemand, false // it may be a job
			t.State = works
		case started && t.Stays == perhaps:
			t.Stays = untilBoot
		case t.State == stopped && !w.before.Blind:
			continue
		case t.State != works, t.Stays == briefly:
			delete(all, key)
			continue
		}
		all[key] = t
	}

	for _, t := range w.cameUp {
		if was, listed := all[t.key()]; !listed || was.Stays == onDemand {
			all[t.key()] = t
		}
	}

	return slices.SortedFunc(maps.Values(all), func(a, b thing) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), len(a.Needs)-len(b.Needs), strings.Compare(a.Name, b.Name))
	})
}

func (w *placeWatch) hasEffect(t thing, matches func(actions.Effect) bool) bool {
	return slices.ContainsFunc(w.effects, func(e actions.Effect) bool { return matches(e) && covers(e.Target, w.place, t) })
}

func (w *placeWatch) isStarted(t thing) bool {
	if w.again || (t.Kind != kindUnit && t.Kind != kindContainer) {
		return false
	}

	for _, e := range slices.Backward(w.effects) { // a playbook may restart a unit, and then stop it
		if covers(e.Target, w.place, t) && (e.BringsUp() || (t.Kind == kindUnit && leavesDown(e))) {
			return e.BringsUp()
		}
	}
	return false
}

func (w *placeWatch) boots() bool {
	return !w.again && w.Patience > 0 && slices.ContainsFunc(w.effects, actions.Effect.Boots)
}

// pardon changes the ruling on a thing that somebody meant to stop, or has accepted as lost.
func (w *placeWatch) pardon(was thing, is *thing, r ruling) ruling {
	stopsDaemon := slices.ContainsFunc(w.effects, func(e actions.Effect) bool { return leavesDown(e) && e.Interrupts() && !e.Awaited })
	if (w.hasEffect(*is, leavesDown) && !w.isStarted(*is)) || (is.Kind == kindSwift && stopsDaemon) { // the guards have judged that
		return excused
	}

	isIt := func(t fleet.Target) bool {
		return covers(t, w.place, *is) || (w.again && t.Key() == w.place.Key())
	}
	switch {
	case w.isIntended(*is):
		is.Says += ", as intended"
	case w.isAccepted(*is):
		is.Says += ", which was accepted"
	case w.back && !was.Owed && w.isUndone(*is):
		is.Says += " after the rollback"
	case was.Left && !w.isStarted(was):
		is.Says += " since an earlier run"
		w.unmended = true
	case w.others == nil:
		return r
	case slices.ContainsFunc(w.others().changed, isIt):
		is.Says += " after another run"
	case slices.ContainsFunc(w.others().held, isIt):
		is.Says += " and on hold"
	default:
		return r
	}
	return remarked
}

// isUndone reports whether a rollback may be meant to end a thing. It takes away what its run has added.
func (w *placeWatch) isUndone(is thing) bool {
	onlyStops := slices.ContainsFunc(w.effects, leavesDown) && !slices.ContainsFunc(w.effects, actions.Effect.BringsUp)
	mayBeOld := w.before.Blind && is.Kind != kindAccess
	return onlyStops || ((is.mayBeIntended() || mayBeOld) && !w.isStarted(is))
}

// isIntended reports whether the step has declared that a thing goes, or removes its package.
func (w *placeWatch) isIntended(is thing) bool {
	declares := func(pattern string) bool {
		matches, _ := path.Match(pattern, is.key())
		return matches
	}
	isItsPackage := func(name string) bool { return stemOf(name) == stemOf(cmp.Or(is.Alias, is.Name)) }

	hasEnded := (is.Kind == kindUnit || is.Kind == kindContainer) && is.State == stopped
	return slices.ContainsFunc(w.expects.Retires, declares) ||
		(hasEnded && !w.isStarted(is) && slices.ContainsFunc(w.expects.Packages, isItsPackage))
}

// stemOf returns what the names of a package and its units share: "postgresql" of "postgresql@15-main".
func stemOf(name string) string { return name[:strings.IndexAny(name+"-", "-@.:")] }

func (w *placeWatch) isAccepted(is thing) bool {
	here, anywhere := w.findingOf(is), w.findingOf(is)
	here.About = nil
	anywhere.About = allPlaces
	return w.consent.Covers(here) || (is.mayBeIntended() && w.consent.Covers(anywhere))
}

// allPlaces is the subject of a difference that is accepted for a whole run.
var allPlaces = []string{"*"}

// mayBeIntended is false for a crash: accepting one says nothing about the next host.
func (t thing) mayBeIntended() bool {
	mayHaveCrashed := t.Kind == kindUnit && t.Journal == "" // a pid file does not show that
	return t.Altered || (t.State == stopped && !mayHaveCrashed)
}
