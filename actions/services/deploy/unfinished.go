package deploy

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/actions/services/workers"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// readUnfinished finds out how an unfinished swap ends. The rest of the plan starts from there.
func (f *facts) readUnfinished(ctx context.Context) {
	f.liveNow = f.present.Live
	f.state = f.present.Service
	strayWorkers := workers.CheckIdleRoles(f.state, f.state.Colour(f.liveNow.Other()), f.worksInstead)

	f.ending = swap.FindEnding(ctx, f.env, f.World, f.present, f.run, len(strayWorkers) > 0)
	if f.endsSwap() {
		f.present = f.ending.Presume(f.present)
	}
}

// endsSwap reports whether the deploy carries the ending out. Without --swap it moves nobody.
func (f *facts) endsSwap() bool {
	return f.ending != nil && (f.hasFlag("swap") || !f.ending.MovesUsers())
}

// checkLastGood protects the idle colour while the live release is unproven.
func checkLastGood(f *facts) (findings services.Findings) {
	switch {
	case f.ending == nil, f.ending.Kind == swap.Untested:
		return services.CheckUnproven(f.runs, f.state, f.idleColour())
	case !f.endsSwap() && f.ending.Move.To == f.colour:
		findings.Add("hold/unproven", actions.Block, f.service.Name, "%s has the last good release, and the swap to %s did not succeed; deploy with %s, or run: %s",
			f.colour, f.state.Live, advice.Flag("swap"), advice.Action("service.rollback", f.service.Target()))
	}
	return findings
}

// stateForRequests returns the service as test requests find it, before an ending has moved its users.
func (f *facts) stateForRequests() deployed.Service {
	st := f.state
	if slices.Equal(st.EnginesOf(fleet.Blue), st.EnginesOf(fleet.Green)) {
		st.Live = cmp.Or(f.liveNow, st.Live)
	}
	return st
}

// planEnding returns nil if the deploy ends no swap.
func planEnding(f *facts) *swap.Ending {
	if !f.endsSwap() {
		return nil
	}
	ending := *f.ending
	ending.MayGoBack = f.hasFlag("swap")
	return &ending
}

// onlyEndsSwap reports whether the deploy has nothing to do but end an unfinished swap.
func (p params) onlyEndsSwap() bool { return p.Ending != nil && p.Ending.IsAll }

// prepareEnding returns the plan of such a deploy.
func (d *deployment) prepareEnding(ctx context.Context, f *facts, ending *swap.Ending) (*actions.Plan, error) {
	findings := services.CheckRestore(f.service, f.state.History)
	findings.Include(services.CheckSilentProxies(f.present, actions.Block, "its users may not be on this release"))

	p := params{Run: f.run, Service: f.service.Name, Colour: f.colour, Release: f.live, Was: f.live, Without: f.without, Ending: ending}
	p.Origin = f.liveColour().Record().Origin
	p.Takeover = lock.Lock{World: f.World, Service: f.service, Deploys: true}.Check(ctx, &findings, f.env)
	return findings.Into(d.plan(f.env, f.service, p))
}
