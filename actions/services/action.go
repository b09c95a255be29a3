package services

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Always is the Why of an action that applies to every service.
func Always(*actions.Env, []fleet.Target) string { return "" }

// Building adapts a function that plans for one service as an action's Build.
func Building(w World, build func(context.Context, *actions.Env, World, fleet.Service, actions.Args) (*actions.Plan, error)) func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
	return func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
		s, err := Find(env, targets[0])
		if err != nil {
			return nil, err
		}
		return build(ctx, env, w, s, args)
	}
}

// Rebuilding likewise returns a Rebuild, for parameters that name their "service".
func Rebuilding[P any](w World, plan func(P, *actions.Env, World, fleet.Service) (*actions.Plan, error)) func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) {
	return func(_ context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
		var p P
		var of struct {
			Service string `json:"service"`
		}
		if err := cmp.Or(json.Unmarshal(raw, &p), json.Unmarshal(raw, &of)); err != nil {
			return nil, fmt.Errorf("cannot read its parameters: %w", err)
		}

		s, err := Find(env, fleet.Target{Name: of.Service})
		if err != nil {
			return nil, err
		}
		return plan(p, env, w, s)
	}
}
