package services

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Runs is like ReadRuns, but an unreadable ledger counts as empty.
func Runs(ctx context.Context, env *actions.Env, s fleet.Service) []actions.RunRecord {
	runs, _ := ReadRuns(ctx, env, s)
	return runs
}

// ReadRuns returns a service's most recent runs.
func ReadRuns(ctx context.Context, env *actions.Env, s fleet.Service) ([]actions.RunRecord, error) {
	if env.Ledger == nil {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, livestate.AnswerLimit)
	defer cancel()
	return env.Ledger.Runs(ctx, actions.RunQuery{Target: s.Target().Key(), Limit: 50})
}

// Part returns the part of a run that concerns one service, with the builds that all share.
func Part(r *actions.RunRecord, service string) *actions.RunRecord {
	if !slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Part == service }) {
		return r
	}
	part := *r
	part.Steps = nil
	for _, s := range r.Steps {
		if s.Part == service || s.Target.Kind == fleet.KindBuild {
			s.Rename(strings.TrimSuffix(s.Name, Tagged(service)))
			part.Steps = append(part.Steps, s)
		}
	}
	return &part
}

// Tagged returns the step name suffix that shows the step's service.
func Tagged(service string) string { return " (" + service + ")" }

// Builds reports whether a run builds images, which it may then deploy.
func Builds(r *actions.RunRecord) bool { return strings.HasPrefix(r.Kind, "build.") }

// Deployed identifies a release by its service and the ID of the run that deployed it.
type Deployed struct{ Service, Run string }

// Gates returns each release's latest gate step, from either the deploy or a later swap. runs
// must be sorted newest first. Releases with no gate in runs are omitted.
func Gates(runs []actions.RunRecord) map[Deployed]*actions.StepRecord {
	out := map[Deployed]*actions.StepRecord{}
	for i := range runs {
		r := &runs[i]
		for k := range r.Steps {
			s := &r.Steps[k]
			mayDeploy := strings.HasPrefix(r.Kind, "service.") || Builds(r)
			if s.Key != StepGate || !mayDeploy {
				continue
			}
			if by := (Deployed{s.Target.Name, deployedBy(r)}); out[by] == nil && by.Run != "" {
				out[by] = s
			}
		}
	}
	return out
}

// deployedBy returns the ID of the run that deployed the release that r tested.
func deployedBy(r *actions.RunRecord) string {
	if r.Kind == "service.deploy" || Builds(r) {
		var p struct {
			Machines struct {
				Group string `json:"group"` // an earlier run's, if this one has completed that
			} `json:"machines"`
		}
		_ = json.Unmarshal(r.Params, &p) // containers have no such field
		return cmp.Or(p.Machines.Group, r.ID)
	}
	var p struct {
		Will deployed.Release `json:"will"`
	}
	if json.Unmarshal(r.Params, &p) != nil { // written by a different version
		return ""
	}
	return p.Will.Run
}

// Unproven returns the run that gave users the live release, if that has not passed its watch. Otherwise it returns "".
func Unproven(s deployed.Service) string {
	live, _ := s.Colour(s.Live).Release()
	switch s.History.WatchOf(live.Run) {
	case record.WatchAwaited, record.WatchFailed:
		return s.History.Release(live.Run).SwappedBy
	}
	return ""
}

// CheckUnproven warns a plan that removes the idle colour, if users left it in a swap that did not finish.
// Only a finished swap puts the old colour on hold.
func CheckUnproven(runs []actions.RunRecord, s deployed.Service, idle *deployed.ColourState) (found Findings) {
	const risk = "%s may be the last good release: run %s moved users, but its watch did not pass; "

	s.History = record.Merge(s.History, HistoryIn(runs, s.Service))
	switch run := Unproven(s); {
	case run == "" || idle.Empty():
		return nil
	case CanContinue(runs, s.History, run):
		found.Add("hold/unproven", actions.Warn, s.Name, risk+"resume it or roll it back first", idle.Colour, run)
	default:
		found.Add("hold/unproven", actions.Warn, s.Name, risk+"if the live release fails, run: %s", idle.Colour, run, advice.Action("service.rollback", s.Target()))
	}
	return found
}

// CanContinue reports whether "runs resume" and "runs rollback" are good advice: the run is in this ledger, this
// version can resume it, and nobody has overtaken it.
func CanContinue(runs []actions.RunRecord, h record.History, run string) bool {
	hasOtherVersion := slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return r.ID == run && r.HasOtherVersion() })
	return IsAtHand(runs, run) && !hasOtherVersion && !h.IsOvertaken(run)
}

// IsAtHand reports whether a run is among the runs, and needs no files of another machine.
func IsAtHand(runs []actions.RunRecord, id string) bool {
	return slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return r.ID == id && !unreverted.IsBuiltElsewhere(r) })
}
