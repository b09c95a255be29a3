package peers

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
	"ringside/backends/webserver"
)

// Sites is what a host's front pages have answered, by the site's name.
type Sites map[string]sitecheck.Response

// findPage returns any answer that is a site's own page, or a zero one.
func (s Sites) findPage() sitecheck.Response {
	for _, answer := range s {
		if answer.IsPage() && !answer.Stock {
			return answer
		}
	}
	return sitecheck.Response{}
}

// SitesSource names the reading of a host whose facts are Sites.
func SitesSource(host string) string { return "sites/" + host }

// ConfiguredSource names the reading of a host whose facts are a []sitecheck.Site: all that it serves.
func ConfiguredSource(host string) string { return "configured sites/" + host }

// Visit is what asking a host's sites has shown.
type Visit struct {
	Configured []sitecheck.Site
	Answers    Sites // of those that were reached
	Latest     webserver.LatestRequests
}

// RequestsSource names the reading of a host whose facts are webserver.LatestRequests.
func RequestsSource(host string) string { return "requests/" + host }

// findFailingRequests is like findFailingSite, for the pages behind a front page that works.
func (g Group) findFailingRequests(host *member, members []*member) string {
	doesBetter := func(peer *member) bool { return host.latest.FailBeside(peer.latest) }
	if g.Service != "" || !slices.ContainsFunc(members, doesBetter) {
		return ""
	}
	return "within the last minute, its visitors got errors on pages that work on a peer host"
}

// findFailingSite says which page fails on a host although a peer serves it, or returns "". A health check
// often passes meanwhile. A busy peer, which could not be asked, may serve any page.
func (g Group) findFailingSite(host *member, members []*member, hasBusyPeer bool) string {
	for _, site := range slices.Sorted(maps.Keys(host.sites)) {
		answer := host.sites[site]
		if hasBusyPeer && answer.IsBroken() {
			return "its site " + site + " " + answer.String()
		}

		for _, peer := range members {
			ofPeer, wasAsked := peer.sites[site]
			failsAltogether := answer.IsBroken() && !host.sites.findPage().IsPage()
			if !wasAsked && failsAltogether && g.Pool != "" {
				ofPeer = peer.sites.findPage() // a slow peer's sites are known only by their ports
			}
			if failure := g.describeFailure(answer, ofPeer); failure != "" {
				return "its site " + site + " " + failure
			}
		}
	}
	return ""
}

// describeFailure says how an answer falls short of a peer's page, or returns "".
func (g Group) describeFailure(answer, ofPeer sitecheck.Response) string {
	if !ofPeer.IsPage() || ofPeer.Stock {
		return ""
	}
	if mayHaveOtherPages := g.Service != ""; mayHaveOtherPages {
		return sitecheck.Compare(ofPeer, answer, sitecheck.DaemonPeer)
	}

	policy := sitecheck.GroupPeer
	hasSameUsers := g.Pool != ""
	if hasSameUsers {
		policy = sitecheck.PoolPeer
	}

	switch loss := sitecheck.Compare(ofPeer, answer, policy); {
	case loss != "":
		return loss
	case hasSameUsers && answer.Stock:
		return "serves the web server's default page"
	case answer.Content.IsBlankBeside(ofPeer.Content) && (hasSameUsers || answer.Content.Size == 0):
		return "has almost no content"
	}
	return ""
}

// Denial is a site that a pool's server forbids to Ringside, while a peer serves it. The server may allow only
// its load balancer.
type Denial struct {
	Host    string
	Site    sitecheck.Site
	Front   string // the host of the load balancer
	Address string // at which that reaches the server
}

// ListDenials returns one for each such host and site. A site that all peers forbid is none.
func (v *View) ListDenials(groups Groups) (denials []Denial) {
	for _, g := range groups {
		for _, name := range g.Hosts {
			host := v.hosts[name]
			if g.Pool == "" || host == nil {
				continue
			}

			for _, site := range host.configured {
				servesIt := func(peer string) bool { return v.hosts[peer] != nil && v.hosts[peer].sites[site.String()].IsPage() }
				isListed := slices.ContainsFunc(denials, func(d Denial) bool { return d.Host == name && d.Site.String() == site.String() })
				if host.sites[site.String()].Status != http.StatusForbidden || isListed || !slices.ContainsFunc(g.Hosts, servesIt) {
					continue
				}

				servers := v.listServers(g, host)
				if i := slices.IndexFunc(servers, func(s webserver.Member) bool { return cmp.Or(s.Port, 80) == site.Port }); i >= 0 {
					denials = append(denials, Denial{Host: name, Site: site, Front: g.Front, Address: cmp.Or(servers[i].Address, servers[i].Host)})
				}
			}
		}
	}
	return denials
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
func (v *View) listUnreadFronts(g Group) (unread []string) {
	servesSites := slices.ContainsFunc(g.Hosts, func(host string) bool { return len(v.hosts[host].sites) > 0 })
	hasKnownFront := slices.ContainsFunc(g.Hosts, func(host string) bool { return v.hosts[host].pooledPorts != nil })
	if !servesSites || hasKnownFront || g.Majority > 0 {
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
			"Ringside found no load balancer, so it cannot see whether a peer is drained; if one runs on "+human.Few(g.unreadFronts, 2)+", set ssh.watch there")
		f.NoMeans = true
		return []actions.Finding{f}
	}
	return nil
}
