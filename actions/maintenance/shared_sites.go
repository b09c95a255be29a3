package maintenance

import (
	"context"
	"fmt"

	"ringside/actions"
	"ringside/actions/running/health"
)

// watchSharedSites comes before the host leaves its pools. The sites of a lone host are meant to go down with it.
func (h *host) watchSharedSites(ctx context.Context) (findFailing func(context.Context) string) {
	comparer, canAsk := h.env.Comparer.(health.Comparer)
	isAlone := len(h.Hosts) == 1 && h.Peers == nil && !h.member.Balanced
	if !canAsk || isAlone {
		return func(context.Context) string { return "" }
	}
	return comparer.WatchSharedSites(ctx, h.env, h.member.Target)
}

// describeReturn is the error for a host that a site cannot spare. err is the result of putting it back.
func describeReturn(site string, err error) error {
	if err != nil {
		return fmt.Errorf("%s fails without this host, and Ringside could not put the host back: %w", site, err)
	}
	return actions.NothingDone(fmt.Errorf("%s failed without this host, so Ringside put the host back; fix its peers first", site))
}
