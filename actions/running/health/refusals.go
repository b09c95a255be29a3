package health

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"ringside/actions/planning/peers"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/webserver"
)

// A change may allow only the load balancer to reach a port. Ringside's own requests are then refused, and
// no visitor's is. HAProxy's health check proves nothing here, since it may test only the port.

// excuseRefusals passes the refused ports and sites that still serve their HAProxy. A drained host has no visitors
// to show that, so it is asked from the HAProxy's host, and judged again once it is back.
func (c Comparer) excuseRefusals(ctx context.Context, w *placeWatch, s *snapshot) {
	if w.want.server != nil {
		return
	}

	states := map[string]webserver.PoolStates{}
	for _, part := range s.filter(func(part component) bool { return part.IsRefused && part.State == missing }) {
		for _, server := range w.want.before.listServersOn(part.Site.Port) {
			front := server.Member.Front
			if _, isRead := states[front]; !isRead {
				states[front], _ = c.readPoolStates(ctx, front, server.Member.Sockets) // without them, the refusal stands
			}
			now, isListed := states[front].Servers[server.Member.Name]

			switch {
			case !isListed:
			case w.want.isDrained && c.answersFront(ctx, w, part, front, now):
				was := w.want.before.Components[part.key()]
				was.setState(works, "")
				w.prober.results[part.key()] = &probeResult{current: was, at: s.At}
				s.add(was)
			case !w.want.isDrained && w.hasServedVisitors(server.Name, now):
				part.Symptom += ", but " + front + " gets good answers there for its visitors"
				part.ServesVisitors = true
				s.add(part)
			}
		}
	}
}

func (s *snapshot) listServersOn(port int) []component {
	return s.filter(func(part component) bool {
		return part.Kind == kindServer && slices.Contains(part.Needs, fmt.Sprint(kindPort, " ", port))
	})
}

// hasServedVisitors counts from when the watch first met a refusal, so that all the answers follow the change.
func (w *placeWatch) hasServedVisitors(server string, now webserver.BalancedServer) bool {
	first, isKnown := w.countsAtRefusal[server]
	if !isKnown {
		w.countsAtRefusal[server] = now
	}
	return isKnown && hasAnsweredWell(first, now)
}

// hasAnsweredWell reports whether a server has given some good answers between two readings, and not many
// more bad ones than it used to.
func hasAnsweredWell(earlier, now webserver.BalancedServer) bool {
	const (
		leastAnswers = 3
		tolerance    = 0.1
	)
	countBad := func(s webserver.BalancedServer) int64 { return s.ClientErrors + s.ServerErrors + s.Counts.Errors }

	good, bad := now.GoodAnswers-earlier.GoodAnswers, countBad(now)-countBad(earlier)
	if now.State != webserver.Up || good < leastAnswers || bad < 0 { // a reload has reset the counts
		return false
	}
	usualShare := float64(countBad(earlier)) / float64(max(1, countBad(earlier)+earlier.GoodAnswers))
	return float64(bad)/float64(good+bad) <= min(usualShare, 0.4)+tolerance
}

// answersFront reports whether a port or a site answers the HAProxy's host as it used to answer Ringside.
func (c Comparer) answersFront(ctx context.Context, w *placeWatch, part component, front string, server webserver.BalancedServer) bool {
	h, hasSSH := c.Shells.Host(front)
	if !hasSSH || server.Address == "" || w.prober.machine == nil || w.askedFromFront[part.key()] >= mostRequestsFromFront {
		return false
	}
	w.askedFromFront[part.key()]++

	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	dial := dialThrough(h, server.Address)

	works := false
	if part.Kind == kindSite {
		m := w.prober.machine
		visitor := sitecheck.Machine{Address: cmp.Or(m.address, "localhost"), Sites: m.sites, Dial: dial}
		was := w.want.before.Components[part.key()].Answer
		works = sitecheck.Compare(was, visitor.Visit(ctx, part.Site, "/"), sitecheck.Unchanged) == ""
	} else if conn, err := dial(ctx, part.Site); err == nil {
		conn.Close()
		works = true
	}

	if works {
		w.askedFromFront[part.key()] = 0
	}
	return works
}

// AskFromFront implements livestate.PeerReader.AskFromFront.
func (c Comparer) AskFromFront(ctx context.Context, d peers.Denial) sitecheck.Response {
	h, hasSSH := c.Shells.Host(d.Front)
	if !hasSSH {
		return sitecheck.Response{}
	}

	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	visitor := sitecheck.Machine{Address: d.Address, Sites: []sitecheck.Site{d.Site}, Dial: dialThrough(h, d.Address)}
	return visitor.Visit(ctx, d.Site, "/")
}

// dialThrough connects to the sites at an address from another host.
func dialThrough(h *ssh.Host, address string) func(context.Context, sitecheck.Site) (net.Conn, error) {
	return func(ctx context.Context, site sitecheck.Site) (net.Conn, error) {
		return h.Dial(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(site.Port)))
	}
}

// mostRequestsFromFront limits the failed ones, since many denials could get the load balancer itself banned.
const mostRequestsFromFront = 2
