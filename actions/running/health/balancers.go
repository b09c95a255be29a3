package health

import (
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
}

// longestLag limits the wait for a load balancer that seldom checks.
const longestLag = 30 * time.Second

// noteServers adds the servers on a host that its proxies have up. A canary is also judged by their counts,
// since its own log lacks the connections that it drops.
func (n *neighbourhood) noteServers(ctx context.Context, want *expectation) {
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

				if counts := states.Servers[m.Name].Counts; want.isCanary && counts.Requests > 0 {
					s.add(component{Kind: kindTraffic, Name: name, Member: member, Evidence: trafficEvidence{Before: counts.Mark(), From: counts.Mark()}})
				}
			}
		}
	}
}

// isCountedByProxy tells traffic that HAProxy counts from that in an access log.
func (part component) isCountedByProxy() bool {
	return part.Kind == kindTraffic && part.Member.Front != ""
}

// readCounts returns the reading for an inquiry into a server's traffic. It is zero if HAProxy does not say.
func (c Comparer) readCounts(ctx context.Context, q *inquiry, query webserver.LogQuery) webserver.LogReading {
	member := q.current.Member
	states, _ := c.readPoolStates(ctx, member.Front, member.Sockets)
	server, isListed := states.Servers[member.Name]
	if !isListed {
		return webserver.LogReading{}
	}

	if server.Counts.Errors != q.lastError.Errors {
		q.lastError = server.Counts.Mark()
	}
	return server.Counts.AsLog(query, q.lastError)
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
