package health

import (
	"context"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// colleagues is what others have declared since "before" was noted.
type colleagues struct {
	changed []fleet.Target // by other runs
	held    []fleet.Target
}

// readColleagues returns nothing if the ledger cannot be read, so that nothing is excused.
func readColleagues(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch) (c colleagues) {
	if env.Ledger == nil {
		return c
	}

	// A restart that is over excuses nothing: it may have been a failed attempt to mend the loss.
	since := slices.MinFunc(watches, func(a, b *placeWatch) int { return a.before.At.Compare(b.before.At) }).before.At
	runs, _ := env.Ledger.Runs(ctx, actions.RunQuery{Since: since})
	for _, run := range runs {
		for _, s := range run.Steps {
			if run.ID == p.ID || !s.Acted {
				continue
			}
			c.changed = append(c.changed, actions.TargetsOf(s.Effects, func(e actions.Effect) bool { return leavesDown(e) || e.Verb == actions.SendsUsers })...)
			if s.Target.Kind == fleet.KindSandbox {
				c.changed = append(c.changed, s.Target)
			}
		}
	}
	for _, run := range actions.OtherRuns(actions.OneReading(ctx), env, p) {
		c.changed = append(c.changed, actions.TargetsOf(run.Effects, func(e actions.Effect) bool { return e.Verb == actions.TakesDown || e.Verb == actions.SendsUsers })...)
	}

	holds, _ := env.Ledger.Holds(ctx)
	for _, h := range holds {
		if isOwn := h.Purpose != "" && h.Purpose == p.HoldPurpose; h.Since.After(since) && !isOwn {
			c.held = append(c.held, h.Target)
		}
	}
	return c
}

func leavesDown(e actions.Effect) bool { return e.Verb == actions.TakesDown && !e.BringsUp() }

// covers reports whether a target is a thing at a place, or what that belongs to.
func covers(target, place fleet.Target, t thing) bool {
	switch target.Kind {
	case fleet.KindUnit:
		name := strings.TrimSuffix(target.Name, ".service")
		isEngine := t.Kind == kindAccess && t.Name != "SSH" && t.Name != "systemd"
		isUnit := (t.Kind == kindUnit || t.Kind == kindPort) && (name == t.Name || name == t.Alias)
		return target.Scope == place.Name && (isUnit || (isEngine && survey.IsEngineUnit(name)))
	case fleet.KindContainer:
		if t.Kind == kindService {
			return strings.HasSuffix(t.Name, " on "+target.Scope)
		}
		onEngine := slices.Contains(t.Needs, kindAccess+" engine "+target.Scope)
		return t.Kind == kindContainer && onEngine && path.Base(t.Name) == target.Name
	case fleet.KindInstance:
		return t.Kind == kindGuest && t.Name == target.Name
	case fleet.KindService, fleet.KindSandbox:
		isPart := t.Kind == kindContainer || t.Kind == kindPage
		return (isPart && t.Alias == target.Name) || (t.Kind == kindService && strings.HasPrefix(t.Name, target.Name+" "))
	}
	return false
}
