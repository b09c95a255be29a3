// Package deploy implements the deploy action. It deploys a release to a service's idle
// colour on every engine, runs the gate, and optionally swaps.
package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Actions returns the deploy action. It uses r to copy the release to registries that lack
// it.
func Actions(w services.World, r syncs.Registries) []actions.Action {
	d := &deployment{w, r}
	return []actions.Action{{
		ID: "service.deploy", Verb: "deploy", Title: "Deploy a release", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupRelease},
		Help: "Deploy a release to a service's idle colour and test it. With --swap, also switch users to it.",
		Args: []actions.Arg{
			{Name: "image", Required: true, Check: checkImage, Choices: listKnownTags, More: d.listRegistryTags, Failed: listFailedVersions, Help: "image to deploy: TAG, REPOSITORY:TAG, REPOSITORY@DIGEST, a release's name, @live or @compose"},
			{Name: "sync", Flag: true, Default: "false", Check: checkBool, Help: "first copy it to registries that lack it, using the configured syncs"},
			{Name: "swap", Flag: true, Default: "false", Check: checkBool, Help: "swap if the gate passes"},
			swap.CanaryArg,
			{Name: "contract-migration", Flag: true, Default: "false", Check: checkBool, Help: "the release includes a contract migration: older releases will not work after it"},
			{Name: "skip-jobs", Flag: true, Default: "false", Check: checkBool, Help: "do not run the release's jobs, such as its migration"},
			{Name: "start-missing", Flag: true, Default: "false", Check: checkBool, Help: "first start the long-lived parts that are not running, such as a database"},
			{Name: "without", Join: actions.JoinWithCommas, Help: "skip these engines, separated by commas; they get no users until a later deploy"},
		},
		Why:   func(*actions.Env, []fleet.Target) string { return "" },
		Build: d.build, Rebuild: actions.Rebuilding(d.rebuild),
	}}
}

func checkBool(text string) error { _, err := strconv.ParseBool(text); return err }

type deployment struct {
	services.World
	registries syncs.Registries
}

func (d *deployment) rebuild(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	return d.plan(env, s, p)
}

// plan builds the plan from its parameters alone. It syncs the registries, then pulls the
// image and creates a container on every engine, so that nothing running is touched until
// all engines are ready. It then replaces the old container, runs the gate, and switches
// users. Until then, it watches the live site.
func (d *deployment) plan(env *actions.Env, s fleet.Service, p params) (*actions.Plan, error) {
	plan, err := d.planUnwatched(env, s, p)
	if err == nil {
		d.watchLiveSite(env, s, p, plan, nil)
	}
	return plan, err
}

func (d *deployment) planUnwatched(env *actions.Env, s fleet.Service, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}

	s = p.applyTo(s)
	p.drafts = map[string]*record.History{}
	for _, pl := range p.Places {
		p.drafts[pl.Engine] = &record.History{}
	}

	mutex := lock.Lock{World: d.World, Service: s, Takeover: p.Takeover, To: p.Colour, Deploys: true, Moves: p.Swap != nil || p.Ending != nil}
	mutex.CheckLive = func(ctx context.Context, run actions.RunRecord) error { return p.checkLive(ctx, d.World, s, run) }
	plan := &actions.Plan{
		ID:       p.Run,
		Kind:     "service.deploy",
		Title:    p.title(),
		Params:   raw,
		Targets:  []fleet.Target{s.Target()},
		Parallel: max(len(p.Places), len(p.Sync)),
		Mutex:    mutex,
		Compare:  &actions.Comparing{},
	}
	if !p.onlyEndsSwap() {
		if err := d.addSteps(env, s, p, plan); err != nil {
			return nil, err
		}
		p.declareEffects(env, s, plan.Steps)
		services.Outline(plan, p.move(s))
		p.addVerdict(s, plan.Steps)
	}

	if p.Ending != nil {
		first := []actions.Step{p.Ending.Step(env, d.World, s)}
		first[0].Heading = services.HeadingOf(first[0].Key)
		swap.DeclareWorkOn(env, s, first)
		insertStages(plan, 0, first)
		plan.Outcome = p.Ending.Describe()
	}
	mutex.Yield(p.Run, plan.Steps)
	return plan, nil
}

func (p params) title() string {
	if p.onlyEndsSwap() {
		return p.Release.Title(fmt.Sprintf("finish the swap to %s %s", p.Service, p.Release.Name()))
	}

	verb := "deploy"
	if p.Swap != nil {
		verb = "deploy and swap to"
	}
	return p.Release.Title(fmt.Sprintf("%s %s %s in %s", verb, p.Service, p.Release.Name(), p.Colour))
}

// addSteps begins with the stages of the web role, and inserts all other steps around them.
func (d *deployment) addSteps(env *actions.Env, s fleet.Service, p params, plan *actions.Plan) error {
	if err := d.addPreparation(env, s, p, plan); err != nil {
		return err
	}
	if err := d.addWebRole(env, s, p, plan); err != nil {
		return err
	}

	nextStage, err := d.addRoles(env, s, p, plan)
	if err != nil {
		return err
	}

	setups, err := p.Setups.Steps(d.World, s, p.Run)
	if err != nil {
		return err
	}
	afterHook := stageSync + len(p.hookSteps(s, fleet.BeforeDeploy))
	nextStage += insertStages(plan, afterHook, setups)

	if p.Swap != nil {
		steps, err := swap.Steps(env, d.World, s, p.Swap.AfterDeploy(), nextStage)
		if err != nil {
			return err
		}
		plan.Steps = append(plan.Steps, steps...)
		plan.Sides = swap.Sides(*p.Swap)
		plan.Restored = swap.Restored(*p.Swap)
		p.Swap.AddEnding(plan, env, d.World, s)
	} else {
		candidate := swap.Params{Run: p.Run, From: p.Colour.Other(), To: p.Colour, Was: p.Was, Will: p.Release, Drain: s.Drain, Headless: p.Headless}
		candidate.StopFailedRelease(plan, env, d.World, s)
	}

	if p.KeepImages > 0 {
		last := slices.MaxFunc(plan.Steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
		insertStages(plan, last.Stage+1, []actions.Step{swap.PruneImages(env, d.World, s, p.KeepImages)})
	}
	return nil
}

// addPreparation adds the syncs, and the steps that tidy up after earlier runs.
func (d *deployment) addPreparation(env *actions.Env, s fleet.Service, p params, plan *actions.Plan) error {
	for _, tag := range p.Sync {
		step, err := tag.Step(d.registries)
		if err != nil {
			return err
		}
		step.Effects = append(step.Effects, actions.Changes.On(tag.Sync)...)
		addToStage(plan, stageSync, step)
	}

	lateProxies, err := swap.Follow(env, d.World, s, p.Behind, p.Colour.Other())
	if err != nil {
		return err
	}
	addToStage(plan, stagePrepare, lateProxies...)
	addToStage(plan, stagePrepare, newContainer{deployment: d, service: s, params: p}.adoptElsewhere()...)

	for _, rival := range p.Rivals {
		e, err := services.FindEngine(d.World, rival.Scope)
		if err != nil {
			return err
		}
		addToStage(plan, stagePrepare, services.Disarm(e, rival))
	}
	return nil
}

// addWebRole adds the steps from the pull to the gate.
func (d *deployment) addWebRole(env *actions.Env, s fleet.Service, p params, plan *actions.Plan) error {
	for _, pl := range p.Places {
		e, err := services.FindEngine(d.World, pl.Engine)
		if err != nil {
			return err
		}
		web := newContainer{Engine: e, deployment: d, env: env, service: s, params: p, place: pl}
		addToStage(plan, stagePrepare, web.inLane(web.prepareSteps())...)
		addToStage(plan, stageStart, web.inLane(web.replaceSteps())...)
	}

	addToStage(plan, stageStart, services.TakeOut(d.World, s, p.Colour, p.TakeOut)...)
	addToStage(plan, stageStart, services.PutBack(d.World, s, p.Colour, p.PutBack)...)
	addToStage(plan, stageStart, d.enlistSteps(s, p)...)

	if !p.Headless {
		test := gate.Gate{
			World:   services.Without{World: d.World, Silent: p.Silent},
			Service: s,
			Colour:  p.Colour,
			Digest:  p.Release.Digest,
			Times:   s.Gate.Times,
			Ways:    p.Ways,
			Fresh:   true,
			Partial: p.TakeOut != nil,
		}
		if p.Swap != nil {
			test.Finally = p.Swap.AfterDeploy().AfterGate(d.World, s)
		}
		plan.Steps = append(plan.Steps, test.Step(stageGate))
	}
	p.declareMigrationAtStart(s, plan.Steps)
	return nil
}

func addToStage(plan *actions.Plan, stage int, steps ...actions.Step) {
	for _, step := range steps {
		step.Stage = stage
		plan.Steps = append(plan.Steps, step)
	}
}

// declareEffects tells the guards and the runner what the steps change.
func (p params) declareEffects(env *actions.Env, s fleet.Service, steps []actions.Step) {
	swap.DeclareWorkOn(env, s, steps)
	if p.Swap == nil {
		for i := range steps {
			steps[i].AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: s.Target(), Detail: &p})
		}
	} else if p.Migration {
		swap.NeverPauseAfterJobs(steps)
	}
}

// checkLive refuses a plan that a colleague's release has overtaken. A resume may have moved the users itself, and
// is left to the guards; what cannot be read is left to the steps.
func (p params) checkLive(ctx context.Context, w services.World, s fleet.Service, run actions.RunRecord) error {
	if run.Earlier != nil {
		return nil
	}
	if p.Swap != nil {
		w = services.Without{World: w, Silent: p.Swap.Silent, Deaf: p.Swap.Deaf}
	}

	st := services.Look(traffic.WithoutCounts(ctx), w, s)
	if st.Live == "" {
		return nil
	}

	live, isUniform := st.Colour(st.Live).Release()
	isAsPlanned := live.Run == p.Was.Run || (p.Ending.MovesUsers() && live.Run == p.Ending.Move.Was.Run)
	if isUniform && live.Run != "" && !isAsPlanned {
		return lock.ChangedSincePlan(s, live.Run)
	}
	return nil
}

func (p params) move(s fleet.Service) actions.Move {
	if p.Swap != nil {
		return p.Swap.Move()
	}
	m := services.NewMove(s.Name, p.Was, p.Release)
	m.Headless = p.Headless
	return m
}

// Stages of a deploy.
const (
	stageSync    = iota // copy the image to registries that lack it
	stagePrepare        // pull the image and create the container
	stageStart          // stop the old container, start the new one and check its health
	stageGate
)

// addVerdict makes the deploy's last test say what is left to do.
func (p params) addVerdict(s fleet.Service, steps []actions.Step) {
	if p.Unsearched != nil {
		steps[0].Unchecked = "whether " + strings.Join(slices.Compact(p.Unsearched), ", ") + " holds a database"
	}
	if p.Unreadable != nil {
		steps[0].Unread = "whether " + strings.Join(slices.Compact(p.Unreadable), ", ") + " holds a database, since it could not be read"
	}

	var lines []string
	for _, text := range p.Unapplied {
		lines = append(lines, text+".")
	}
	if p.Swap == nil {
		lines = append(lines, fmt.Sprintf("Ready: %s %s. Still live: %s. To switch, run: %s", p.Colour, p.Release.Name(),
			strings.TrimSpace(string(p.Colour.Other())+" "+p.Was.Name()), advice.Action("service.swap", s.Target())))
	}
	if p.Without != nil {
		lines = append(lines, fmt.Sprintf("Not deployed to %s. To catch up later, run: %s", strings.Join(p.Without, ", "), deployed.CatchUp(s)))
	}

	for i, st := range slices.Backward(steps) {
		if lines != nil && (st.Key == services.StepGate || st.Key == services.StepCreate) {
			steps[i].Do = func(ctx context.Context, pr actions.Progress) error {
				pr.Note(actions.Notes{actions.NoteVerdict: lines}) // shown only if the step succeeds
				return st.Do(ctx, pr)
			}
			return
		}
	}
}
