package verdict

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// ContinuingHelps reports whether a stopped run may get further in its direction, once the cause is fixed.
func ContinuingHelps(r *actions.RunRecord) bool {
	cannotResume := r.HasOtherVersion() && !r.Back
	if cannotResume || hasLostItsService(r) || HasKeptUsers(r) {
		return false
	}

	failures, hopeless := 0, 0
	for _, s := range r.Steps {
		if s.Status != actions.Failed || (r.Back && !s.Undoing) {
			continue
		}
		if s.Notes[actions.NoteStale] != nil && !r.Back {
			return false
		}

		failures++
		if s.Notes[actions.NoteStale] != nil || s.Notes[actions.NoteSpent] != nil || s.Notes[actions.NoteExitCode] != nil {
			hopeless++
		}
	}

	count := CountSteps(r)
	hasStepsLeft := count.NotStarted+count.Running+count.Paused > 0
	return hasStepsLeft || failures > hopeless || hopeless+count.Stays == 0
}

// UndoingHelps reports whether a rollback has something to bring back. After an automatic one, that
// takes another target that the run has changed.
func UndoingHelps(r *actions.RunRecord) bool {
	isRestorable := func(s actions.StepRecord) bool {
		if s.OnlyChangesPools() {
			return s.Notes[actions.NoteDrained] != nil
		}
		return s.Ran() && s.Final == "" && s.Notes[actions.NoteNothingToUndo] == nil
	}
	if r.Back || !slices.ContainsFunc(r.Steps, isRestorable) || hasMovedForGood(r) || hasLostItsService(r) {
		return false
	}
	if HasChangedNothing(r) || HasKeptUsers(r) {
		return false
	}

	matters := func(e actions.Effect) bool { return e.Interrupts() || e.Verb == actions.SendsUsers }
	stands := func(s actions.StepRecord) bool {
		onlyPulls := s.Key == "pull" // it has the effects of the whole replacement
		return s.Ran() && !onlyPulls && slices.ContainsFunc(s.Effects, matters)
	}
	return !hasReturned(r) || slices.ContainsFunc(r.Steps, stands)
}

// hasMovedForGood reports whether users are on a release with a contract migration, which blocks a rollback.
func hasMovedForGood(r *actions.RunRecord) bool {
	sendsUsers := func(e actions.Effect) bool { return e.Verb == actions.SendsUsers }
	hasSent := func(s actions.StepRecord) bool {
		return s.Status == actions.Succeeded && slices.ContainsFunc(s.Effects, sendsUsers)
	}
	return len(r.Consent.Moves) == 1 && r.Consent.Moves[0].OneWay && slices.ContainsFunc(r.Steps, hasSent)
}

// HasGoneAllBack reports whether a run has closed a site, and has given users the release before by itself.
func HasGoneAllBack(r *actions.RunRecord) bool {
	hasReopened := func(s actions.StepRecord) bool {
		return s.Status == actions.RolledBack && slices.ContainsFunc(s.Effects, closesSite)
	}
	return !r.Back && slices.ContainsFunc(r.Steps, hasReopened)
}

// hasReturned reports whether the run has rolled its failure back by itself.
func hasReturned(r *actions.RunRecord) bool {
	return !r.Back && slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Notes[actions.NoteReturned] != nil })
}

// HasChangedNothing reports whether a run has stopped before any step acted.
func HasChangedNothing(r *actions.RunRecord) bool {
	return !r.Back && !slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Acted })
}

// hasLostItsService reports whether another run has taken over the only service of this one.
func hasLostItsService(r *actions.RunRecord) bool {
	return len(r.Consent.Moves) == 1 && r.WasOvertaken()
}

// NeedsNewRelease reports whether a deploy has stopped at a fault that is most likely in its release: in the
// build, a job or one of its trials. Users are on the release before.
func NeedsNewRelease(r *actions.RunRecord) bool {
	blamesRelease := func(s actions.StepRecord) bool {
		isTrial := trials[s.Key] != "" && s.Notes[actions.NoteInconclusive] == nil
		isProgram := s.Notes[actions.NoteLog] != nil && (s.Target.Kind == fleet.KindBuild || strings.HasPrefix(s.Key, "job/"))
		return s.Status == actions.Failed && (isTrial || isProgram)
	}
	goesBack := r.Back || slices.ContainsFunc(r.Consent.Moves, func(m actions.Move) bool { return m.Back })
	_, isClosed := traceClosing(r)
	return !goesBack && !isClosed && hasFailedBeforeMoving(r) && slices.ContainsFunc(r.Steps, blamesRelease)
}
