package schedule

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// ErrAllSkipped means that each item with something to do has a warning that nobody has accepted.
var ErrAllSkipped = errors.New("nothing was started, because a warning is not accepted")

// Plan builds a plan with nobody there. The action skips the items that it warns of itself; for those that a
// guard warns of, it plans again.
func Plan(ctx context.Context, env *actions.Env, reg *actions.Registry, o actions.Order, rule *actions.Unattended) (*actions.Plan, error) {
	rule.RuledOut = map[string]actions.Finding{}
	for {
		rule.Skips = nil
		p, err := reg.Build(actions.WithUnattended(ctx, rule), env, o.Action, o.Targets, o.Args)
		if errors.Is(err, actions.ErrNothingToDo) && rule.Refusals() != nil {
			return nil, explainSkips(rule.Skips)
		}
		if err != nil || p.Blocked() || !ruleOut(p, rule) {
			return p, err
		}
	}
}

func explainSkips(skips []actions.Skip) error {
	var lines []string
	for _, s := range skips {
		lines = append(lines, fmt.Sprintf("%s [%s]", s.Finding.Line(), actions.SpellKey(s.Finding.ID())))
	}
	return fmt.Errorf("%w: %s", ErrAllSkipped, strings.Join(lines, "; "))
}

// ruleOut reports whether it has found more items to skip. A warning that names none is about all of them.
func ruleOut(p *actions.Plan, rule *actions.Unattended) bool {
	before := len(rule.RuledOut)
	for _, f := range p.Findings {
		if slices.ContainsFunc(rule.Skips, func(s actions.Skip) bool { return s.Finding.ID() == f.ID() && !s.Refused }) {
			continue // its item is not in the plan
		}

		subjects, _ := fleet.Expand(f.Subject) // then it is no range
		subjects = slices.Concat(subjects, f.About, []string{f.Subject})
		isNamed := func(s actions.Step) bool {
			return slices.Contains(subjects, s.Target.String()) || slices.Contains(subjects, s.Target.Scope)
		}
		namesSome := slices.ContainsFunc(p.Steps, isNamed)

		for _, s := range p.Steps {
			if rule.Refuses(s.Target, f) && (isNamed(s) || !namesSome) {
				own := actions.NewFinding(f.ID(), f.Level, s.Target.String(), f.Says())
				if !namesSome {
					own.Text = f.Line()
				}
				rule.RuledOut[own.Subject] = own
			}
		}
	}
	return len(rule.RuledOut) > before
}

// PlanAndRemember is Plan for work that is going to run. What it skips becomes a problem, and what an
// earlier plan of the same targets has skipped is forgotten.
func PlanAndRemember(ctx context.Context, env *actions.Env, reg *actions.Registry, o actions.Order, rule *actions.Unattended) (*actions.Plan, error) {
	p, err := Plan(ctx, env, reg, o, rule)
	hasLooked := err == nil || errors.Is(err, actions.ErrNothingToDo) || rule.Skips != nil
	if !hasLooked || env.StateDir == "" {
		return p, err
	}

	if unsaved := remember(ctx, env, o.Targets, rule.Skips); unsaved != nil && p != nil {
		p.Findings = append(p.Findings, actions.Finding{Guard: "unattended", Level: actions.Note, Leads: true, Text: "the list of problems will not show what is skipped: " + unsaved.Error()})
	}
	return p, err
}
