package peers

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/human"
)

// Sites is what a host's front pages have answered, by the site's name.
type Sites map[string]answers.Answer

// SitesSource names the reading of a host whose facts are Sites.
func SitesSource(host string) string { return "sites/" + host }

// findFailingSite says which page fails on a host although a peer serves it, or returns "". A health check
// often passes meanwhile.
func (g Group) findFailingSite(host *member, members []*member) string {
	for _, site := range slices.Sorted(maps.Keys(host.sites)) {
		answer := host.sites[site]
		isRefused := answer.Status == http.StatusForbidden || answer.Status == http.StatusNotFound
		mayHaveOtherPages := g.Service != "" // the hosts only run the same daemon
		fails := answer.IsBroken() || (isRefused && !mayHaveOtherPages)

		servesIt := func(peer *member) bool { return peer.sites[site].IsPage() && !peer.sites[site].Stock }
		if fails && slices.ContainsFunc(members, servesIt) {
			return "its site " + site + " " + answer.String()
		}
	}
	return ""
}

// ListProxiedPorts returns the ports of a host to which a front speaks plain HTTP.
func (v *View) ListProxiedPorts(host string, groups Groups) (ports []int) {
	for _, g := range groups {
		for _, pool := range v.frontOn(g.Front).Pools {
			for _, m := range pool.Members {
				if m.PlainHTTP && v.hostOf(m, g.Front) == v.hosts[host] {
					ports = append(ports, cmp.Or(m.Port, 80))
				}
			}
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports)
}

// listUnreadFronts returns the hosts that may balance a group of web servers, but that Ringside does not log in to unasked.
func (v *View) listUnreadFronts(g Group, pooled map[string][]int) (unread []string) {
	servesSites := slices.ContainsFunc(g.Hosts, func(host string) bool { return len(v.hosts[host].sites) > 0 })
	hasKnownFront := slices.ContainsFunc(g.Hosts, func(host string) bool { return pooled[host] != nil })
	if !servesSites || hasKnownFront {
		return nil
	}

	for _, h := range v.fleet.Hosts {
		isUnread := h.SSH != nil && !h.SSH.Watch && v.hosts[h.Name].facts == nil
		if isUnread && !g.Has(h.Name) && h.Environment == v.hosts[g.Hosts[0]].Environment {
			unread = append(unread, h.Name)
		}
	}
	return unread
}

// NoteUnreadFronts says that a peer may be drained unseen.
func (groups Groups) NoteUnreadFronts() []actions.Finding {
	for _, g := range groups {
		if g.unreadFronts == nil {
			continue
		}
		f := actions.NewFinding("peers/front", actions.Note, "",
			"a peer may be drained unseen, since no load balancer was found; if one runs on "+human.Few(g.unreadFronts, 2)+", set ssh.watch there")
		f.NoMeans = true
		return []actions.Finding{f}
	}
	return nil
}
