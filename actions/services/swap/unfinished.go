package swap

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Ending is how a deploy ends the swap that another run has left unfinished, before it begins its own work.
type Ending struct {
	Kind  EndingKind `json:"kind"`
	Fault string     `json:"fault,omitempty"` // how the unproven release fails

	// Move leads to the colour that has the users afterwards. Its Proxies are those that have to be switched.
	Move Params `json:"move"`

	// IsAll is set if the deploy was asked for the very release that stays, and so has nothing else to do.
	IsAll bool `json:"is_all,omitempty"`
	// MayGoBack lets the deploy move users if the release fails its watch.
	MayGoBack bool `json:"may_go_back,omitempty"`
}

// EndingKind is stored with runs, so its values never change.
type EndingKind string

// Kinds of endings. Each leaves all users and all work with one release.
const (
	Finishes EndingKind = "finish"   // the release has passed its watch
	Accepts  EndingKind = "accept"   // it has not, but it answers, so it gets its watch now
	GoesBack EndingKind = "back"     // it fails, or has only some of the users
	Stays    EndingKind = "stay"     // it fails, and the old colour cannot take the users
	Untested EndingKind = "untested" // no request reaches either colour
	Settles  EndingKind = "settle"   // only the workers are out of order
)

// FindEnding returns nil unless a swap is unfinished. st has the history of the engines alone. hasStrayWorkers
// is set if the idle colour does some of the work.
func FindEnding(ctx context.Context, env *actions.Env, w services.World, st services.Present, run string, hasStrayWorkers bool) *Ending {
	colour, isHalfway := findHalfwayColour(st)
	if !isHalfway {
		colour = st.Live
	}
	if colour == "" || st.Deaf != nil || (isHalfway && lock.IsHeld(ctx, env, w, st.Service.Service)) {
		return nil
	}

	st.Live = colour
	release, _ := st.Colour(colour).Release()
	state := st.History.WatchOf(release.Run)
	isNewer := newer(st) == colour
	mayBeUnwatched := state == record.WatchUnknown && hasStrayWorkers && isNewer

	var e Ending
	switch {
	case state == record.WatchPassed && !isHalfway:
		e.Kind = Finishes
	case isHalfway, mayBeUnwatched, state == record.WatchAwaited, state == record.WatchFailed:
		e.Kind, e.Fault = chooseEnding(ctx, env, w, st, isHalfway)
	case hasStrayWorkers && (isNewer || !st.Headless()): // without a proxy, a worker that was started by hand makes its colour live
		e.Kind = Settles
	default:
		return nil
	}
	e.planMove(env, st, run)
	return &e
}

// findHalfwayColour returns the colour of an unfinished swap that has only a part of the users: those of
// a canary, or of some proxies, or not in the saved configuration.
func findHalfwayColour(st services.Present) (_ fleet.Colour, isFound bool) {
	colour := fleet.Blue
	if st.Green.Record().SwappedBy > st.Blue.Record().SwappedBy {
		colour = fleet.Green
	}
	state := st.History.WatchOf(st.Colour(colour).Record().Run)
	isUnfinished := state == record.WatchAwaited || state == record.WatchPassed
	return colour, isUnfinished && listProxiesToSwitch(st, colour) != nil && listProxiesToSwitch(st, colour.Other()) != nil
}

// listProxiesToSwitch leaves out those that are silent or have missed a switch, since a deploy has its own rules for them.
func listProxiesToSwitch(st services.Present, to fleet.Colour) (names []string) {
	for _, p := range st.Proxies {
		if p.View != nil && !p.View.Only(to) && !slices.Contains(st.Behind, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// chooseEnding tests the unproven release in st.Live, and the old colour if it is needed.
func chooseEnding(ctx context.Context, env *actions.Env, w services.World, st services.Present, isHalfway bool) (_ EndingKind, fault string) {
	test := newColourTest(ctx, env, services.Without{World: w, Silent: st.Silent}, st.Service)
	fault, isTested := test.testUnproven(ctx, st.Live)
	if fault == "" && st.History.WatchOf(st.Colour(st.Live).Record().Run) == record.WatchFailed {
		fault = "it failed in the run that made it live"
	}

	wantsBack := fault != "" || isHalfway
	switch {
	case wantsBack && mayRollBack(ctx, w, st) && test.canTakeUsers(ctx, st.Live.Other()):
		return GoesBack, fault
	case fault != "":
		return Stays, fault
	case isTested:
		return Accepts, ""
	}
	return Untested, ""
}

// mayRollBack reports whether the idle colour has the release that users had before, and nothing blocks a rollback to it.
func mayRollBack(ctx context.Context, w services.World, st services.Present) bool {
	old := st.Colour(st.Live.Other())
	release, _ := old.Release()
	state := st.History.WatchOf(release.Run)
	hadUsers := newer(st) == st.Live || state == record.SwapFinished
	if !hadUsers || state == record.WatchFailed {
		return false
	}

	var findings services.Findings
	judge(ctx, w, &findings, st, Params{Back: true})
	return !slices.ContainsFunc(unblocked(findings), func(f actions.Finding) bool { return f.Level == actions.Block })
}

// planMove takes a state in which the colour of the unfinished swap is live.
func (e *Ending) planMove(env *actions.Env, st services.Present, run string) {
	if e.Kind != GoesBack {
		st.Live = st.Live.Other()
	}
	if e.Kind == GoesBack && e.Fault != "" { // a failed release always stops
		st.StopOld = true
	}
	e.Move = Prepare(env, st, run)
	e.Move.Will, _ = st.Colour(e.Move.To).Release()
	if e.Kind == Accepts {
		e.Move.Web = listWeb(st.Service.Service, st.Colour(e.Move.To))
	}
	if e.Kind != Settles {
		e.Move.Proxies = listProxiesToSwitch(st, e.Move.To)
		e.Move.Carries = hasCopies(st.Service)
	} else {
		e.Move.Proxies = nil
	}

	if e.Kind == GoesBack {
		e.Move.Back = true
		e.Move.Hooks = services.Hooks(st.Service.Service, fleet.BeforeRollback, fleet.AfterRollback)
	}
}

// MovesUsers reports whether the ending changes the release that anybody gets. e may be nil.
func (e *Ending) MovesUsers() bool { return e != nil && (e.Kind == GoesBack || e.Move.Proxies != nil) }

// Presume returns the service as it will be after the ending.
func (e *Ending) Presume(st services.Present) services.Present {
	st.Live = e.Move.To
	st.Meant = e.Move.To
	st.Proxies = slices.Clone(st.Proxies)
	for i, p := range st.Proxies {
		if slices.Contains(e.Move.Proxies, p.Name) {
			view := *p.View
			view.Live = e.Move.To
			view.Kept = e.Move.To
			view.Canary = traffic.Share{}
			st.Proxies[i].View = &view
		}
	}
	return st
}

// Describe returns the sentences for a plan's summary.
func (e *Ending) Describe() string {
	const first = "First Ringside ends an unfinished swap: "
	stays := labelled(e.Move.To, e.Move.Will)
	left := labelled(e.Move.From, e.Move.Was)

	switch {
	case e.IsAll && e.Kind == Accepts:
		return fmt.Sprintf("An unfinished run has already made this release live as %s. Ringside watches it for %s, rolls back if it fails, and deploys nothing new.", stays, human.Span(e.Move.Verify))
	case e.IsAll:
		return fmt.Sprintf("An unfinished run has already made this release live as %s. Ringside tests it and finishes that swap, and deploys nothing new.", stays)
	case e.Kind == Finishes:
		return first + stays + " has passed its watch, and stays live."
	case e.Kind == Accepts:
		return fmt.Sprintf("%s%s has not been watched for errors, so Ringside watches it for %s, and keeps it if it passes.", first, stays, human.Span(e.Move.Verify))
	case e.Kind == GoesBack && e.Fault == "":
		return fmt.Sprintf("%s%s has only some of the users, and they return to %s.", first, left, stays)
	case e.Kind == GoesBack:
		return fmt.Sprintf("%s%s fails (%s), so Ringside rolls back to %s.", first, left, e.Fault, stays)
	case e.Kind == Stays:
		return fmt.Sprintf("%s%s fails (%s), but stays live, because %s cannot take over.", first, stays, e.Fault, left)
	case e.Kind == Untested:
		return first + stays + " has not been watched for errors and cannot be tested. It stays live."
	}
	return "First Ringside moves all background work to " + stays + ", and stops the workers of other releases."
}
