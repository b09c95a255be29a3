package services

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
)

// NoteInconclusive marks a failed step that says nothing about the release. It is stored with runs.
const NoteInconclusive = actions.NoteInconclusive

// NotePlanAgain marks a failed step that has changed what its deploy was planned for. A new plan can go on.
const NotePlanAgain = "plan-again"

type InconclusiveError struct{ error }

func (e InconclusiveError) Unwrap() error { return e.error }

// Inconclusive marks the error of a trial that could not judge the release.
func Inconclusive(err error) error { return InconclusiveError{err} }

// trialOf returns the trial that a step has decided, or "".
func trialOf(s actions.StepRecord) record.Trial {
	failed := s.Status == actions.Failed && s.Notes[NoteInconclusive] == nil
	switch {
	case !failed && s.Status != actions.Succeeded:
		return ""
	case s.Key == StepGate, failed && s.Key == StepHealthy:
		return record.Gate
	case failed && strings.HasPrefix(s.Key, StepStage+"/"):
		return record.Canary
	case s.Key == StepWatch, failed && s.Key == StepLegsAfter:
		return record.Watch
	}
	return ""
}

// HistoryIn returns what runs show of a service's releases and their trials.
func HistoryIn(runs []actions.RunRecord, s fleet.Service) (h record.History) {
	for i := range runs {
		if !concerns(runs[i], s) {
			continue
		}
		h.Outcomes = append(h.Outcomes, rollbacksIn(Part(&runs[i], s.Name))...)

		tests := runs[i].Kind == "service.deploy" || runs[i].Kind == "service.swap" || Builds(&runs[i])
		if !tests {
			continue
		}

		r := Part(&runs[i], s.Name)
		var p struct {
			Release   deployed.Release `json:"release"`
			Colour    fleet.Colour     `json:"colour"`
			Migration bool             `json:"migration"`
		}
		began := slices.ContainsFunc(r.Steps, func(x actions.StepRecord) bool {
			return !x.Started.IsZero() && (x.Key == StepStart || strings.HasPrefix(x.Key, StepJob+"/"))
		})
		if began && r.Kind == "service.deploy" && json.Unmarshal(r.Params, &p) == nil {
			release := RecordOf(p.Release, p.Colour)
			release.Contract = p.Migration
			h.Releases = append(h.Releases, release)
		}

		tested := deployedBy(r)
		for _, step := range slices.Backward(r.Steps) {
			if trial := trialOf(step); trial != "" && tested != "" {
				h.Outcomes = append(h.Outcomes, record.Outcome{Release: tested, Run: r.ID, Trial: trial, Failed: step.Status == actions.Failed, At: step.Ended.UnixMilli()})
			}
		}
	}
	return h
}

func concerns(r actions.RunRecord, s fleet.Service) bool {
	return slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService && t.Name == s.Name })
}

// CheckEarlierFailure warns of a release, or a digest, that has failed a trial.
func CheckEarlierFailure(st deployed.Service, runs []actions.RunRecord, r deployed.Release) (found Findings) {
	failure := st.History.Failure(r.Run, r.Digest)
	if failure == nil {
		return found
	}

	if failure.Trial == record.Rollback {
		found.Include(CheckEarlierRollback(st, r, actions.Warn))
		return found
	}

	why := ""
	for _, run := range runs {
		for _, step := range run.Steps {
			if run.ID == failure.Run && step.Status == actions.Failed && trialOf(step) == failure.Trial {
				why = ": " + step.Why()
			}
		}
	}
	found.Add(string(failure.Trial)+"/failed-before", actions.Warn, st.Name, "release %s failed its %s at %s%s", r.Name(), failure.Trial,
		time.UnixMilli(failure.At).Local().Format(time.DateTime), why)
	return found
}

// CheckContract adds a finding if a release is older than a contract migration. level applies while
// the data has that migration, as far as is known.
func CheckContract(st deployed.Service, r deployed.Release, level actions.Level) (found Findings) {
	h := st.History
	contract := h.ContractOnData()
	live, _ := st.Colour(st.Live).Release()
	if contract == nil || r.Digest == live.Digest || !h.Predates(r.Digest, r.Version, *contract) {
		return found
	}

	// A live release that is just as old shows that old code can run on this data.
	liveIsAsOld := h.Predates(live.Digest, live.Version, *contract)
	wasDeployedSince := live.Run > contract.Run // so it has passed a gate on the migrated data
	switch {
	case liveIsAsOld && wasDeployedSince:
		level = actions.Note
	case liveIsAsOld:
		level = actions.Warn
	}
	found.Add("migration/earlier", level, st.Name, "release %s may no longer work: it is older than the contract migration of %s",
		r.Name(), deployed.Recorded(*contract).Name())
	return found
}

// EndAfterGoingBack returns the error of a step that has taken users back from another run's failed release, to the
// named one. The rest of its plan was made for the other colour. what says how that release has failed.
func EndAfterGoingBack(pr actions.Progress, what, to string, wasRequested bool) error {
	notes := actions.Notes{verdict.NoteReturnedTo: {to}}
	next := "It is the requested release, so nothing was deployed"
	if !wasRequested {
		notes[NotePlanAgain] = []string{"true"}
		next = "The requested release needs a new plan"
	}
	pr.Note(notes)
	return actions.Stale(fmt.Errorf("%s. Rolled back automatically. %s", what, next))
}

// NotRolledBack returns the error of a way back that leaves users on a release, because only that one serves them.
func NotRolledBack(live, old, why string) error {
	return fmt.Errorf("NOT ROLLED BACK: users stay on %s, because %s cannot serve them: %s", live, old, why)
}
