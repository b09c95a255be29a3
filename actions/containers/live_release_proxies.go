package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/services"
	"ringside/actions/services/replicas"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// defaultGrace is how long Docker lets a container stop by default.
const defaultGrace = 10 * time.Second

// planRotation finds the replicas that leave their proxies for the restart.
func (p *params) planRotation(ctx context.Context, env *actions.Env, engines Engines, planned []*docker.Container) replicas.Rotation {
	world, hasProxies := engines.(services.World)
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if !hasProxies || err != nil {
		return replicas.Rotation{}
	}

	rotation := replicas.PlanRotation(ctx, env.Fleet, world, s, planned)
	for i, c := range planned {
		p.Targets[i].Servers = rotation.Servers[c.ID]
		p.Targets[i].MayFail = rotation.MayFail[c.ID]
	}
	p.VoidHold = findVoidHold(ctx, env, rotation.Live)
	return rotation
}

// findVoidHold returns the Purpose of a hold that keeps the live colour for a rollback, or "". A rollback
// from another ledger cannot end that hold. One that a later swap places has another Purpose.
func findVoidHold(ctx context.Context, env *actions.Env, live []*docker.Container) string {
	if env.Ledger == nil {
		return ""
	}
	holds, _ := env.Ledger.Holds(ctx) // the guard reports that
	for _, h := range holds {
		isLive := slices.ContainsFunc(live, func(c *docker.Container) bool { return c.ID == h.Target.ID })
		if isLive && h.KeepsColour() && h.Stands(env.Now()) {
			return h.Purpose
		}
	}
	return ""
}

func (s seen) leavesProxies() bool { return s.Servers != nil }

// proxyTurn has the steps around the restart of one replica.
type proxyTurn struct {
	replicas.Replica
	engine *docker.Engine
	was    seen
	grace  time.Duration
	final  string

	// What this execution has done.
	isTakenOut bool
	hasRefused bool // to put it back
}

func (a act) newProxyTurn(env *actions.Env, engines Engines, e *docker.Engine, s seen, p params) (*proxyTurn, error) {
	service, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	world, hasProxies := engines.(services.World)
	if !hasProxies {
		return nil, fmt.Errorf("the proxies of %s cannot be reached", p.Service)
	}

	turn := &proxyTurn{engine: e, was: s, grace: cmp.Or(max(s.Grace, 0), defaultGrace), final: a.final}
	turn.Replica = replicas.Replica{World: world, Fleet: env.Fleet, Service: service, Target: s.Target, Servers: s.Servers}
	if p.Timeout != nil {
		turn.grace = *p.Timeout
	}
	return turn, nil
}

// surround returns the replica's whole lane. A run never pauses within it, and one that stops there puts the replica back.
func (t *proxyTurn) surround(plan *actions.Plan, restart []actions.Step) []actions.Step {
	if !t.was.MayFail {
		restart[0].Effects[0].Detail = impact.Drained{}
	}
	plan.AddAfterFailure(t.putBackAfterFailure)

	steps := append([]actions.Step{t.takeOutStep()}, restart...)
	steps = append(steps, t.putBackStep())
	for i := range steps {
		steps[i].Stage = t.was.Turn
		steps[i].Unbroken = "restart " + t.was.ID
	}
	return steps
}

// takeOutStep is repeated by a resume until the container has restarted, since the replica may be back by then.
func (t *proxyTurn) takeOutStep() actions.Step {
	hasRestarted := holdsFor(t.engine, t.was.ID, func(c *docker.Container) bool { return c != nil && c.Started.After(t.was.Started) })
	return actions.Step{
		Key:     services.StepTakeOut,
		Name:    "take " + t.Target.String() + " out of its proxy",
		Target:  t.Target,
		Timeout: t.Timeout(),
		Final:   t.final,
		Done: func(ctx context.Context) (bool, error) {
			if t.isTakenOut {
				return true, nil
			}
			return hasRestarted(ctx)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := t.TakeOut(ctx, pr, traffic.Restart{Started: t.was.Started, Grace: t.grace})
			t.isTakenOut = err == nil
			return actions.NothingDone(err) // putBackAfterFailure undoes the rest
		},
	}
}

func (t *proxyTurn) putBackStep() actions.Step {
	return actions.Step{
		Key:     services.StepPutBack,
		Name:    "put " + t.Target.String() + " back",
		Target:  t.Target,
		Timeout: t.Timeout(),
		Final:   t.final,
		Done:    t.isBack,
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := t.PutBack(ctx, pr)
			t.hasRefused = err != nil && ctx.Err() == nil
			return actions.NothingDone(err)
		},
	}
}

func (t *proxyTurn) isBack(ctx context.Context) (bool, error) {
	return replicas.AreBack(ctx, t.World, t.Service.Name, t.Servers)
}

func (t *proxyTurn) putBackAfterFailure(ctx context.Context, pr actions.Progress) string {
	if t.hasRefused { // its step has said why
		return ""
	}
	if isBack, _ := t.isBack(ctx); isBack {
		return ""
	}
	if err := t.PutBack(ctx, pr); err != nil {
		return fmt.Sprintf("%s may get no users: %v.", t.Target, err)
	}
	return t.Target.String() + " is back in its proxy."
}
