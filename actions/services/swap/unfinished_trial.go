package swap

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// colourTest finds out which colours of an unfinished swap work.
type colourTest struct {
	state deployed.Service
	pages pageReader
	known Params   // what the record says of the colours
	paths []string // the gate's comes first; none without a proxy
}

func newColourTest(ctx context.Context, env *actions.Env, w services.World, st deployed.Service) colourTest {
	t := colourTest{state: st, pages: newPageReader(ctx, w, st.Service)}
	t.known = Params{SkipsHome: env.Fleet.NoProbes, HomeWorked: listWorkingHomes(st), LastUsers: listLastUsers(st)}
	if st.Headless() {
		return t
	}

	t.paths = []string{st.Gate.Path}
	if !env.Fleet.NoProbes && st.Gate.Path != "/" {
		failsIn := func(c fleet.Colour) bool { return allServersFail(t.pages.read(ctx, c, "/")) }
		if !failsIn(fleet.Blue) || !failsIn(fleet.Green) { // otherwise the page is no evidence
			t.paths = append(t.paths, "/")
		}
	}
	return t
}

// testUnproven returns how a release fails, or "". isTested is false if no request reaches either colour.
func (t colourTest) testUnproven(ctx context.Context, c fleet.Colour) (fault string, isTested bool) {
	if fault := t.findFailedContainer(c); fault != "" {
		return fault, true
	}

	isTested = t.state.Headless()
	for _, path := range t.paths {
		fault := confirmFault(ctx, func() string {
			own := t.pages.read(ctx, c, path)
			isTested = isTested || slices.ContainsFunc(own, hasStatus)
			return comparePage(path, own, func() []sitecheck.Response { return t.pages.read(ctx, c.Other(), path) })
		})
		if fault != "" {
			return fault, true
		}
	}
	return "", isTested
}

// comparePage returns how the servers of a release fail a page, or "". It asks the other colour only if that decides.
func comparePage(path string, own []sitecheck.Response, getOther func() []sitecheck.Response) string {
	policy := sitecheck.UnprovenRelease
	if path == "/" {
		policy = sitecheck.UnprovenFrontPage
	}

	worst := slices.MaxFunc(own, byStatus)
	hasFailed := policy.Fails(worst, nil) || (policy.Suspects(worst) && isWorseThanAny(worst, getOther(), policy))
	switch {
	case !hasFailed:
		return ""
	case !hasStatus(worst):
		return fmt.Sprintf("GET %s gets no answer", path)
	}
	return fmt.Sprintf("GET %s returns %d", path, worst.Status)
}

// findFailedContainer leaves out the workers that the swap has not started yet.
func (t colourTest) findFailedContainer(c fleet.Colour) string {
	for _, at := range t.state.Colour(c).Engines {
		if at.Behind {
			continue
		}
		for _, r := range at.Replicas() {
			if r.Trouble != "" && r.Target.Kind == fleet.KindContainer {
				return fmt.Sprintf("its web container on %s %s", at.Engine, r.Trouble)
			} else if r.Trouble != "" {
				return fmt.Sprintf("%s %s", r, r.Trouble)
			}
		}
		if shortage := deployed.DescribeShortage(at.Group); shortage != "" {
			return shortage
		}

		other, _ := t.state.Colour(c.Other()).On(at.Engine)
		for _, r := range at.Current() {
			wasStarted := r.Active() || (r.State != docker.Created && !r.RanAgain(other.Roles))
			if r.Kind().Lasts() && wasStarted && r.Trouble() != "" {
				return fmt.Sprintf("%s on %s %s", r.Called(), at.Engine, r.Trouble())
			}
		}
	}
	return ""
}

// canTakeUsers is false if the old colour fails, and the other one serves.
func (t colourTest) canTakeUsers(ctx context.Context, old fleet.Colour) bool {
	if t.state.Headless() {
		return true
	}

	// A deploy is about to bring a further release, so a recorded failure counts even if no user comes just now.
	if HadFailedUsers(t.state.Colour(old)) && t.known.servesAgain(ctx, t.pages.world, t.state.Service, old.Other()) {
		return false
	}
	return t.known.whyStay(ctx, t.known.servingTest(t.state.Service), t.pages, old) == ""
}
