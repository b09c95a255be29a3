package swap

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// answerWait waits for a colour that has just started, since few proxies have a health check that would.
// Each proxy must have a server for users, and each such server must answer.
type answerWait struct {
	world     services.World
	service   fleet.Service
	colour    fleet.Colour
	isPartial bool // some servers will not answer, so one is enough
}

// run lets a colour pass once its time is over, unless there is proof that it cannot serve.
func (a answerWait) run(ctx context.Context, pr actions.Progress) error {
	var isBroken bool
	ask := func(ctx context.Context) (failure error) {
		isBroken = false
		proxies := a.world.Proxies(a.service.Name)
		for i, v := range livestate.ReadRoutes(ctx, proxies) {
			if v != nil {
				isProof, err := a.askBehind(ctx, proxies[i], v)
				isBroken = isBroken || isProof
				failure = cmp.Or(failure, err)
			}
		}
		return failure
	}

	err := gate.Wait{Ask: ask, Within: a.service.Gate.Within}.UntilAnswered(ctx)
	if err == nil || isBroken || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	pr.Log("warning: %v", err)
	return nil
}

// askBehind returns why a proxy's users cannot have the colour yet. isProof is set if all of them would get errors.
func (a answerWait) askBehind(ctx context.Context, x *traffic.Proxy, v *traffic.View) (isProof bool, _ error) {
	side := v.Side(a.colour)
	if _, why := side.Ready(); len(side.Servers) > 0 && !side.Serves() {
		return true, fmt.Errorf("%s has started, but %s", a.colour, why)
	}

	responses := a.askServers(ctx, x, v, a.colour)
	working := len(slices.DeleteFunc(slices.Clone(responses), func(r sitecheck.Response) bool { return !isWorking(r) }))
	switch {
	case working == len(responses), working > 0 && a.isPartial:
		return false, nil
	case working > 0:
		return false, fmt.Errorf("only %d of the %d servers of %s serve requests", working, len(responses), a.colour)
	case slices.ContainsFunc(responses, hasStatus):
		return true, fmt.Errorf("%s has started, but does not serve requests: it %s", a.colour, slices.MaxFunc(responses, byStatus))
	case slices.ContainsFunc(a.askServers(ctx, x, v, a.colour.Other()), hasStatus):
		return true, fmt.Errorf("%s has started, but does not serve requests", a.colour)
	}
	return a.askLikeGate(ctx, x) // the proxy's addresses may mean nothing on this machine
}

// askServers returns the responses of the servers to which a proxy would send a colour's users.
func (a answerWait) askServers(ctx context.Context, x *traffic.Proxy, v *traffic.View, c fleet.Colour) []sitecheck.Response {
	ctx, cancel := context.WithTimeout(ctx, pageLimit)
	defer cancel()

	addresses := slices.DeleteFunc(x.Addresses(v, c), func(address string) bool {
		return slices.ContainsFunc(v.Side(c).Servers, func(s traffic.Server) bool { return s.Address == address && !deployed.TakesUsers(s) })
	})
	responses := make([]sitecheck.Response, len(addresses))
	safe.Each("ask a server of "+x.Name(), addresses, safe.AllAtOnce, func(i int, address string) {
		responses[i], _ = x.Direct(address)(ctx, a.service.Gate.Path)
	})
	return responses
}

// askLikeGate asks the colour through the proxy, or else from its engine's host.
func (a answerWait) askLikeGate(ctx context.Context, x *traffic.Proxy) (isProof bool, _ error) {
	limited, cancel := context.WithTimeout(ctx, pageLimit)
	defer cancel()

	response, err := x.Preview(limited, a.colour, a.service.Gate.Path)
	if err != nil || response.By != a.colour {
		response = sitecheck.Response{Status: gate.AskDirectly(ctx, a.world, a.service, a.colour, a.service.Gate.Path)}
	}
	switch {
	case isWorking(response):
		return false, nil
	case hasStatus(response):
		return true, fmt.Errorf("%s has started, but does not serve requests: it %s", a.colour, response)
	}
	return false, fmt.Errorf("%s has started, but no test request reaches it", a.colour)
}
