package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

const pageLimit = gate.PageLimit

func hasStatus(r sitecheck.Response) bool  { return r.Status != 0 }
func isWorking(r sitecheck.Response) bool  { return !sitecheck.Serving.Fails(r, nil) }
func byStatus(a, b sitecheck.Response) int { return a.Status - b.Status }

// allServersFail reports whether a page fails on every server of a colour.
func allServersFail(responses []sitecheck.Response) bool {
	mayWork := func(r sitecheck.Response) bool { return !sitecheck.Release.Fails(r, nil) }
	return len(responses) > 0 && !slices.ContainsFunc(responses, mayWork)
}

// isWorseThanAny reports whether any server of the other colour does better than a response.
func isWorseThanAny(own sitecheck.Response, others []sitecheck.Response, policy sitecheck.Policy) bool {
	return slices.ContainsFunc(others, func(other sitecheck.Response) bool { return sitecheck.Compare(other, own, policy) != "" })
}

// findLoss describes a page that every server of a colour fails, and the other colour does not. It asks
// the other colour only if that decides.
func findLoss(to fleet.Colour, path string, own []sitecheck.Response, getOther func() []sitecheck.Response) string {
	if allServersFail(own) && isWorseThanAny(own[0], getOther(), sitecheck.Release) {
		return fmt.Sprintf("%s returns %d for GET %s, and %s does not", to, own[0].Status, path, to.Other())
	}
	return ""
}

// pageReader requests pages from either colour, wherever the users are.
type pageReader struct {
	world   services.World
	service fleet.Service
	proxy   *traffic.Proxy // the first that answers, or nil
	view    *traffic.View
}

func newPageReader(ctx context.Context, w services.World, s fleet.Service) pageReader {
	proxies := w.Proxies(s.Name)
	for i, view := range livestate.ReadRoutes(ctx, proxies) {
		if view != nil {
			return pageReader{w, s, proxies[i], view}
		}
	}
	return pageReader{world: w, service: s}
}

// read returns the response of each server of a colour. It connects from the proxy's
// machine, or else as the gate does.
func (r pageReader) read(ctx context.Context, c fleet.Colour, path string) []sitecheck.Response {
	return r.readWithin(ctx, pageLimit, c, path)
}

func (r pageReader) readWithin(ctx context.Context, limit time.Duration, c fleet.Colour, path string) []sitecheck.Response {
	if r.proxy != nil {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if responses := visitServers(limited, r.proxy, r.proxy.Addresses(r.view, c), path); slices.ContainsFunc(responses, hasStatus) {
			return responses
		}
	}
	return []sitecheck.Response{{Status: gate.AskDirectly(ctx, r.world, r.service, c, path)}}
}

// visitServers returns the response of each. One that has given none has no status.
func visitServers(ctx context.Context, x *traffic.Proxy, addresses []string, path string) []sitecheck.Response {
	responses := make([]sitecheck.Response, len(addresses))
	safe.Each("ask a server of "+x.Name(), addresses, safe.AllAtOnce, func(i int, address string) {
		responses[i], _ = x.ServerAt(address).Visit(ctx, path)
	})
	return responses
}

// release returns a colour for the test of serving.
func (r pageReader) release(c fleet.Colour) gate.Release {
	return gate.Release{
		Read: func(ctx context.Context, path string) []sitecheck.Response {
			return r.readWithin(ctx, gate.SlowHomeLimit, c, path)
		},
		IsStarting: func(ctx context.Context) bool { return r.isStarting(ctx, c) },
		Colour:     c,
	}
}

// isStarting reports whether a replica of a colour has started within the time that the gate allows.
func (r pageReader) isStarting(ctx context.Context, c fleet.Colour) bool {
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	for _, name := range r.service.LocationsOf(c) {
		replicas, _, _ := services.ReadReplicas(ctx, r.world, r.service, name, c)
		for _, web := range replicas {
			if web.Runs && (web.IsStarting || r.readUptime(ctx, web) < r.service.Gate.Within) {
				return true
			}
		}
	}
	return false
}

// readUptime goes by the engine's clock, which this machine's may differ from.
func (r pageReader) readUptime(ctx context.Context, c deployed.Replica) time.Duration {
	if e, isConfigured := r.world.Engine(c.Target.Scope); isConfigured && c.Target.Kind == fleet.KindContainer {
		if now, err := e.Now(ctx); err == nil {
			return now.Sub(c.Started)
		}
	}
	return time.Since(c.Started)
}

// listWeb returns a colour's web containers on the engines that answer.
func (r pageReader) listWeb(ctx context.Context, c fleet.Colour) (all []*docker.Container) {
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	for _, engine := range r.service.EnginesOf(c) {
		webs, _ := services.WebContainers(ctx, r.world, engine, r.service.Name, c)
		all = append(all, webs...)
	}
	return all
}
