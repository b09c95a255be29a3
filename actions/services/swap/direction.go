package swap

import (
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/fleet/advice"
)

// judgeDirection says if a swap leads to an older release. That is a mistake if its user has deployed a
// release for this swap, and a colleague's deploy has replaced it.
func (p Params) judgeDirection(t *services.Findings, st services.Present) {
	if newer(st) != st.Live {
		return
	}

	isLostByUser := func(r record.Release) bool {
		isBetween := p.Will.Run < r.Run && r.Run < p.Was.Run
		wasWaiting := r.SwappedBy == "" && st.History.Failure(r.Run, r.Digest) == nil
		return isBetween && wasWaiting && r.By == p.By
	}
	if p.Was.By != p.By && slices.ContainsFunc(st.History.Releases, isLostByUser) {
		t.Add("swap/older", actions.Warn, st.Name, "%s has replaced the release that you deployed, so this swap goes back to the older %s; to release yours, run: %s",
			p.Was.By, p.Will.Name(), advice.Action("service.deploy", st.Target()).WithFlag("swap"))
		return
	}
	t.Lead("swap/older", st.Name, "this swap goes back: %s is older than the live release", p.Will.Name())
}
