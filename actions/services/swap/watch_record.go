package swap

import (
	"context"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// recordSwap tells all machines that the release is about to get users. A deploy of containers says so in its own
// record.
func (p Params) recordSwap(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service) {
	if !p.deploys || s.Machines != nil {
		p.amendRelease(ctx, pr, w, s, p.Will.Run, func(_ *record.History, r *record.Release) { r.BeginSwap(p.Run, p.Verify) })
	}
}

// recordPass does not wait for the end of the run, since the old workers may take hours to stop.
func (v *verifying) recordPass(ctx context.Context, pr actions.Progress) {
	if !v.p.Back && !v.s.InPlace {
		v.p.amendRelease(ctx, pr, v.World, v.s, v.p.Will.Run, func(_ *record.History, r *record.Release) {
			r.PassWatch()
			r.HomeWorked = r.HomeWorked || v.homeWorks
		})
	}
}

// amendRelease changes the record in each location that knows a release. A failure stops nothing.
func (p Params) amendRelease(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service, release string, change func(*record.History, *record.Release)) {
	safe.Each("amend the record of "+s.Name, s.Locations(), safe.AllAtOnce, func(_ int, name string) {
		err := services.AmendIn(ctx, services.Without{World: w, Deaf: p.Deaf}, s, name, func(h *record.History) {
			if r := h.Release(release); r != nil {
				change(h, r)
			}
		})
		if err != nil {
			pr.Log("warning: cannot update the record on %s: %v", name, err)
		}
	})
}
