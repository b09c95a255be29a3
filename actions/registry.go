package actions

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringside/backends/fleet"
)

// Registry holds a program's actions and guards.
type Registry struct {
	actions map[string]Action
	order   []string
	guards  []Guard

	outdatedAt atomic.Pointer[time.Time] // see DistrustState
}

// NewRegistry returns a registry with the given guards.
func NewRegistry(guards ...Guard) *Registry {
	return &Registry{actions: map[string]Action{}, guards: guards}
}

// Add registers actions. Menus list them in registration order.
func (r *Registry) Add(actions ...Action) {
	for _, a := range actions {
		if _, ok := r.actions[a.ID]; ok {
			panic("actions: duplicate action ID " + a.ID)
		}
		r.actions[a.ID] = a
		r.order = append(r.order, a.ID)
	}
}

// Get returns the action with the given ID.
func (r *Registry) Get(id string) (Action, bool) { a, ok := r.actions[id]; return a, ok }

// All returns the actions for one target kind, in registration order. If takes is "", it
// returns every action.
func (r *Registry) All(takes string) []Action {
	var out []Action
	for _, id := range r.order {
		if a := r.actions[id]; takes == "" || a.Takes == takes {
			out = append(out, a)
		}
	}
	return out
}

// Build returns a checked plan: the action's steps, the guards' findings and the
// confirmation required for its risk level. It has no side effects.
func (r *Registry) Build(ctx context.Context, env *Env, id string, targets []fleet.Target, args Args) (*Plan, error) {
	a, ok := r.actions[id]
	if !ok {
		return nil, fmt.Errorf("unknown action %q", id)
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("%s: no target given", a.Verb)
	}
	if len(targets) > 1 && !a.Many {
		return nil, fmt.Errorf("%s takes one target, got %d", a.Verb, len(targets))
	}
	full, err := a.complete(args)
	if err != nil {
		return nil, err
	}
	ctx = env.BeginPlanning(ctx)
	p, err := a.Build(ctx, env, targets, full)
	if err != nil {
		return nil, err
	}
	if _, ok := r.actions[p.Kind]; !ok {
		return nil, fmt.Errorf("action %s made a plan of the unknown kind %q, which could not be resumed or rolled back", id, p.Kind)
	}
	p.Order = &Order{id, targets, full}
	r.Check(ctx, env, p)
	return p, nil
}

// Order is what a user asked for.
type Order struct {
	Action  string         `json:"action"`
	Targets []fleet.Target `json:"targets"`
	Args    Args           `json:"args"`
}

type blocksOnlyKey struct{}

// WantsOnlyBlocks reports whether a plan is built for BlocksOfNewPlan. An action can then leave out
// the probes that block nothing.
func WantsOnlyBlocks(ctx context.Context) bool { return ctx.Value(blocksOnlyKey{}) != nil }

// BlocksOfNewPlan returns the blocks that the action itself would raise if a plan that has not
// started were made now. If none could be made, the steps will find out why.
func (r *Registry) BlocksOfNewPlan(ctx context.Context, env *Env, p *Plan) []Finding {
	if p.Order == nil {
		return nil
	}
	a, known := r.actions[p.Order.Action]
	if !known {
		return nil
	}

	again, err := a.Build(context.WithValue(ctx, blocksOnlyKey{}, true), env, p.Order.Targets, p.Order.Args)
	if err != nil {
		return nil
	}
	again.weigh(again.Findings)
	return slices.DeleteFunc(again.Findings, func(f Finding) bool { return f.Level < Block })
}

// Next returns the suggested follow-up to a finished run, if any.
func (r *Registry) Next(run RunRecord) (Next, bool) {
	a, ok := r.actions[run.Kind]
	if !ok || a.Next == nil || run.Status != Failed && run.Status != RolledBack {
		return Next{}, false
	}
	n, ok := a.Next(run)
	return n, ok && len(n.Targets) > 0
}

// BeginPlanning prepares for building a plan from the team's latest records.
func (env *Env) BeginPlanning(ctx context.Context) context.Context {
	if env.Team != nil {
		env.Team.Refresh(ctx)
	}
	return OneReading(ctx)
}
