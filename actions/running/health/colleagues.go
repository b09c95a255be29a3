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
	since := slices.MinFunc(watches, func(a, b *placeWatch) int { return a.want.before.At.Compare(b.want.before.At) }).want.before.At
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
		isOwn := h.Purpose != "" && h.Purpose == p.HoldPurpose
		if h.Since.After(since) && !isOwn {
			c.held = append(c.held, h.Target)
		}
	}
	return c
}

func leavesDown(e actions.Effect) bool { return e.Verb == actions.TakesDown && !e.BringsUp() }

// covers reports whether a target is a component at a place, or what that belongs to.
func covers(target, place fleet.Target, part component) bool {
	switch target.Kind {
	case fleet.KindUnit:
		return target.Scope == place.Name && part.belongsToUnit(strings.TrimSuffix(target.Name, ".service"))
	case fleet.KindContainer:
		if part.Kind == kindService {
			return strings.HasSuffix(part.Name, " on "+target.Scope)
		}
		onEngine := slices.Contains(part.Needs, kindAccess+" engine "+target.Scope)
		return part.Kind == kindContainer && onEngine && path.Base(part.Name) == target.Name
	case fleet.KindInstance:
		return part.Kind == kindGuest && part.Name == target.Name
	case fleet.KindService, fleet.KindSandbox:
		return part.belongsToService(target.Name)
	}
	return false
}

func (part component) belongsToUnit(unit string) bool {
	switch part.Kind {
	case kindUnit, kindPort:
		return unit == part.Name || unit == part.Alias
	case kindAccess:
		isEngine := part.Name != "SSH" && part.Name != "systemd"
		return isEngine && survey.IsEngineUnit(unit)
	}
	return false
}

func (part component) belongsToService(service string) bool {
	switch part.Kind {
	case kindContainer, kindPage:
		return part.Alias == service
	case kindService:
		return strings.HasPrefix(part.Name, service+" ")
	}
	return false
}
