package gate

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// frontPageLimit is short, since a site that is down or slow must not hold up the deploy that mends it.
const frontPageLimit = 5 * time.Second

// FrontPage is what users get at "/". It is zero if that is unknown.
type FrontPage struct {
	sitecheck.Response
	Proxy *traffic.Proxy
}

// VisitFrontPage asks the live release, through the first proxy that takes test requests.
func VisitFrontPage(ctx context.Context, t *services.Findings, env *actions.Env, w services.World, st services.Present) FrontPage {
	proxies := w.Proxies(st.Name)
	at := slices.IndexFunc(proxies, func(x *traffic.Proxy) bool { return x.Asks() && !slices.Contains(st.Silent, x.Spec().Name) })
	if at < 0 || actions.WantsOnlyBlocks(ctx) || st.Colour(st.Live).Empty() {
		return FrontPage{}
	}

	path := "/"
	if env.Fleet.NoProbes { // only to see whether requests from here arrive
		path = st.Gate.Path
	}
	ctx, cancel := context.WithTimeout(ctx, frontPageLimit)
	defer cancel()
	answer, err := proxies[at].Visit(ctx, "", path)

	switch {
	case sitecheck.MayBeOwnTrouble(err):
		t.Lead("gate/front-page", st.Name, "this machine cannot request the live site's pages (%s), so the watch goes by the proxy's counts and the containers", fleet.Reason(err))
		return FrontPage{}
	case env.Fleet.NoProbes:
		return FrontPage{}
	case err != nil:
		t.Lead("gate/front-page", st.Name, "the watch will not compare the home page before and after the swap: %s", fleet.Reason(err))
		return FrontPage{}
	}
	return FrontPage{answer, proxies[at]}
}

// WorksAt returns the name of the proxy if the answer was a page, or "".
func (f FrontPage) WorksAt() string {
	if !f.IsPage() {
		return ""
	}
	return f.Proxy.Spec().Name
}
