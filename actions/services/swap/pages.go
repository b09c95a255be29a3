package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// pageLimit is how long a page may take, unless users are waiting for a rollback.
const pageLimit = 5 * time.Second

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

// findLoss describes a page that every server of a colour fails, and the other colour does not. get returns
// the response of each server of a colour.
func findLoss(to fleet.Colour, path string, get func(fleet.Colour) []sitecheck.Response) string {
	own := get(to)
	if allServersFail(own) && isWorseThanAny(own[0], get(to.Other()), sitecheck.Release) {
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
	if r.proxy != nil {
		limited, cancel := context.WithTimeout(ctx, pageLimit)
		defer cancel()
		if responses := visitServers(limited, r.proxy, r.proxy.Addresses(r.view, c), path); slices.ContainsFunc(responses, hasStatus) {
			return responses
		}
	}
	return []sitecheck.Response{{Status: gate.AskDirectly(ctx, r.world, r.service, c, path)}}
}
