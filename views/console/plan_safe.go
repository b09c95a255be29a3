package console

import (
	"context"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/views/kit"
)

// findSafe looks for the safe targets of a blocked plan. The verdict is shown without
// waiting for the result.
func (d *planDialog) findSafe() tea.Cmd {
	if d.phase != review || d.op.safe == nil || !d.plan.Blocked() {
		return nil
	}
	plan := d.plan
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), planTime)
		defer cancel()
		return safeMsg{plan, d.op.safe(ctx, plan)}
	}
}

// offers reports whether enter would replan with only the safe targets. This is the case
// until the user starts typing an override reason. The new plan needs its own confirmation.
func (d *planDialog) offers() bool {
	return d.safe != nil && !slices.ContainsFunc(d.form.fields, func(f confirmField) bool { return f.input.Value() != "" })
}

// offerLine names the safe targets, and those that enter would drop.
func (d *planDialog) offerLine(w int) string {
	var keep, drop []string
	for _, x := range d.plan.Targets {
		if slices.ContainsFunc(d.safe, func(s fleet.Target) bool { return s.Key() == x.Key() }) {
			keep = append(keep, x.String())
		} else {
			drop = append(drop, x.String())
		}
	}
	t, key := d.theme, ""
	if d.offers() {
		key = "  " + t.Key.Paint("enter") + " " + kit.Cut("drop "+fleet.Fold(drop), w/2-8, t.Glyph.Ellipsis)
	}
	return kit.Join(t.Dim.Paint(t.Glyph.Arrow)+" "+t.Strong.Paint("Not blocked: "+fleet.Fold(keep)), key, w, t.Glyph.Ellipsis)
}
