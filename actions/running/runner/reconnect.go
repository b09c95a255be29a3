package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// DefaultReconnectLimit is how long the runs of the program wait for a server that they have lost.
const DefaultReconnectLimit = 10 * time.Minute

const (
	reconnectInterval = time.Second
	maxReconnects     = 10 // for one step, so that a connection which keeps breaking ends the run
	witnesses         = 3  // other servers that are asked whether the fault is this machine's
)

// outageEdge is how far apart the servers may go and return in one outage. Each has its own pause after a refusal.
const outageEdge = 10 * time.Second

// track returns a context whose connections the run can lose and wait for.
func (x *run) track(ctx context.Context) context.Context {
	if x.r.opts.ReconnectLimit == 0 {
		return ctx
	}
	return x.reached.Track(ctx)
}

// failOrRepeat ends step i with a failure, or as left out, unless a lost connection explains that. Once the
// server is back, the step goes the way of a resume: it reads what has happened, and does only the rest.
func (x *run) failOrRepeat(ctx context.Context, i int, status actions.Status, why error) bool {
	repeats, why := x.reconnect(ctx, i, why)
	if repeats {
		return x.step(i)
	}
	if errors.As(why, new(actions.TakenOver)) {
		status = actions.Failed
	}
	return x.result(i, status, why)
}

// moveInGroup calls move, which does or undoes step i, and repeats it like failOrRepeat.
func (x *run) moveInGroup(i int, back bool, move func(ctx context.Context) error) error {
	attempt := func(isRepeat bool) (repeats bool, _ error) {
		ctx, cancel := x.stepContext(context.WithoutCancel(x.ctx), i)
		defer cancel()
		if isRepeat {
			if there, seen := look(ctx, x.plan.Steps[i], back); seen == nil && there == !back {
				return false, nil
			}
		}

		err := move(ctx)
		if err == nil {
			return false, nil
		}
		return x.reconnect(ctx, i, err)
	}

	repeats, err := attempt(false)
	for repeats {
		repeats, err = attempt(true)
	}
	return err
}

// reconnect is for an attempt at step i that has failed. It reports whether to repeat the step, and otherwise
// returns the failure as it stands.
func (x *run) reconnect(attempt context.Context, i int, failure error) (repeats bool, _ error) {
	if !x.mayRepeat(i) || errors.As(failure, new(actions.TakenOver)) {
		return false, failure
	}
	lost := network.FindLost(attempt)
	if lost == nil {
		return false, failure
	}

	err := x.awaitServers(i, lost, x.plan.Steps[i].SkipsReconnect)
	if err == nil {
		err = x.reclaim()
	}
	if err == nil {
		return true, nil
	}

	if !x.rec.Steps[i].Undoing {
		x.change(i, func(s *actions.StepRecord) { s.Notes = s.Notes.With(actions.NoteInconclusive, "true") })
	}
	switch {
	case errors.As(err, new(actions.TakenOver)):
		x.noteEnding(err)
		return false, err
	case errors.Is(err, errNotAwaited):
		return false, failure
	}
	return false, fmt.Errorf("%v: %w", err, failure)
}

// readAcrossLosses calls read, which checks the world before or after step i. It does so again if a lost
// connection may explain what that has objected to.
func (x *run) readAcrossLosses(ctx context.Context, i int, read func(context.Context) (objects bool)) {
	mayWait := x.begun() > 0 && !x.plan.Waiting && !x.plan.TakesTurns() && !slices.ContainsFunc(x.plan.Steps, switchesHost)
	for {
		attempt := network.BeginAttempt(ctx)
		if objects := read(attempt); !objects || !mayWait {
			return
		}
		lost := network.FindLost(attempt)
		if lost == nil || x.awaitServers(i, lost, nil) != nil {
			return
		}
		if taken := x.reclaim(); taken != nil {
			x.halt(actions.Failed)
			x.noteEnding(taken)
			return
		}
	}
}

// mayRepeat is false where nothing has begun, where silence is expected, and where a repeat cannot be safe.
func (x *run) mayRepeat(i int) bool {
	s := x.plan.Steps[i]
	mayHaveWorked := s.Once && s.Begun == nil && x.rec.Steps[i].Acted
	pacesItself := x.plan.Waiting || s.Target == actions.Turns
	if switchesHost(s) || mayHaveWorked || pacesItself {
		return false
	}
	return x.begun() > 0 && x.ownershipOf(i).ctx.Err() == nil
}

func switchesHost(s actions.Step) bool {
	return slices.ContainsFunc(s.Effects, func(e actions.Effect) bool {
		return e.Boots() || (e.Verb == actions.TakesDown && e.Target.Kind == fleet.KindHost)
	})
}

// errNotAwaited means that the run goes on without a server, or that it was stopped.
var errNotAwaited = errors.New("not awaited")

// awaitServers returns nil once all of them answer again. skips is a Step.SkipsReconnect, or nil.
func (x *run) awaitServers(i int, lost []*network.Link, skips func(context.Context) bool) error {
	name := lost[0].Name
	if x.countReconnect(i) > maxReconnects {
		return fmt.Errorf("the connection to %s was lost more than %d times", name, maxReconnects)
	}

	ctx, cancel := context.WithTimeout(x.ctx, x.r.opts.ReconnectLimit)
	defer cancel()
	defer context.AfterFunc(x.r.leaving, cancel)()
	defer context.AfterFunc(x.ownershipOf(i).ctx, cancel)()
	if ctx.Err() != nil {
		return errNotAwaited
	}

	pr := &progress{run: x, index: i, unrecorded: true}
	goesOnWithout := x.goesOnWithout(ctx, lost, skips) // first, since the connection may return meanwhile
	if countAnswering(ctx, lost) == len(lost) {
		pr.Log("lost the connection to %s, and reconnected", name)
		return nil
	}
	if goesOnWithout {
		return errNotAwaited
	}

	began := time.Now()
	pr.Log("lost the connection to %s; waiting up to %s for it to return", name, human.Span(x.r.opts.ReconnectLimit))
	defer x.showNoConnection(i, name)()
	for retry.Sleep(ctx, reconnectInterval) == nil {
		if countAnswering(ctx, lost) == len(lost) {
			pr.Log("reconnected to %s after %s", name, human.Span(time.Since(began).Round(time.Second)))
			return nil
		}
	}

	for _, l := range lost { // the next steps must not wait again
		x.reached.Forget(l)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return errNotAwaited
	}
	return fmt.Errorf("lost the connection to %s, which did not return within %s", name, human.Span(x.r.opts.ReconnectLimit))
}

// showNoConnection does not record that, since a team's database may be out of reach too.
func (x *run) showNoConnection(i int, server string) (hide func()) {
	x.change(i, func(s *actions.StepRecord) {
		s.Saw = "no connection to " + server
		if s.Status != actions.Running {
			s.Notes = s.Notes.With(actions.NoteWaitsFor, "the lost connection to "+server)
		}
	})
	return func() {
		x.change(i, func(s *actions.StepRecord) {
			s.Saw = ""
			s.Notes = s.Notes.Without(actions.NoteWaitsFor)
		})
	}
}

func (x *run) countReconnect(i int) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.reconnects == nil {
		x.reconnects = map[int]int{}
	}
	x.reconnects[i]++
	return x.reconnects[i]
}

// goesOnWithout reports whether waiting would hold up users, or the other hosts of a run.
func (x *run) goesOnWithout(ctx context.Context, lost []*network.Link, skips func(context.Context) bool) bool {
	if skips != nil {
		return skips(ctx)
	}
	if !x.hasManyHosts() {
		return false
	}

	others := x.reached.ListOthers(lost, witnesses)
	if len(others) == 0 { // the attempt has lost every server that the run knows
		return len(lost) == 1
	}

	for began := time.Now(); time.Since(began) < outageEdge && retry.Sleep(ctx, reconnectInterval) == nil; {
		if countAnswering(ctx, lost) == len(lost) || countAnswering(ctx, others) == 0 {
			return false
		}
	}
	return true
}

// hasManyHosts is false for a service, which is one thing on however many servers.
func (x *run) hasManyHosts() bool {
	hosts := map[string]bool{}
	for _, t := range x.plan.Targets {
		switch t.Kind {
		case fleet.KindService:
			return false
		case fleet.KindHost, fleet.KindEngine:
			hosts[t.Name] = true
		default:
			hosts[t.Scope] = true
		}
	}
	return len(hosts) > 1
}

func countAnswering(ctx context.Context, links []*network.Link) int {
	var count atomic.Int32
	safe.Each("probe a server", links, safe.AllAtOnce, func(_ int, l *network.Link) {
		if l.Answers(ctx) {
			count.Add(1)
		}
	})
	return int(count.Load())
}

// reclaim returns a TakenOver if the run's mutex has lapsed, and another run has taken it. If the connection is
// lost again, the repeated step finds that out.
func (x *run) reclaim() error {
	mutex, lapses := x.plan.Mutex.(actions.LapsingMutex)
	if !lapses {
		return nil
	}

	ctx, cancel := context.WithTimeout(x.ctx, mutexTimeout)
	defer cancel()
	release, err := mutex.Reclaim(ctx, x.picture(), x.began)
	x.mu.Lock()
	x.reclaims = append(x.reclaims, release)
	x.mu.Unlock()

	if errors.As(err, new(actions.TakenOver)) {
		return err
	}
	return nil
}
