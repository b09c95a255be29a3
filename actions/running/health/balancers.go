package health

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/backends/answers"
	"ringside/backends/fleet"
)

// poolMember says where to ask about a server. Runs store it.
type poolMember struct {
	Front   string        `json:"front"`
	Name    string        `json:"name"`
	Sockets []string      `json:"sockets,omitempty"`
	Lag     time.Duration `json:"lag,omitempty"` // see answers.PoolStates.Lag
}

// longestLag limits the wait for a load balancer that seldom checks.
const longestLag = 30 * time.Second

// noteServers adds the servers on a host that its fronts have up.
func (n *neighbourhood) noteServers(ctx context.Context, place fleet.Target, s *snapshot) {
	for _, t := range n.search(ctx, place) {
		if !t.proxies[place.Name] || !t.front.HasStates() {
			continue
		}
		states, err := n.readPoolStates(ctx, t.host, t.front.Sockets)
		if err != nil {
			s.Unknown = append(s.Unknown, "whether "+t.host+" keeps this host in its pools: "+fleet.Reason(err))
			continue
		}

		for _, pool := range t.front.Pools {
			for _, m := range pool.Members {
				isUp := m.Name != "" && states.Of(m.Name) == answers.Up
				if !isUp || m.HostIn(n.hostAt) != place.Name {
					continue
				}
				s.add(thing{
					Kind:   kindServer,
					Name:   m.Name + " on " + t.host,
					Needs:  []string{fmt.Sprint(kindPort, " ", m.Port)},
					Member: poolMember{Front: t.host, Name: m.Name, Sockets: t.front.Sockets, Lag: min(states.Lag(m), longestLag)},
				})
			}
		}
	}
}

func (c Comparer) readPoolStates(ctx context.Context, front string, sockets []string) (answers.PoolStates, error) {
	h := c.shellOf(fleet.Target{Kind: fleet.KindHost, Name: front})
	if h == nil {
		return answers.PoolStates{}, errors.New("it has no SSH address")
	}

	ctx, cancel := context.WithTimeout(ctx, 2*tiesLimit)
	defer cancel()
	return answers.ReadPoolStates(ctx, h, sockets)
}

// readServers adds what the fronts think now of the servers of before.
func (c Comparer) readServers(ctx context.Context, w *placeWatch, s *snapshot) {
	if w.midway {
		return
	}

	states, errs := map[string]answers.PoolStates{}, map[string]error{}
	for _, t := range w.before.sorted(func(t thing) bool { return t.Kind == kindServer }) {
		s.markRead(kindServer)
		if !w.hasSettled(s.At) { // an earlier answer would decide nothing
			t.State, t.Says = pending, "must stay up"
			s.add(t)
			continue
		}

		front := t.Member.Front
		if _, isRead := states[front]; !isRead {
			states[front], errs[front] = c.readPoolStates(ctx, front, t.Member.Sockets)
		}

		if errs[front] != nil {
			t.State, t.Says = unread, "cannot be read: "+fleet.Reason(errs[front])
		} else {
			w.judgeServer(&t, states[front].Of(t.Member.Name), time.Since(w.began))
		}
		s.add(t)
	}
}

// judgeServer believes that a canary is up only once its front has had the time to check it.
func (w *placeWatch) judgeServer(t *thing, state answers.MemberState, watched time.Duration) {
	isFirstLook := !w.again && !w.glancing
	switch {
	case state == answers.Unlisted:
		t.State, t.Says = unread, "is no longer in the configuration"
	case state != answers.Up:
		t.fail("is " + string(state) + " in the load balancer")
	case w.isCanary && isFirstLook && watched < t.Member.Lag+t.Member.Lag/10:
		t.State, t.Says = pending, "must pass its next health check"
	default:
		t.State = works
	}
}

func (s *snapshot) hasServerOn(front string) bool {
	return s.sorted(func(t thing) bool { return t.Member.Front == front }) != nil
}
