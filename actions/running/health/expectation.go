package health

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// expectation is what a place must show after a wave. It does not change from one reading to the next.
type expectation struct {
	actions.Comparing
	actions.Awaiting
	place  fleet.Target
	before snapshot
	server *expectation // set if the place is only a client of that one

	// What may be different.
	declared actions.Expectation
	effects  []actions.Effect // of the wave's steps there
	consent  actions.Consent
	others   func() colleagues // may be nil

	isGlance   bool // the first reading decides
	isRecheck  bool // the place has passed, and this is a later look
	isMidway   bool // its ports and sites are not asked
	isDrained  bool // it has no visitors, so those and its clients are judged once it is put back
	isCanary   bool
	isRollback bool // the run has been rolled back

	followsGates bool // the plan's own steps have judged each group of containers
}

// addSteps takes in what the plan's steps at the place declare.
func (want *expectation) addSteps(p *actions.Plan, place actions.Place) {
	want.isDrained = place.Drained
	if want.isRollback {
		for _, i := range slices.Backward(place.Steps) {
			want.effects = append(want.effects, p.Steps[i].UndoEffects...)
		}
		return
	}

	want.Awaiting = place.Awaiting
	want.isRecheck = place.Passed
	want.isMidway = place.Midway
	if place.Failed {
		want.Patience = 0
	}

	first := &p.Steps[place.Steps[0]]
	want.declared = first.Expects
	want.isCanary = p.Waves && first.Stage < max(1, want.Canaries)
	for _, i := range place.Steps {
		want.effects = append(want.effects, p.Steps[i].Effects...)
	}
	for _, unit := range want.declared.Starts {
		want.effects = append(want.effects, actions.Starts.On(fleet.Target{Kind: fleet.KindUnit, Scope: want.place.Name, Name: unit})...)
	}
}

// ofChangedPlace returns the expectation of the place that the wave has changed: for a client, its server's.
func (want *expectation) ofChangedPlace() *expectation { return cmp.Or(want.server, want) }

// hasSeenVisitors reports whether an earlier look has judged the changed place by its visitors.
func (want *expectation) hasSeenVisitors() bool {
	changed := want.ofChangedPlace()
	return changed.isRecheck && !changed.IsBackInPool
}

// isFirstLookAtCanary reports whether the watch is the long one.
func (want *expectation) isFirstLookAtCanary() bool {
	return want.isCanary && !want.isGlance && !want.hasSeenVisitors()
}

// leavesVisitorsOut is false for a glance, which shows a resume what they have met.
func (want *expectation) leavesVisitorsOut() bool { return want.isDrained && !want.isGlance }

func (want *expectation) hasEffect(part component, matches func(actions.Effect) bool) bool {
	return slices.ContainsFunc(want.effects, func(e actions.Effect) bool { return matches(e) && covers(e.Target, want.place, part) })
}

func (want *expectation) isStarted(part component) bool {
	if want.isRecheck || (part.Kind != kindUnit && part.Kind != kindContainer) {
		return false
	}

	for _, e := range slices.Backward(want.effects) { // a playbook may restart a unit, and then stop it
		stopsUnit := part.Kind == kindUnit && leavesDown(e)
		if covers(e.Target, want.place, part) && (e.BringsUp() || stopsUnit) {
			return e.BringsUp()
		}
	}
	return false
}

func (want *expectation) awaitsBoot() bool {
	return !want.isRecheck && want.Patience > 0 && slices.ContainsFunc(want.effects, actions.Effect.Boots)
}

// isUndone reports whether a rollback may be meant to end a component. It takes away what its run has added.
func (want *expectation) isUndone(current component) bool {
	onlyStops := slices.ContainsFunc(want.effects, leavesDown) && !slices.ContainsFunc(want.effects, actions.Effect.BringsUp)
	mayBeOld := want.before.Unreachable && current.Kind != kindAccess
	mayBeHarmless := current.mayBeIntended() || mayBeOld
	return onlyStops || (mayBeHarmless && !want.isStarted(current))
}

// isIntended reports whether the step has declared that a component goes, or removes its package.
func (want *expectation) isIntended(current component) bool {
	declares := func(pattern string) bool {
		matches, _ := path.Match(pattern, current.key())
		return matches
	}
	isItsPackage := func(name string) bool { return stemOf(name) == stemOf(cmp.Or(current.Alias, current.Name)) }

	hasEnded := (current.Kind == kindUnit || current.Kind == kindContainer) && current.State == stopped
	isUninstalled := hasEnded && !want.isStarted(current) && slices.ContainsFunc(want.declared.Packages, isItsPackage)
	return isUninstalled || slices.ContainsFunc(want.declared.Retires, declares)
}

// stemOf returns what the names of a package and its units share: "postgresql" of "postgresql@15-main".
func stemOf(name string) string { return name[:strings.IndexAny(name+"-", "-@.:")] }

func (want *expectation) isAccepted(current component) bool {
	here := want.findingOf(current)
	here.About = nil
	anywhere := here
	anywhere.About = allPlaces
	return want.consent.Covers(here) || (current.mayBeIntended() && want.consent.Covers(anywhere))
}
