package simulation

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"ringside/actions"
)

// requestStore takes the place of a team's database. It keeps one request, as JSON like the real one.
type requestStore struct {
	mu                  sync.Mutex
	stored              []byte
	state               actions.Status
	requester, approver string
}

// member is the actions.Team of one account.
type member struct {
	*requestStore
	role string
}

func (m member) Refresh(context.Context) {}

func (m member) State(context.Context) actions.TeamState {
	m.mu.Lock()
	defer m.mu.Unlock()

	state := actions.TeamState{Role: m.role, At: time.Now()}
	if m.stored != nil {
		q := actions.Request{State: m.state, Requester: m.requester, Approver: m.approver, Mine: m.requester == m.role, Expires: time.Now().Add(time.Hour)}
		must(json.Unmarshal(m.stored, &q))
		state.Requests = []actions.Request{q}
	}
	return state
}

func (m member) Ask(_ context.Context, q actions.Request) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.state, m.requester = actions.Waiting, m.role
	m.stored, err = json.Marshal(q)
	return err
}

func (m member) Answer(_ context.Context, _ actions.Request, yes bool, _ string) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.state, m.approver = actions.Declined, m.role
	if yes {
		m.state = actions.Approved
	}
	return nil
}

func (m member) Void(context.Context, string, string) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.state = actions.Void
	return nil
}
