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
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/human"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// run carries out one plan. Its steps follow each other, and go by the Change on the server.
type run struct {
	server
	params
	store *store
	env   *actions.Env

	defined   *definition
	documents map[string]compose.Document // by release
	inventory *inventory

	loginAdvice string    // see tolerateLogin
	downSince   time.Time // set if the site has stayed down since an unfinished change
	hasFailed   bool      // a step has, and not because the run was stopped
	isStandIn   bool      // it only ends the change of a run that has died
	hasGoneBack bool      // or has tried to
	restored    string    // where users are after that
}

func newRun(at server, p params) *run {
	at.s.Compose.Project = p.Project
	at.s.Compose.Directory = p.Directory
	return &run{server: at, params: p, store: &store{server: at, directory: p.Directory}, documents: map[string]compose.Document{}}
}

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

func (r *run) plan(env *actions.Env) (*actions.Plan, error) {
	r.env = env
	raw, err := json.Marshal(r.params)
	if err != nil {
		return nil, err
	}
	setups, err := r.Setups.Steps(r.world, r.s, r.Run)
	if err != nil {
		return nil, err
	}

	var steps []actions.Step
	if r.Unfinished != nil {
		steps = append(steps, r.endingStep())
	}
	if r.Kind == deployID {
		steps = slices.Concat(r.hook(fleet.BeforeDeploy), setups, steps, r.preparingSteps(), r.hook(fleet.AfterDeploy))
	}
	if r.Backup != "" {
		steps = append(steps, backup.Step(env, r.world, r.s, r.Backup, r.Expired))
	}
	if r.isRollback() {
		steps = slices.Concat(r.hook(fleet.BeforeRollback), r.changingSteps(), r.hook(fleet.AfterRollback))
	} else if r.movesUsers() {
		steps = slices.Concat(steps, r.hook(fleet.BeforeSwap), r.changingSteps(), r.hook(fleet.AfterSwap))
	}
	for i := range steps {
		steps[i].Stage = i
	}
	swap.DeclareWorkOn(env, r.s, steps)

	mutex := lock.Lock{World: r.world, Service: r.s, Takeover: r.Takeover, Back: r.isRollback(), Deploys: r.Kind == deployID, Moves: r.movesUsers(), Rival: r.Rival}
	if r.movesUsers() && r.Rival == "" {
		mutex.CheckLive = r.checkLive
	}
	if !r.isRollback() {
		mutex.To = r.To
		mutex.Yield(r.Run, steps)
	}

	plan := &actions.Plan{
		ID:            r.Run,
		Kind:          r.Kind,
		Title:         r.title(),
		Params:        raw,
		Targets:       []fleet.Target{r.s.Target()},
		Steps:         steps,
		Parallel:      1,
		Mutex:         mutex,
		Tidy:          r.store.release,
		Urgent:        r.isRollback() && r.Restore == "",
		WhyUncompared: "its own watch covers the site and every part",
	}
	plan.Recoveries = map[string]actions.Recovery{together: r.recover}

	m := services.NewMove(r.Service, r.Was, r.Will)
	m.InPlace = true
	m.Back = r.isRollback()
	m.OneWay = r.Migration
	services.Outline(plan, m)
	if r.onlyAccepts() {
		plan.Moves = nil
	}
	if runsJobs := r.movesUsers() && !r.isRollback() && !r.SkipJobs; runsJobs {
		plan.Outcome = strings.TrimSpace(plan.Outcome + " " + describeJobs(r.Layout))
	}
	return plan, nil
}

// describeJobs names what Compose runs within the start, and so has no step of its own.
func describeJobs(layout record.Layout) string {
	var jobs []string
	for _, m := range layout.Members {
		if m.Job {
			jobs = append(jobs, m.Name)
		}
	}
	if jobs == nil {
		return ""
	}
	return "Starting the release runs " + human.Few(jobs, 3) + ", which may change the data."
}

func (r *run) title() string {
	switch {
	case r.isRollback():
		return fmt.Sprintf("rollback %s from %s to %s, in place", r.Service, r.oldName(), r.newName())
	case r.Kind == swapID:
		return fmt.Sprintf("swap %s from %s to %s, in place", r.Service, r.oldName(), r.newName())
	case r.movesUsers():
		return fmt.Sprintf("deploy and swap to %s %s, in place", r.Service, r.newName())
	}
	return fmt.Sprintf("deploy %s %s, without starting it", r.Service, r.newName())
}

func (r *run) hook(h fleet.Hook) []actions.Step {
	if !slices.Contains(r.Hooks, h) {
		return nil
	}
	return []actions.Step{services.Event{Hook: h, Run: r.Run, By: r.Will.By, From: r.From, To: r.To, Was: r.Was, Will: r.Will}.Step(r.s)}
}

// step returns one that is done once it has succeeded, or the server shows that an earlier attempt has.
func (r *run) step(key, name string, shows func(state) bool, do func(context.Context, actions.Progress) error) actions.Step {
	step := services.Repeatable(r.s, key, name, r.releasing(do))
	step.Timeout = workLimit
	step.Heading = headings[key]

	succeeded := step.Done
	step.Done = func(ctx context.Context) (bool, error) {
		if done, _ := succeeded(ctx); done {
			return true, nil
		}
		now, err := r.read(ctx)
		return err == nil && shows(now), err
	}
	return step
}

func (r *run) preparingSteps() []actions.Step {
	isStored := func(now state) bool { return now.layoutOf(r.Run) != nil }
	harmless := func(do func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, pr actions.Progress) error { return actions.NothingDone(do(ctx, pr)) }
	}
	return []actions.Step{
		r.step(services.StepPull, "pull and build the images on "+r.s.Engines[0], isStored, harmless(r.fetchImages)),
		r.step(stepStage, "store the release there, and check it", isStored, harmless(r.stage)),
	}
}

func (r *run) hasReached(phase record.Phase) func(state) bool {
	return func(now state) bool {
		c := now.Change
		return c.Run == r.Run && c.Phase >= phase && c.Phase <= record.Finished && !now.isReopened(r.s)
	}
}

// changingSteps replace one release by another. The undo of the first is the whole way back.
func (r *run) changingSteps() []actions.Step {
	files := "put its files in place"
	if r.Restore != "" {
		files = "put its files and its data in place"
	}

	start := r.step(services.StepStart, "start "+cmp.Or(r.Will.Version, r.Will.Run)+" with Compose", r.hasReached(record.Opened), r.startNew)
	start.Effects = slices.Concat(r.starts(), actions.Uses.InManner(actions.ToMigrate, r.targets(r.Databases)...))

	open := r.step(services.StepSwitch, "open the site", r.hasReached(record.Opened), r.openNew)
	open.Effects = []actions.Effect{{Verb: actions.SendsUsers, Target: r.s.Target(), Identity: r.newName(), Detail: r}}

	steps := []actions.Step{
		r.closeStep(),
		r.step(stepSave, "save its data on the server", r.hasReached(record.Saved), r.saveData),
		r.step(services.StepFiles, files, r.hasReached(record.Shipped), r.shipNew),
		start,
		r.check(services.StepGate, "test "+cmp.Or(r.Will.Version, r.Will.Run), r.testNew),
		open,
		r.check(services.StepWatch, "watch it for "+human.Span(r.s.Verify), r.watch),
	}
	if !r.isRollback() && slices.Contains(r.Hooks, fleet.AfterRollback) {
		event := services.Event{Hook: fleet.AfterRollback, Run: r.Run, By: r.Will.By, From: r.To, To: r.From, Was: r.Will, Will: r.Was}
		steps = slices.Insert(steps, 0, event.OnUndo(r.s, r.checkReturned))
	}
	for i, step := range steps {
		// Once a rollback has passed its test, nothing sends users to the release that they have left.
		if staysBack := r.isRollback() && (step.Key == services.StepSwitch || step.Key == services.StepWatch); !staysBack {
			steps[i].Together = together
		}
	}

	steps = append(steps, r.step(stepFinish, "record it, and remove what is left over", r.hasReached(record.Finished), r.finish))
	for i := range steps {
		steps[i].Unbroken = together
	}
	return steps
}

func (r *run) closeStep() actions.Step {
	step := r.step(stepClose, "close the site, and stop what changes", r.hasReached(record.Closed), r.close)
	step.Effects = slices.Concat(actions.TakesDown.InManner(actions.WithService, r.targets(r.Stops)...), actions.Uses.InManner(actions.ToMigrate, r.targets(r.Databases)...))
	step.UndoEffects = append(r.starts(), actions.Effect{Verb: actions.SendsUsers, Target: r.s.Target(), Identity: r.oldName()})

	step.Undo = r.releasing(r.goBack)
	step.Undone = func(ctx context.Context) (bool, error) {
		now, err := r.read(ctx)
		return err == nil && r.hasReturned(now), err
	}
	return step
}

func (r *run) check(key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	return services.Check(actions.Step{Target: r.s.Target(), Key: key, Name: name, Timeout: workLimit + r.s.Verify}, r.releasing(do))
}

func (r *run) targets(containers []string) (targets []fleet.Target) {
	for _, name := range containers {
		targets = append(targets, services.ContainerTarget(r.s, r.s.Engines[0], "", name))
	}
	return targets
}

// releasing ends the workshop after a failure, with whatever it is still copying.
func (r *run) releasing(do func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		err := do(ctx, pr)
		if err != nil {
			r.hasFailed = r.hasFailed || !errors.Is(ctx.Err(), context.Canceled)
			r.store.release()
		}
		return err
	}
}

// starts returns the effects of a step that starts the parts, and waits until they work.
func (r *run) starts() []actions.Effect {
	effects := actions.Starts.InManner(actions.WithService, r.targets(r.Stops)...)
	for i := range effects {
		effects[i].Awaited = true
	}
	return effects
}

// recover rolls a failed change back, and says where that has left users.
func (r *run) recover(_ context.Context, m actions.Mover) actions.Recovered {
	if r.hasGoneBack || m.Back(func(actions.Step) bool { return true }) != nil || r.restored == "" {
		return actions.Recovered{}
	}
	return actions.Recovered{Text: "Rolled back automatically. " + r.restored}
}
