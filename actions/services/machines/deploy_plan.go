package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// atOnce is how many machines are created or deleted at a time.
const atOnce = 8

// PlanDeploy builds a deploy from its parameters alone.
func (x Strategy) PlanDeploy(env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
	rebuild := services.Rebuilding(x.World, func(p deployParams, env *actions.Env, _ services.World, s fleet.Service) (*actions.Plan, error) {
		return x.planDeploy(env, s, p)
	})
	return rebuild(context.Background(), env, raw)
}

func (x Strategy) planDeploy(env *actions.Env, s fleet.Service, p deployParams) (*actions.Plan, error) {
	client, err := services.FindCloud(x.World, s)
	if err != nil {
		return nil, err
	}
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}

	mutex := lock.Lock{World: x.World, Service: s, To: p.Colour, Deploys: true}
	mutex.CheckLive = func(ctx context.Context, run actions.RunRecord) error { return p.checkLive(ctx, x.World, s, run) }
	plan := &actions.Plan{ID: p.Run, Kind: deployID, Title: p.title(), Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: atOnce, Mutex: mutex, Compare: &actions.Comparing{}}

	if p.Ending != nil {
		addStage(plan, p.Ending.Step(env, x.World, s))
		plan.Outcome = p.Ending.Describe()
	}
	if p.Ending == nil || !p.Ending.IsAll {
		c := creation{Strategy: x, deployParams: p, site: site{env, x.World, s, client}}
		if err := c.addSteps(plan); err != nil {
			return nil, err
		}
	}

	swap.DeclareWorkOn(env, s, plan.Steps)
	mutex.Yield(p.Run, plan.Steps)
	return plan, nil
}

// addStage adds steps that may run side by side, after all others.
func addStage(plan *actions.Plan, steps ...actions.Step) {
	stage := nextStage(plan)
	for _, step := range steps {
		step.Stage = stage
		plan.Steps = append(plan.Steps, step)
	}
}

func nextStage(plan *actions.Plan) int {
	if len(plan.Steps) == 0 {
		return 0
	}
	return plan.Steps[len(plan.Steps)-1].Stage + 1
}

func (p deployParams) title() string {
	switch {
	case p.Ending != nil && p.Ending.IsAll:
		return fmt.Sprintf("finish the swap to %s %s", p.Service, p.Release.Name())
	case p.Swap != nil:
		return fmt.Sprintf("deploy and swap to %s %s in %s", p.Service, p.Release.Name(), p.Colour)
	}
	return fmt.Sprintf("deploy %s %s in %s", p.Service, p.Release.Name(), p.Colour)
}

// checkLive refuses a new plan that another run has overtaken. A resume may have moved the users itself.
func (p deployParams) checkLive(ctx context.Context, w services.World, s fleet.Service, run actions.RunRecord) error {
	if run.Earlier != nil || p.Ending.MovesUsers() {
		return nil
	}
	st := services.Look(traffic.WithoutCounts(ctx), w, s)
	if live, _ := st.Colour(st.Live).Release(); st.Live != "" && live.Run != "" && live.Run != p.Was.Run {
		return lock.ChangedSincePlan(s, live.Run)
	}
	return nil
}

// addSteps provides the image before it deletes the group that the new one replaces.
func (c creation) addSteps(plan *actions.Plan) error {
	addStage(plan, c.hookSteps(fleet.BeforeDeploy)...)
	if image := c.Machines.Image; image.Ref == "" || image.File != "" {
		addStage(plan, c.uploadStep())
	}
	if c.Replaced != nil {
		c.Replaced.addSteps(plan, c.site)
	}

	var creations, fillings []actions.Step
	for n := range c.Machines.Count {
		creations = append(creations, c.createStep(n+1))
	}
	for _, proxy := range c.World.Proxies(c.Service) {
		fillings = append(fillings, c.fillStep(proxy))
	}
	addStage(plan, creations...)
	addStage(plan, fillings...)
	addStage(plan, c.gateStep())
	addStage(plan, c.hookSteps(fleet.AfterDeploy)...)

	if c.Swap == nil {
		candidate := swap.Params{Run: c.Run, From: c.Colour.Other(), To: c.Colour, Was: c.Was, Will: c.Release}
		candidate.StopFailedRelease(plan, c.env, c.World, c.service)
		plan.Sides = services.Sides(services.Side{Title: "live now", Colour: c.Colour.Other(), Release: c.Was}, services.Side{Title: "to deploy", Colour: c.Colour, Release: c.Release})
		services.Outline(plan, services.NewMove(c.Service, c.Was, c.Release))
		return nil
	}

	steps, err := swap.Steps(c.env, c.World, c.service, c.Swap.AfterDeploy(), nextStage(plan))
	if err != nil {
		return err
	}
	plan.Steps = append(plan.Steps, steps...)
	plan.Sides = swap.Sides(*c.Swap)
	plan.Restored = swap.Restored(*c.Swap)
	c.Swap.AddEnding(plan, c.env, c.World, c.service)
	services.Outline(plan, c.Swap.Move())
	return nil
}

func (c creation) hookSteps(hook fleet.Hook) []actions.Step {
	if !slices.Contains(c.Hooks, hook) {
		return nil
	}
	event := services.Event{Hook: hook, Run: c.Run, By: c.Release.By, From: c.Colour.Other(), To: c.Colour, Was: c.Was, Will: c.Release}
	return []actions.Step{event.Step(c.service)}
}

// gateStep gives the machines the time of a boot.
func (c creation) gateStep() actions.Step {
	test := gate.Gate{World: c.World, Service: c.service, Colour: c.Colour, Digest: c.Release.Digest, Times: c.service.Gate.Times, Ways: c.Ways, Fresh: true}
	test.Service.Gate.Within = max(c.service.Gate.Within, c.service.Machines.Boot)
	if c.Swap != nil {
		test.Finally = c.Swap.AfterDeploy().AfterGate(c.World, c.service)
		return test.Step(0)
	}

	test.Finally = func(_ context.Context, pr actions.Progress) error {
		live := strings.TrimSpace(string(c.Colour.Other()) + " " + c.Was.Name())
		line := fmt.Sprintf("Ready: %s %s, whose timers run already. Still live: %s. To switch, run: %s", c.Colour, c.Release.Name(), live, advice.Action("service.swap", c.service.Target()))
		pr.Note(actions.Notes{actions.NoteVerdict: {line}})
		return nil
	}
	return test.Step(0)
}
