package sandboxes

import (
	"slices"

	"ringside/actions"
	plans "ringside/actions/instances"
)

// locate adds the account and region of each cloud in which a plan acts.
func (b *planner) locate(plan *actions.Plan, items []item) error {
	for _, p := range b.set.Providers {
		name := p.Target().Name
		c, ok := b.set.Cloud(name)
		if !ok || !slices.ContainsFunc(items, func(it item) bool { return it.Target.Scope == name }) {
			continue
		}
		w, err := c.Where(b.ctx)
		if err != nil {
			return err
		}
		plan.Findings = append(plan.Findings, plans.Located(name, w, plan))
	}
	return nil
}
