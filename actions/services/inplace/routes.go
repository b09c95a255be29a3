package inplace

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/services/gate"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// askPart returns the status that a route's part gives at its own port. Any status shows that it listens.
func (srv server) askPart(ctx context.Context, route fleet.FurtherRoute) (int, error) {
	ways := serverRoutes{engine: srv.engine}
	defer ways.close()

	address := net.JoinHostPort(srv.service.Ports.On(srv.service.Engines[0]).IP, strconv.Itoa(route.Publish))
	dial := func(ctx context.Context) (net.Conn, error) { return ways.dial(ctx, address) }
	status, err := sitecheck.StatusOf(ctx, dial, cmp.Or(route.Host, gate.UserHost(srv.service, address)), cmp.Or(route.Path, "/"))
	if err != nil {
		return 0, fmt.Errorf("the route %s gets no answer from port %d of %s (%s); check its port under routes: in ringside.yaml", route, route.Port, route.Part, fleet.Reason(err))
	}
	return status, nil
}

// askRoute also asks the proxy. A password there hides the part, so that alone would not do.
func (srv server) askRoute(ctx context.Context, route fleet.FurtherRoute) error {
	own, err := srv.askPart(ctx, route)
	if err != nil || own == http.StatusBadGateway {
		return err
	}

	for _, proxy := range srv.world.Proxies(srv.service.Name) {
		if !proxy.OwnsFile() {
			continue
		}
		status, _ := proxy.StatusAt(ctx, cmp.Or(route.Host, proxy.Domain()), cmp.Or(route.Path, "/")) // the watch judges a silent proxy
		if status == http.StatusBadGateway {
			return fmt.Errorf("the route %s gets 502 from %s, although %s answers; check its service in %s", route, proxy.Spec().Name, route.Part, proxy.Site().FurtherFile())
		}
	}
	return nil
}

// askEach returns the error of each route.
func askEach(ctx context.Context, routes []fleet.FurtherRoute, ask func(context.Context, fleet.FurtherRoute) error) []error {
	errs := make([]error, len(routes))
	safe.Each("request a route", routes, safe.AllAtOnce, func(i int, route fleet.FurtherRoute) { errs[i] = ask(ctx, route) })
	return errs
}

// planRouteTests chooses the routes that must answer: those that are new, or work now.
func (p *planner) planRouteTests(ctx context.Context) {
	if p.Back || p.env.Fleet.NoProbes || actions.WantsOnlyBlocks(ctx) {
		return
	}
	var live []fleet.FurtherRoute
	if layout := p.now.layoutOf(p.plan.Was.Run); layout != nil {
		live = layout.Routes
	}

	// While an unfinished change keeps the site closed, silence says nothing about the live release.
	errs := make([]error, len(live))
	if !p.now.Change.IsUnfinished() {
		errs = askEach(ctx, live, p.askRoute)
	}

	for _, route := range p.plan.Layout.Routes {
		i := slices.IndexFunc(live, func(old fleet.FurtherRoute) bool { return old.String() == route.String() })
		if i >= 0 && errs[i] != nil {
			p.Lead("gate/route", p.service.Name, "%s is broken already, so its errors do not count against this release", route)
			continue
		}
		p.plan.Routes = append(p.plan.Routes, route)
	}
}

// requiredRoutes is empty on the way back, which nothing may hold up.
func (l launch) requiredRoutes(ctx context.Context) []fleet.FurtherRoute {
	if l.release != l.plan.Will.Run || l.visitor.isWayBack || actions.IsOverridden(ctx) {
		return nil
	}
	return l.plan.Routes
}

// awaitRoutes gives their parts the time to start that the web part has.
func (l launch) awaitRoutes(ctx context.Context, routes []fleet.FurtherRoute) error {
	return l.awaitAnswer(ctx, func(ctx context.Context) error {
		return cmp.Or(askEach(ctx, routes, func(ctx context.Context, route fleet.FurtherRoute) error {
			_, err := l.askPart(ctx, route)
			return offerOverride(err)
		})...)
	})
}

func offerOverride(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w, or add --override to continue anyway", err)
}

// watchRoutes fails for a route that fails several times in a row.
func (l launch) watchRoutes(ctx context.Context) error {
	const tries = 5

	return cmp.Or(askEach(ctx, l.requiredRoutes(ctx), func(ctx context.Context, route fleet.FurtherRoute) (err error) {
		for range tries {
			if err = l.askRoute(ctx, route); err == nil || retry.Sleep(ctx, watchPace) != nil {
				break
			}
		}
		return cmp.Or(ctx.Err(), offerOverride(err))
	})...)
}

// describeBrokenRoutes returns a line for the verdict on each route that could not fail the release.
func (f *finisher) describeBrokenRoutes(ctx context.Context) (lines []string) {
	if f.isStandIn || f.plan.isRollback() || f.env.Fleet.NoProbes {
		return nil
	}
	excused := slices.DeleteFunc(slices.Clone(f.plan.Layout.Routes), func(r fleet.FurtherRoute) bool {
		return slices.Contains(f.plan.Routes, r) && !actions.IsOverridden(ctx)
	})
	for _, err := range askEach(ctx, excused, f.askRoute) {
		if err != nil {
			lines = append(lines, fmt.Sprintf("Not working: %v.", err))
		}
	}
	return lines
}
