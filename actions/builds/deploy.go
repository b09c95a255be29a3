package builds

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// BuildingFirst returns the deploy action, extended to build the image first if the user asks for that
// of the Compose file and a build makes it. Such a run is recorded like any other deploy.
func (x Set) BuildingFirst(plain actions.Action) actions.Action {
	extended := plain
	extended.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
		s, _ := env.Fleet.Service(targets[0].Name)
		isBuilt := slices.ContainsFunc(fleet.Builds.Of(env.Fleet), func(b fleet.Build) bool { return runsImage(s, b) })
		if args["image"] != deployed.ComposeImage || !isBuilt {
			return plain.Build(ctx, env, targets, args)
		}
		return x.prepareDeploy(ctx, env, plain.ID, s.Name, args)
	}

	extended.Rebuild = func(ctx context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
		var p deployParams
		if json.Unmarshal(raw, &p) != nil || p.Build == "" {
			return plain.Rebuild(ctx, env, raw)
		}
		if run, err := env.Ledger.Run(ctx, p.Run); err == nil && run.Elsewhere != "" {
			return nil, fmt.Errorf("%w: its build depends on the files of %s; continue it on that machine", actions.ErrNoWay, run.Elsewhere)
		}
		return x.planDeploy(env, plain.ID, raw)
	}
	return extended
}

// deployParams is what a build needs of a deploy's parameters.
type deployParams struct {
	Run     string           `json:"run"`
	Service string           `json:"service"`
	Build   string           `json:"build"`
	Release deployed.Release `json:"release"`
	Swap    *struct{}        `json:"swap"`
}

func (x Set) prepareDeploy(ctx context.Context, env *actions.Env, kind, service string, args actions.Args) (*actions.Plan, error) {
	s, b, err := Of(env.Fleet, service)
	if err != nil {
		return nil, &actions.ArgumentError{Err: err}
	}

	var t services.Findings
	tag := cmp.Or(b.Tag, deployed.OwnTag(env.Now()))
	if err := x.judge(ctx, env, &t, params{Kind: kind}, b, tag); err != nil {
		return nil, fmt.Errorf("cannot build %s: %w", b.Name, err)
	}
	image := unbuilt(env.Fleet, b, actions.NewID(env.Now()), tag)
	image.PredictInputs = func(ctx context.Context, tag string) string { return x.predictInputs(ctx, env, b, tag) }
	checked, err := x.Prepare(ctx, env, s, image, args)
	if err != nil {
		return nil, err
	}

	var p deployParams
	if err := json.Unmarshal(checked.Params, &p); err != nil || p.Build == "" { // an unfinished run has built this commit already
		return checked, err
	}

	plan, err := x.planDeploy(env, kind, checked.Params)
	if err == nil {
		plan.Findings, plan.Sides = append(t, checked.Findings...), checked.Sides
	}
	return plan, err
}

// predictInputs returns the build.LabelInputs that a build with a tag would have, or "" if that is unknown.
func (x Set) predictInputs(ctx context.Context, env *actions.Env, b fleet.Build, tag string) string {
	b.Tag = tag // a Compose file may pass it to the build
	sources, err := x.Store().Check(ctx, b)
	e, hasEngine := x.World.Engine(b.Engine)
	if err != nil || !hasEngine {
		return ""
	}
	return services.NewPredictor(env.Fleet, e).PredictInputs(ctx, sources.Docker)
}

func (x Set) planDeploy(env *actions.Env, kind string, raw json.RawMessage) (*actions.Plan, error) {
	var p deployParams
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, err
	}

	plan, err := x.plan(env, params{Kind: kind, Run: p.Run, Swap: p.Swap != nil,
		Builds: []built{{p.Build, p.Release.Version}}, Deploys: []plannedDeploy{{p.Build, p.Service, raw}}})
	if err != nil {
		return nil, err
	}
	plan.Params, plan.Compare = raw, &actions.Comparing{}
	slices.Reverse(plan.Targets) // the first target of a deploy is its service
	return plan, nil
}
