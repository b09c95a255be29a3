package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// poolMember says where to ask about a server. Runs store it.
type poolMember struct {
	Front   string        `json:"front"`
	Name    string        `json:"name"`
	Sockets []string      `json:"sockets,omitempty"`
	Lag     time.Duration `json:"lag,omitempty"` // see webserver.PoolStates.Lag

	IsLogged bool     `json:"logged,omitempty"` // its host's access log is judged, and has its 5xx answers
	Peers    []string `json:"peers,omitempty"`  // the servers of its pool outside the wave
}

// sumCounts adds up some servers of the member's pool.
func (member poolMember) sumCounts(states webserver.PoolStates, names ...string) (sum webserver.Counts) {
	for _, name := range names {
		server := states.Servers[name]
		sum.Requests += server.Counts.Requests
		sum.Errors += server.Counts.Errors
		if !member.IsLogged {
			sum.Errors += server.ServerErrors
		}
	}
	return sum
}

// longestLag limits the wait for a load balancer that seldom checks.
const longestLag = 30 * time.Second

// noteServers adds the servers on a host that its proxies have up. A canary is also judged by their counts,
// since it may have no log, and a log lacks the connections that it drops.
func (n *neighbourhood) noteServers(ctx context.Context, want *expectation, own *machine) {
	s, host := &want.before, want.place.Name
	for _, client := range n.readUpstreamsAround(ctx, want.place) {
		if !client.proxies[host] || !client.front.HasStates() {
			continue
		}
		states, err := n.readPoolStates(ctx, client.host, client.front.Sockets)
		if err != nil {
			s.Unknown = append(s.Unknown, "whether "+client.host+" keeps this host in its pools: "+fleet.Reason(err))
			continue
		}

		for _, pool := range client.front.Pools {
			for _, m := range pool.Members {
				isUp := m.Name != "" && states.Of(m.Name) == webserver.Up
				if !isUp || m.HostIn(n.hostAt) != host {
					continue
				}

				name := m.Name + " on " + client.host
				member := poolMember{Front: client.host, Name: m.Name, Sockets: client.front.Sockets, Lag: min(states.Lag(m), longestLag)}
				s.add(component{Kind: kindServer, Name: name, Needs: []string{fmt.Sprint(kindPort, " ", m.Port)}, Member: member})

				member.IsLogged = s.hasAccessLog() && own.hasSiteOn(cmp.Or(m.Port, 80))
				member.Peers = n.listServersOutsideWave(pool)
				if counts := member.sumCounts(states, m.Name); want.isCanary && counts.Requests > 0 {
					evidence := trafficEvidence{Before: counts.Mark(), From: counts.Mark(), Peers: member.sumCounts(states, member.Peers...).Mark()}
					s.add(component{Kind: kindTraffic, Name: name, Member: member, Evidence: evidence})
				}
			}
		}
	}
}

func (n *neighbourhood) listServersOutsideWave(pool webserver.Pool) (names []string) {
	for _, m := range pool.Members {
		if !n.inWave[m.HostIn(n.hostAt)] {
			names = append(names, m.Name)
		}
	}
	return names
}

func (s *snapshot) hasAccessLog() bool {
	return s.hasAny(func(part component) bool { return part.Kind == kindTraffic && !part.isCountedByProxy() })
}

// isCountedByProxy tells traffic that HAProxy counts from that in an access log.
func (part component) isCountedByProxy() bool {
	return part.Kind == kindTraffic && part.Member.Front != ""
}

// readCounts returns the reading for an inquiry into a server's traffic. It is zero if HAProxy does not say.
func (c Comparer) readCounts(ctx context.Context, q *inquiry, query webserver.LogQuery) webserver.LogReading {
	member := q.current.Member
	states, _ := c.readPoolStates(ctx, member.Front, member.Sockets)
	return q.takeCounts(states, query)
}

// takeCounts compares a server with its peers if those now fail more often than it used to. Its own earlier
// counts may span months, and so say little of today's noise.
func (q *inquiry) takeCounts(states webserver.PoolStates, query webserver.LogQuery) webserver.LogReading {
	member := q.current.Member
	if _, isListed := states.Servers[member.Name]; !isListed {
		return webserver.LogReading{}
	}

	counts := member.sumCounts(states, member.Name)
	if counts.Errors != q.lastError.Errors {
		q.lastError = counts.Mark()
	}
	r := counts.AsLog(query, q.lastError)

	peers := member.sumCounts(states, member.Peers...).AsLog(webserver.LogQuery{From: q.current.Evidence.Peers}, webserver.Mark{})
	areNoisier := peers.Errors*r.Earlier > r.EarlierErrors*peers.Total
	if areNoisier && !peers.AreTooFew() {
		r.Earlier, r.EarlierErrors = peers.Total, peers.Errors
	}
	return r
}

func (c Comparer) readPoolStates(ctx context.Context, front string, sockets []string) (webserver.PoolStates, error) {
	h := c.shellOf(fleet.Target{Kind: fleet.KindHost, Name: front})
	if h == nil {
		return webserver.PoolStates{}, errors.New("it has no SSH address")
	}

	ctx, cancel := context.WithTimeout(ctx, 2*shortReadLimit)
	defer cancel()
	return webserver.ReadPoolStates(ctx, h, sockets)
}

// readServers adds what the proxies think now of the servers of before.
func (c Comparer) readServers(ctx context.Context, w *placeWatch, s *snapshot) {
	if w.want.isMidway || w.want.leavesVisitorsOut() {
		return
	}

	states := map[string]webserver.PoolStates{}
	errs := map[string]error{}
	for _, part := range w.want.before.filter(func(part component) bool { return part.Kind == kindServer }) {
		s.markRead(kindServer)
		if !w.history.hasSettled(w.want, s.At) { // an earlier answer would decide nothing
			part.setState(pending, mustKeepWorking)
			s.add(part)
			continue
		}

		front := part.Member.Front
		if _, isRead := states[front]; !isRead {
			states[front], errs[front] = c.readPoolStates(ctx, front, part.Member.Sockets)
		}

		if errs[front] != nil {
			part.setState(unread, "cannot be read: "+fleet.Reason(errs[front]))
		} else {
			w.want.judgeServer(&part, states[front].Of(part.Member.Name), time.Since(w.history.began))
		}
		s.add(part)
	}
}

// judgeServer believes that a canary is up only once its proxy has had the time to check it.
func (want *expectation) judgeServer(part *component, state webserver.MemberState, watched time.Duration) {
	isFirstLook := !want.isRecheck && !want.isGlance // one that was drained has been checked all along
	switch {
	case state == webserver.Unlisted:
		part.setState(unread, "is no longer in the configuration")
	case state != webserver.Up:
		part.fail("is " + string(state) + " in the load balancer")
	case want.isCanary && isFirstLook && watched < part.Member.Lag+part.Member.Lag/10:
		part.setState(pending, "must pass its next health check")
	default:
		part.State = works
	}
}

func (s *snapshot) hasServerOn(front string) bool {
	return s.hasAny(func(part component) bool { return part.Member.Front == front })
}
