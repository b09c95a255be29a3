// Package approval decides which plans need a second person, turns them into requests, and checks
// that what starts is what was approved.
package approval

import (
	"path"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// IDs of the findings about approval.
const (
	FindingNeeded = "approval/needed"
	findingGiven  = "approval/given"
)

// BecomesRequest reports whether confirming the plan makes a request instead of starting it.
func BecomesRequest(p *actions.Plan) bool {
	return p.Request == nil && actions.HasFinding(p.Findings, FindingNeeded)
}

// RulesFor returns the rules that may apply to a plan. None applies to taking users back, or to
// cleaning up after a run that did not finish.
func RulesFor(env *actions.Env, r *actions.Registry, p *actions.Plan) []fleet.ApprovalRule {
	if env.Fleet == nil || env.Fleet.Team == nil {
		return nil
	}

	action, _ := r.Get(p.Kind)
	harmless := action.Looks || action.Completes
	cleansUp := p.Undo && !undoesFinishedRun(p)
	if harmless || cleansUp || p.TakesUsersBack() {
		return nil
	}
	return env.Fleet.Team.Approvals
}

// IsNeeded reports whether a rule selects a plan, and no earlier approval covers it.
func IsNeeded(env *actions.Env, r *actions.Registry, p *actions.Plan) bool {
	selects := func(rule fleet.ApprovalRule) bool {
		return slices.ContainsFunc(countsAs(p), func(kind string) bool { return rule.Matches(kind, p.Targets, p.Blocked()) })
	}
	return slices.ContainsFunc(RulesFor(env, r, p), selects) && !stillApproved(p)
}

// CheckRules returns an error if an approval rule names no action, since that would turn it off.
func CheckRules(r *actions.Registry, rules []fleet.ApprovalRule) error {
	for _, rule := range rules {
		for _, pattern := range rule.Actions {
			if !slices.ContainsFunc(r.All(""), func(a actions.Action) bool { ok, _ := path.Match(pattern, a.ID); return ok }) {
				return advice.Errorf("an approval rule has the unknown action %q; %s lists the actions", pattern, advice.Command("team actions"))
			}
		}
	}
	return nil
}

// stillApproved reports whether the plan only continues what a colleague approved.
func stillApproved(p *actions.Plan) bool {
	run := p.Origin
	if !p.Continues() || run == nil || !actions.HasFinding(run.Findings, findingGiven) {
		return false
	}

	wentBack := p.Undo || run.Back || slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Status == actions.RolledBack || s.Undoing })
	gotWorse := slices.ContainsFunc(p.EarlierConsent().Beyond(p.Findings), func(f actions.Finding) bool { return f.Guard != actions.LeaseGuard })
	return !wentBack && !gotWorse
}
