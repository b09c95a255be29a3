package inplace

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/deploy"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Keys of the steps that blue-green does not have.
const (
	stepEndUnfinished = "end-unfinished"
	stepStage         = "store-release"
	stepClose         = "close"
	stepSave          = "save"
	stepFinish        = "finish"
)

var headings = map[string]string{stepEndUnfinished: "end unfinished", stepClose: "close", stepSave: "save data", services.StepSwitch: "open"}

// together names the steps from closing the site to the end of the watch.
const together = "users"

// workLimit is the timeout of a step that builds, copies or migrates.
const workLimit = 2 * time.Hour

func (r *run) buildPlan(env *actions.Env) (*actions.Plan, error) {
	r.finisher.env = env
	raw, err := json.Marshal(r.plan)
	if err != nil {
		return nil, err
	}
	setups, err := r.plan.Setups.Steps(r.world, r.service, r.plan.Run)
	if err != nil {
		return nil, err
	}

	steps := r.listSteps(env, setups)
	swap.DeclareWorkOn(env, r.service, steps)

	mutex := lock.Lock{World: r.world, Service: r.service, Takeover: r.plan.Takeover, Back: r.plan.isRollback(), Deploys: r.plan.Kind == deployID, Moves: r.plan.movesUsers(), Rival: r.plan.Rival}
	if r.plan.movesUsers() && r.plan.Rival == "" {
		mutex.CheckLive = r.checkLive
	}
	if !r.plan.isRollback() {
		mutex.To = r.plan.To
		mutex.Yield(r.plan.Run, steps)
	}

	plan := &actions.Plan{
		ID:            r.plan.Run,
		Kind:          r.plan.Kind,
		Title:         r.plan.Will.Title(r.plan.describeTitle()),
		Params:        raw,
		Targets:       []fleet.Target{r.service.Target()},
		Steps:         steps,
		Parallel:      1,
		Mutex:         mutex,
		Tidy:          r.store.release,
		Urgent:        r.plan.isUrgent(),
		WhyUncompared: "the deploy itself watches the site and every part",
	}
	plan.Recoveries = map[string]actions.Recovery{together: r.wayBack.recoverFromFailure}
	plan.AddAfterFailure(r.wayBack.reportUsers)
	plan.LastTests = append(plan.LastTests, func(ctx context.Context, pr actions.Progress) {
		if plan.Undo {
			r.wayBack.reportUsers(ctx, pr)
		} else if r.plan.movesUsers() {
			r.testLast(ctx, pr)
		}
	})

	m := services.NewMove(r.plan.Service, r.plan.Was, r.plan.Will)
	m.InPlace = true
	m.Back = r.plan.isRollback()
	m.OneWay = r.plan.Migration
	services.Outline(plan, m)
	if r.plan.onlyAccepts() {
		plan.Moves = nil
	}
	if r.plan.Kind == deployID && r.plan.Was.Run != "" && r.plan.Unfinished == nil {
		r.watchLiveSite(env, plan)
	}
	runsJobs := r.plan.movesUsers() && !r.plan.isRollback() && !r.plan.SkipJobs
	if runsJobs {
		plan.Outcome = strings.TrimSpace(plan.Outcome + " " + describeJobs(r.plan.Layout))
	}
	return plan, nil
}

// watchLiveSite watches the live release until the site is closed.
func (r *run) watchLiveSite(env *actions.Env, plan *actions.Plan) {
	if r.service.OwnProxy.Part != "" {
		deploy.WatchPagesUntil(stepClose, env, r.service, r.visitOwnProxy, plan)
	} else {
		deploy.WatchUntil(stepClose, env, r.world, r.service, r.plan.From, plan)
	}
}

// listSteps gives each step a stage of its own. setups are those that set up the proxies.
func (r *run) listSteps(env *actions.Env, setups []actions.Step) []actions.Step {
	var steps []actions.Step
	if r.plan.Unfinished != nil {
		steps = append(steps, r.endingStep())
	}
	if r.plan.Kind == deployID {
		steps = slices.Concat(r.hookSteps(fleet.BeforeDeploy), setups, steps, r.preparingSteps(), r.hookSteps(fleet.AfterDeploy))
	}
	if r.plan.Backup != "" {
		steps = append(steps, backup.Step(env, r.world, r.service, r.plan.Backup, r.plan.Expired))
	}
	if r.plan.isRollback() {
		steps = slices.Concat(r.hookSteps(fleet.BeforeRollback), r.changingSteps(), r.hookSteps(fleet.AfterRollback))
	} else if r.plan.movesUsers() {
		steps = slices.Concat(steps, r.hookSteps(fleet.BeforeSwap), r.changingSteps(), r.hookSteps(fleet.AfterSwap))
	}

	for i := range steps {
		steps[i].Stage = i
	}
	return steps
}

func (p params) describeTitle() string {
	switch {
	case p.isRollback():
		return fmt.Sprintf("rollback %s from %s to %s, in place", p.Service, p.oldName(), p.newName())
	case p.Kind == swapID:
		return fmt.Sprintf("swap %s from %s to %s, in place", p.Service, p.oldName(), p.newName())
	case p.movesUsers():
		return fmt.Sprintf("deploy and swap to %s %s, in place", p.Service, p.newName())
	}
	return fmt.Sprintf("deploy %s %s, without starting it", p.Service, p.newName())
}

func (r *run) hookSteps(h fleet.Hook) []actions.Step {
	if !slices.Contains(r.plan.Hooks, h) {
		return nil
	}
	return []actions.Step{services.Event{Hook: h, Run: r.plan.Run, By: r.plan.Will.By, From: r.plan.From, To: r.plan.To, Was: r.plan.Was, Will: r.plan.Will}.Step(r.service)}
}

// newStep returns one that is done once it has succeeded, or the server shows that an earlier attempt has.
func (r *run) newStep(key, name string, shows func(state) bool, do func(context.Context, actions.Progress) error) actions.Step {
	step := services.Repeatable(r.service, key, name, r.cleaningUpOnFailure(do))
	step.Timeout = workLimit
	step.Heading = headings[key]

	succeeded := step.Done
	step.Done = func(ctx context.Context) (bool, error) {
		if done, _ := succeeded(ctx); done {
			return true, nil
		}
		now, err := r.read(ctx)
		r.followInheritedChange(now)
		return err == nil && shows(now), err
	}
	return step
}

func (r *run) preparingSteps() []actions.Step {
	isStored := func(now state) bool { return now.layoutOf(r.plan.Run) != nil || r.hasInherited }
	harmless := func(do func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, pr actions.Progress) error { return actions.NothingDone(do(ctx, pr)) }
	}
	if r.plan.CopyOf != "" {
		return []actions.Step{r.newStep(stepStage, "copy the stored release on "+r.service.Engines[0]+", and check it", isStored, harmless(r.preparer.storeRelease))}
	}
	return []actions.Step{
		r.newStep(services.StepPull, "pull and build the images on "+r.service.Engines[0], isStored, harmless(r.preparer.fetchImages)),
		r.newStep(stepStage, "store the release there, and check it", isStored, harmless(r.preparer.storeRelease)),
	}
}

func (r *run) hasReached(phase record.Phase) func(state) bool {
	return func(now state) bool {
		c := now.Change
		hasGotThere := c.Phase >= phase && c.Phase <= record.Finished
		return c.Run == r.plan.Run && hasGotThere && !now.isReopened(r.service)
	}
}

// changingSteps replace one release by another. The undo of the first is the whole way back.
func (r *run) changingSteps() []actions.Step {
	files := "put its files in place"
	if r.plan.Restore != "" {
		files = "put its files and its data in place"
	}

	start := r.newStep(services.StepStart, "start "+cmp.Or(r.plan.Will.Name(), r.plan.Will.Run)+" with Compose", r.hasReached(record.Opened), r.startNew)
	start.Effects = slices.Concat(r.startEffects(), actions.Uses.InManner(actions.ToMigrate, r.containerTargets(r.plan.Databases)...))

	open := r.newStep(services.StepSwitch, "open the site", r.hasReached(record.Opened), r.openNew)
	open.Effects = []actions.Effect{{Verb: actions.SendsUsers, Target: r.service.Target(), Identity: r.plan.newName(), Detail: r}}

	steps := []actions.Step{
		r.closeStep(),
		r.newStep(stepSave, "save its data on the server", r.hasReached(record.Saved), r.data.saveData),
		r.newStep(services.StepFiles, files, r.hasReached(record.Shipped), r.shipNew),
		start,
		r.newCheck(services.StepGate, "test "+cmp.Or(r.plan.Will.Name(), r.plan.Will.Run), r.testNew),
		open,
		r.newCheck(services.StepWatch, "watch it for "+human.Span(r.service.Verify), r.watchNew),
	}
	if !r.plan.isRollback() && slices.Contains(r.plan.Hooks, fleet.AfterRollback) {
		event := services.Event{Hook: fleet.AfterRollback, Run: r.plan.Run, By: r.plan.Will.By, From: r.plan.To, To: r.plan.From, Was: r.plan.Will, Will: r.plan.Was}
		steps = slices.Insert(steps, 0, event.OnUndo(r.service, r.wayBack.checkReturned))
	}
	for i, step := range steps {
		// Once a rollback has passed its test, nothing sends users to the release that they have left.
		staysBack := r.plan.isRollback() && (step.Key == services.StepSwitch || step.Key == services.StepWatch)
		if !staysBack {
			steps[i].Together = together
		}
	}

	steps = append(steps, r.newStep(stepFinish, "record it, and remove what is left over", r.hasReached(record.Finished), r.finisher.finish))
	for i := range steps {
		steps[i].Unbroken = together
	}
	return steps
}

func (r *run) closeStep() actions.Step {
	step := r.newStep(stepClose, "close the site, and stop what changes", r.hasReached(record.Closed), r.closeSite)
	step.Effects = slices.Concat(actions.TakesDown.InManner(actions.WithService, r.containerTargets(r.plan.Stops)...), actions.Uses.InManner(actions.ToMigrate, r.containerTargets(r.plan.Databases)...))
	if !r.plan.isRollback() {
		step.Effects = append(step.Effects, actions.Uses.InManner(actions.AfterCommands, r.containerTargets(r.plan.Stops)...)...)
	}
	step.UndoEffects = append(r.startEffects(), actions.Effect{Verb: actions.SendsUsers, Target: r.service.Target(), Identity: r.plan.oldName()})

	step.Commits = true
	step.Undo = r.cleaningUpOnFailure(r.wayBack.goBack)
	step.Undone = func(ctx context.Context) (bool, error) {
		now, err := r.read(ctx)
		r.followInheritedChange(now)
		return err == nil && r.wayBack.hasReturned(now), err
	}
	return step
}

func (r *run) newCheck(key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	return services.Check(actions.Step{Target: r.service.Target(), Key: key, Name: name, Timeout: workLimit + r.service.Verify}, r.cleaningUpOnFailure(do))
}

func (r *run) containerTargets(containers []string) (targets []fleet.Target) {
	for _, name := range containers {
		targets = append(targets, services.ContainerTarget(r.service, r.service.Engines[0], "", name))
	}
	return targets
}

// cleaningUpOnFailure ends the tool container after a failure, with whatever it is still copying.
func (r *run) cleaningUpOnFailure(do func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		err := do(ctx, pr)
		if err != nil {
			if !errors.Is(ctx.Err(), context.Canceled) {
				r.wayBack.hasFailed = true
			}
			r.store.release()
		}
		return err
	}
}

// startEffects returns the effects of a step that starts the parts, and waits until they work.
func (r *run) startEffects() []actions.Effect {
	effects := actions.Starts.InManner(actions.WithService, r.containerTargets(r.plan.Stops)...)
	for i := range effects {
		effects[i].Awaited = true
	}
	return effects
}
