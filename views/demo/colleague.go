package demo

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/running/runner"
	"ringside/actions/store/ledger"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// The colleague's request. Its ID is fixed, since every command has a fleet of its own.
const (
	requestID     = "demo0request1"
	requestAction = "power.cycle"
	requestHost   = "sw011"
)

// colleague is a team in memory, in which mika asks for an approval. The request is a real plan,
// which mika's runner starts once it is approved.
type colleague struct {
	app     *cli.App
	console *actions.Env // nil for a command
	absent  bool

	asking sync.Mutex // held while mika makes the request
	env    *actions.Env
	runner *runner.Runner

	mu      sync.Mutex
	request *actions.Request
	used    bool
}

// State implements actions.Team, as do the methods below.
func (c *colleague) State(ctx context.Context) actions.TeamState {
	c.ask(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	s := actions.TeamState{Role: "you", At: time.Now()}
	if c.request != nil && !c.used {
		s.Requests = []actions.Request{*c.request}
	}
	return s
}

func (c *colleague) Refresh(context.Context) {}

func (c *colleague) Ask(_ context.Context, q actions.Request) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.Requester, q.Expires = "mika", time.Now().Add(12*time.Hour)
	c.request = &q
	return nil
}

func (c *colleague) Answer(_ context.Context, q actions.Request, yes bool, note string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.request.State != actions.Waiting {
		return errors.New("the request is already " + string(c.request.State))
	}
	c.request.State, c.request.Approver, c.request.Note = actions.Declined, "you", note
	if yes {
		c.request.State = actions.Approved
	}
	if q = *c.request; yes && c.console != nil {
		safe.Go("mika starts the request", func() { c.start(q) })
	}
	return nil
}

func (c *colleague) Void(_ context.Context, _, why string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.request.State, c.request.Note = actions.Void, why
	return nil
}

// ask has mika make the request, once the checks can see the fleet. Mika's own checks call State too.
func (c *colleague) ask(ctx context.Context) {
	if c.absent || c.console == nil && c.app.Planning != "" || !c.asking.TryLock() {
		return
	}
	defer c.asking.Unlock()
	f := *c.app.Embedded.Fleet
	host, ok := f.Host(requestHost)
	if c.runner != nil || !ok {
		return
	}
	targets := []fleet.Target{host.Target()}
	f.Team = &fleet.Team{Approvals: []fleet.ApprovalRule{{Actions: []string{requestAction}}}}
	env := &actions.Env{Fleet: &f, Ledger: c.app.Stores.Ledger(), Team: c, Actor: ledger.SelfAs("console", ""), Now: time.Now}
	env.Actor.User, env.Actor.Person, env.Actor.From = "mika", "", ""
	if c.console != nil {
		env.State = c.console.State
	} else if state, err := c.app.ReadAround(ctx, targets); err != nil {
		return
	} else {
		env.State = func() *watch.State { return state }
	}
	p, err := c.app.Actions.Build(ctx, env, requestAction, targets, nil)
	if err != nil || c.console != nil && slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Unchecked }) {
		return // the next reading tries again
	}
	p.ID = requestID
	runner := runner.New(env, c.app.Actions, runner.Options{})
	if _, err := runner.Start(ctx, p, actions.Approval{Confirmed: true, Reason: "its network card hangs"}); errors.As(err, new(*approval.WaitingError)) {
		c.env, c.runner = env, runner
	}
}

func (c *colleague) start(q actions.Request) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	q.Mine = true
	p, err := runner.Reopen(ctx, c.env, c.app.Actions, q)
	if err == nil {
		_, err = c.runner.Start(ctx, p, actions.Approval{Confirmed: true, Reason: q.Run.Reason})
	}
	if err != nil {
		_ = c.Void(ctx, q.ID, err.Error()) // it cannot fail
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used = err == nil
}
