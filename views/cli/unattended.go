package cli

import (
	"context"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/running/schedule"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// UnattendedRule returns what the flags accept for work that skips the items with other warnings.
func (a *App) UnattendedRule() *actions.Unattended {
	rule := &actions.Unattended{Accepted: map[string][]string{"": a.Flags.Accept.keys}}
	if !a.IsStrict() && a.Flags.Reason != "" {
		rule.Passes = func(id string) bool { return actions.HarmOf(id) == actions.HarmRisk && !containers.NeedsItsKey(id) }
	}
	return rule
}

func (a *App) isScripted() bool { return a.Flags.Yes || (a.Flags.DryRun && a.IsStrict()) }

// Filterer is a Chooser that tells the targets which the arguments name from those which they only match.
type Filterer interface {
	IsNamed(t fleet.Target, args []string) bool
}

// withFiltered returns the context for an action that JudgesOneByOne. At a terminal, a person reads the warnings.
func (a *App) withFiltered(ctx context.Context, filter Filterer, targets []fleet.Target, args []string) context.Context {
	rule := a.UnattendedRule()
	if !a.isScripted() {
		rule.Passes = func(string) bool { return true }
	}

	rule.Filtered = map[string]bool{}
	for _, t := range targets {
		if !filter.IsNamed(t, args) {
			rule.Filtered[t.Key()] = true
		}
	}
	if len(rule.Filtered) == 0 {
		return ctx
	}
	return actions.WithUnattended(ctx, rule)
}

// PlanUnattended builds a plan under a rule. A dry run opens no problem.
func (a *App) PlanUnattended(ctx context.Context, env *actions.Env, o actions.Order, rule *actions.Unattended) (*actions.Plan, error) {
	if a.Flags.DryRun {
		return schedule.Plan(a.TellWaits(ctx), env, a.Actions, o, rule)
	}
	return schedule.PlanAndRemember(a.TellWaits(ctx), env, a.Actions, o, rule)
}

// sweep carries out what it can of an order. A script must not take a part for the whole.
func (a *App) sweep(ctx context.Context, env *actions.Env, o actions.Order) error {
	rule := a.UnattendedRule()
	plan, err := a.PlanUnattended(ctx, env, o, rule)
	if err := a.carryOutIfAny(ctx, env, Job{Plan: plan, Asked: o.Targets, isSweep: true}, err); err != nil || rule.Refusals() == nil {
		return err
	}
	return Exitf(ExitFailed, "skipped, because a warning is not accepted: %s", human.Few(rule.Refusals(), 8))
}
