package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
)

// NoteReturnedTo is on a step that has taken users back from another run's release. It names the one that they have now.
const NoteReturnedTo = "returned-to"

// NoteMeasuredUsers holds a service, the release that its users have after the last step, and how that fails.
// Without a fault, they have stayed there because the release before it fails.
const NoteMeasuredUsers = "users"

// NoteUsersFail returns the notes of a run that leaves users on a release that does not serve them.
func NoteUsersFail(service, release, fault string) actions.Notes {
	return actions.Notes{NoteMeasuredUsers: {service, release, fault}}
}

// NoteUsersStay returns the notes of a way back that leaves users where they are, since only that release serves them.
func NoteUsersStay(service, release string) actions.Notes { return NoteUsersFail(service, release, "") }

// NoteDoubtedUsers is like NoteMeasuredUsers, for a sign of failure that is no proof.
const NoteDoubtedUsers = "users-in-doubt"

// NoteUsersMayFail returns the notes of a run that cannot vouch for the release on which it leaves users.
func NoteUsersMayFail(service, release, why string) actions.Notes {
	return actions.Notes{NoteDoubtedUsers: {service, release, why}}
}

// FindUsersDoubt returns why a run cannot vouch for the release on which it has left users, or "".
func FindUsersDoubt(r *actions.RunRecord) string {
	for _, j := range traceJourneys(r) {
		if j.doubt != "" && j.measured == "" {
			return j.doubt
		}
	}
	return ""
}

// DoubtsRelease reports whether a run has seen a sign that a release fails its users.
func DoubtsRelease(r *actions.RunRecord, release string) bool {
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
		users := s.Notes[NoteDoubtedUsers]
		return len(users) == 3 && users[1] == release
	})
}

// HasKeptUsers reports whether a run has not gone back, for the sake of its users.
func HasKeptUsers(r *actions.RunRecord) bool {
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
		users := s.Notes[NoteMeasuredUsers]
		return len(users) == 3 && users[2] == ""
	})
}

// FindUsersFault returns how the release fails on which a run has left users, or "".
func FindUsersFault(r *actions.RunRecord) string {
	for _, j := range traceJourneys(r) {
		if j.fault != "" {
			return j.fault
		}
	}
	return ""
}

// journey is how far a run has taken the users of a service.
type journey struct {
	planned      actions.Move // zero if the plan has not said
	to           string
	returnedTo   string // the run has only rolled back the release of another run
	incomplete   bool   // a switch has not taken effect
	mayHaveMoved bool   // a switch or a share may be in effect
	undone       bool   // one was rolled back automatically

	measured, fault string // see NoteMeasuredUsers
	doubted, doubt  string // see NoteDoubtedUsers
}

// describeUsers says where the users of each service are, as far as its switches agree.
func describeUsers(r *actions.RunRecord) (lines []string) {
	journeys := traceJourneys(r)
	wasClosed, isClosed := traceClosing(r)

	for _, service := range slices.Sorted(maps.Keys(journeys)) {
		j, where := journeys[service], ""
		hasFailedToPrepare := r.Status == actions.Failed && !r.Back && j.planned.To != ""

		switch {
		case j.fault != "":
			where = fmt.Sprintf("are on %s, which does not work: %s", cmp.Or(j.measured, "a release"), j.fault)
		case j.measured != "":
			where = "stay on " + j.measured + ", since the previous release cannot serve them"
		case j.doubt != "":
			where = fmt.Sprintf("are on %s, which may not work: %s", cmp.Or(j.doubted, "a release"), j.doubt)
		case j.planned.Headless, j.to == "" && !hasFailedToPrepare:
			continue
		case r.WasOvertaken():
			lines = append(lines, fmt.Sprintf("The run that took over decides which release the users of %s get.", service))
			continue
		case j.returnedTo != "":
			where = "are back on " + j.returnedTo
		case j.to != "" && !j.incomplete && HasGoneAllBack(r): // it found the switch made, and its error says where users went
			continue
		case j.to != "" && !j.incomplete:
			where = "are on " + j.to
		case j.mayHaveMoved:
			continue
		case isClosed:
			where = "may get no answer: the site was taken offline, and not brought back"
		case j.planned.To != "" && j.planned.From == "":
			where = "have no release yet"
		case wasClosed:
			where = "are back on " + cmp.Or(j.planned.From, "the previous release") + ", after a downtime"
		case j.planned.WasDown:
			where = "may get no answer, as before this run"
		case j.undone:
			where = "are back on " + cmp.Or(j.planned.From, "the old colour")
		case j.planned.From != "" && r.Earlier == nil: // before a resume, another run may have moved them
			where = "are still on " + j.planned.From
		default:
			where = "were not moved"
		}
		lines = append(lines, fmt.Sprintf("Users of %s %s.", service, where))
	}
	return lines
}

func traceJourneys(r *actions.RunRecord) map[string]journey {
	journeys := map[string]journey{}
	for _, m := range r.Consent.Moves {
		journeys[m.Service] = journey{planned: m}
	}

	for _, s := range r.Steps {
		if to := s.Notes[NoteReturnedTo]; to != nil {
			j := journeys[s.Target.Name]
			j.returnedTo = to[0]
			journeys[s.Target.Name] = j
		}
		if users := s.Notes[NoteMeasuredUsers]; len(users) == 3 {
			j := journeys[users[0]]
			j.measured = users[1]
			j.fault = cmp.Or(j.fault, users[2])
			journeys[users[0]] = j
		}
		if users := s.Notes[NoteDoubtedUsers]; len(users) == 3 {
			j := journeys[users[0]]
			j.doubted = users[1]
			j.doubt = users[2]
			journeys[users[0]] = j
		}
	}

	for _, i := range r.Order() {
		now := standingAfter(r, r.Steps[i])
		arrived := now == changed || now == unchanged
		if r.Back {
			arrived = now == rolledBack
		}

		for _, e := range r.Steps[i].Effects {
			if e.Verb != actions.SendsUsers {
				continue
			}
			j := journeys[e.Target.Name]
			j.mayHaveMoved = j.mayHaveMoved || r.Back || (now != notStarted && now != rolledBack)
			j.undone = j.undone || now == rolledBack
			if e.Identity != "" {
				j.to = e.Identity
				j.incomplete = j.incomplete || !arrived
			}
			journeys[e.Target.Name] = j
		}
	}
	return journeys
}

// traceClosing reports whether a deploy in place has stopped the old release, and whether it has left it so.
func traceClosing(r *actions.RunRecord) (wasClosed, isClosed bool) {
	for _, s := range r.Steps {
		if slices.ContainsFunc(s.Effects, closesSite) {
			wasClosed = wasClosed || s.Acted || s.Notes[actions.NoteReturned] != nil
			isClosed = isClosed || s.Ran() || s.Status == actions.Skipped
		}
	}
	return wasClosed, isClosed
}

// hasFailedBeforeMoving reports whether a release has failed with its users on the one before.
func hasFailedBeforeMoving(r *actions.RunRecord) bool {
	mayHaveMoved := func(j journey) bool { return j.mayHaveMoved }
	return r.Status == actions.Failed && r.Consent.Moves != nil && !slices.ContainsFunc(slices.Collect(maps.Values(traceJourneys(r))), mayHaveMoved)
}

func closesSite(e actions.Effect) bool {
	return e.Verb == actions.TakesDown && e.Manner == actions.WithService
}
