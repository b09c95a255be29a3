package swap

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// pageLimit is how long a page may take, unless users are waiting for a rollback.
const pageLimit = 5 * time.Second

func isServerError(status int) bool { return status >= http.StatusInternalServerError }
func isAnswer(status int) bool      { return status != 0 }
func isWorking(status int) bool     { return isAnswer(status) && !isServerError(status) }

// findLoss describes a page that every server of a colour fails, and the other colour does not. ask returns
// the status from each server of a colour. Silence proves nothing.
func findLoss(to fleet.Colour, path string, ask func(fleet.Colour) []int) string {
	statuses := ask(to)
	allFail := len(statuses) > 0 && isServerError(slices.Min(statuses))
	if allFail && slices.ContainsFunc(ask(to.Other()), isWorking) {
		return fmt.Sprintf("%s returns %d for GET %s, and %s does not", to, statuses[0], path, to.Other())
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

// read returns the status from each server of a colour, or 0 for no answer. It connects from the proxy's
// machine, or else as the gate does.
func (r pageReader) read(ctx context.Context, c fleet.Colour, path string) []int {
	if r.proxy != nil {
		limited, cancel := context.WithTimeout(ctx, pageLimit)
		defer cancel()
		if statuses := askServers(limited, r.proxy, r.proxy.Addresses(r.view, c), path); slices.ContainsFunc(statuses, isAnswer) {
			return statuses
		}
	}
	return []int{gate.AskDirectly(ctx, r.world, r.service, c, path)}
}
