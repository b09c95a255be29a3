package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions/planning/peers"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// Limits on asking a host whether it can stand in for another.
const (
	mostPeerSites  = 8
	peerSitesLimit = 20 * time.Second
)

// AskSites implements livestate.PeerReader.AskSites. It leaves out a site that it cannot reach.
func (c Comparer) AskSites(ctx context.Context, host string, facts *survey.Facts, proxied []int) (visit peers.Visit) {
	ctx, cancel := context.WithTimeout(ctx, peerSitesLimit)
	defer cancel()

	s := newSnapshot()
	s.facts = facts
	place := fleet.Target{Kind: fleet.KindHost, Name: host}
	m := c.findMachine(ctx, place, &s)
	if m == nil {
		return visit
	}
	visit.Configured = slices.Clone(m.sites)
	m = m.withBarePorts(proxied)

	v := firstVisit{machine: m, budget: &requestBudget{memory: c.Memory, place: host}, asksInside: map[sitecheck.Site]bool{}}
	for _, site := range m.sites {
		v.asksInside[site] = !m.isOwnAddress(ctx, site.Bind)
	}

	visit.Answers = peers.Sites{}
	for _, site := range m.sites[:min(len(m.sites), mostPeerSites)] {
		if answer, isKnown := v.askAsPeer(ctx, site); isKnown {
			visit.Answers[site.String()] = answer
		}
	}
	if len(visit.Answers) > 0 && m.logs != nil {
		visit.Latest = webserver.ReadLatestRequests(ctx, c.shellOf(place), m.logs[:min(len(m.logs), mostLogs)])
	}
	return visit
}

// askAsPeer believes a failure only if it is repeated. It leaves most denials to the comparison.
func (v *firstVisit) askAsPeer(ctx context.Context, site sitecheck.Site) (_ sitecheck.Response, isKnown bool) {
	const gap = 300 * time.Millisecond

	denialsLeft, latest := v.budget.recallDenials(site)
	if latest.Status == 0 && denialsLeft < mostDenials {
		return latest, false
	}

	answer, unasked := v.askOnce(ctx, site)
	if answer.IsBroken() && answer.DialErr == nil && retry.Sleep(ctx, gap) == nil {
		answer, unasked = v.askOnce(ctx, site)
	}
	isRemembered := latest.IsDenial() && denialsLeft < mostDenials
	if isRemembered {
		answer.Why = fmt.Sprintf("last answered %d, so Ringside sends no request for up to %s, to avoid a ban", answer.Status, human.Span(denialWindow))
	}

	wasReached := unasked == "" && answer.DialErr == nil && ctx.Err() == nil
	return answer, wasReached && !answer.IsFromCatchAll(site, v.sites)
}
