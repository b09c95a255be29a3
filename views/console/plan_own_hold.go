package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
)

const (
	ownHoldKey      = "ctrl+g"
	ownHoldOverride = "working under my own hold, which stays"
)

// isOwnHold reports whether the user has placed the hold with that identity by hand.
func (pl *planner) isOwnHold(identity string) bool {
	snap := &pl.overview.snap
	isOwn := false
	for _, h := range snap.Holds {
		if h.Identity() != identity {
			continue
		}

		isSameRole := h.Role == "" || h.Role == snap.Team.Role
		isSamePerson := h.By == pl.o.Env.Actor.User && h.Account == "" && isSameRole
		if isOwn = isSamePerson && h.Purpose == ""; !isOwn {
			break
		}
	}
	return isOwn
}

// offersOwnHold reports whether nothing but the user's own holds blocks the plan. An override passes every block.
func (d *planDialog) offersOwnHold() bool {
	if d.op.isOwnHold == nil || !d.form.has("override") || d.form.value("override") != "" {
		return false
	}

	return !slices.ContainsFunc(d.plan.Findings, func(f actions.Finding) bool {
		isOwn := f.ID() == "hold/held" && len(f.Affects) > 0 && !slices.ContainsFunc(f.Affects, func(hold string) bool { return !d.op.isOwnHold(hold) })
		return f.Level == actions.Block && !isOwn
	})
}

// passOwnHold fills in the override. A word that the plan would need without the hold must still be typed.
func (d *planDialog) passOwnHold() (cmd tea.Cmd, result any, done bool) {
	d.form.set("override", ownHoldOverride)
	switch d.plan.Confirm.Kind {
	case actions.Enter:
		d.form.set("word", d.form.word)
	case actions.Yes:
		d.form.word = "yes"
		d.form.fields[0].label = "type yes"
	}
	return d.reviewKey(tea.KeyPressMsg{Code: tea.KeyEnter})
}
