package containers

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
	"ringside/actions/containers/carryover"
	"ringside/actions/planning/summary"
	"ringside/actions/running/health"
	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/fleet/advice"
)

// aside returns the old container's name after the recreate, and staged returns the new
// container's temporary name.
func (r recreation) aside() string  { return docker.KeptName(r.Old.Name, r.Old.ID) }
func (r recreation) staged() string { return stagedName(r.Old.Name, r.Old.ID) }

func stagedName(name, id string) string { return fmt.Sprintf("%s-new-%.6s", name, id) }

// healthLimit is how long a rollback waits for a dependency.
const healthLimit = 5 * time.Minute

// plan prepares as much as possible while the old container is still running. All steps
// after the pull are in one group, so a failure immediately restores the old container.
func (r recreation) plan(env *actions.Env, engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	e, ok := engines.Engine(r.Old.Scope)
	if !ok {
		return nil, fmt.Errorf("engine %s of container %s is not in the fleet any more", r.Old.Scope, r.Old.Name)
	}
	p := &actions.Plan{Kind: RecreateID, Title: "recreate " + r.Old.String() + " from " + docker.ShortImage(r.Ref), Params: raw, Parallel: 1,
		Restored: "The old container was restored as " + r.Old.Name + "."}
	if !r.Running {
		p.Restored = r.leftStopped()
	}
	p.Targets = append(p.Targets, r.Old)

	g := newGroupGate(env, engines, p, "recreate", []member{{Recreates: &r}})
	x := recreating{recreation: r, e: e, p: p, neighbours: g.neighbours}
	s := x.phases(g.name)
	g.neighbours.add(e, r.Old, r.reach)
	g.addTo(&s, []recreating{x})

	p.Steps = s.inOrder()
	addFreeing(p, engines, r.Frees)
	return p, nil
}

// phases holds the steps for one container. An update interleaves those of several.
type phases struct {
	pull, create, stop, start, tidy []actions.Step

	// Containers that start early have these before the first stop of their turn, and after its last launch.
	beforeStop, afterLaunch []actions.Step
}

func (s phases) inOrder() []actions.Step {
	return slices.Concat(s.pull, s.create, s.stop, s.start, s.tidy)
}

func (x recreating) phases(group string) (s phases) {
	add := func(phase *[]actions.Step, step actions.Step) {
		step.Target = x.Old
		if phase != &s.pull && phase != &s.tidy {
			step.Together = group
		}
		if phase == &s.tidy { // a pause would leave the old container to Compose
			step.Unbroken = group
		}
		if !step.Looks {
			step.AddEffectsBothWays(actions.Effect{Verb: actions.TakesDown, Target: x.Old, Manner: actions.ByReplacement, Detail: x.turnName})
		}
		if phase == &s.pull { // its undo does nothing
			step.UndoEffects = nil
		}
		*phase = append(*phase, step)
	}

	if x.Digest != "" {
		add(&s.pull, x.pull())
	}

	create := x.create()
	if x.definition != nil {
		create.Do = x.createFromDefinition
		create.Timeout = pullLimit
	}
	if x.Running { // otherwise the old container would be stopped, and neither could start
		create.Requires = append(create.Requires, x.unrivalled(x.old, "recreate again"))
		add(&s.stop, x.stop())
	}
	add(&s.create, create)
	if x.definition != nil {
		add(&s.create, x.copyDefinedFiles())
	}
	if x.HasFiles {
		add(&s.create, checkStep(keyCompareFiles, "compare its files with the new image", x.refuseConflicts))
	}

	files := &handover{recreating: x}
	disarming, renaming := &s.stop, &s.stop
	startsUnnamed := x.launcher != nil && x.HasAlias && (x.Running || x.Reruns)
	if startsUnnamed {
		disarming, renaming = &s.beforeStop, &s.afterLaunch
		x.launcher.prepare[x.Old] = files.copyFiles
	}

	// With other policies, restarting the engine could start the old container again.
	if x.Policy != "no" && x.Policy != "unless-stopped" {
		disarm := x.change("policy", "turn off the restart policy of the old container", x.old, "no", x.Policy,
			func(c *docker.Container) string { return c.Policy }, x.e.SetPolicy)
		disarm.UndoRequires = []actions.Precondition{x.unrivalled(x.old, "roll back again")}
		add(disarming, disarm)
		if startsUnnamed && x.Running {
			s.stop[0].Undo = x.rearming(s.stop[0].Undo)
		}
	}

	name := func(c *docker.Container) string { return c.Name }
	add(renaming, x.warnOfCompose(x.change("rename-old", "rename the old container to "+x.aside(), x.old, x.aside(), x.Old.Name, name, x.e.Rename)))
	rename := x.change("rename-new", "rename the new container to "+x.Old.Name, x.fresh, x.Old.Name, x.staged(), name, x.e.Rename)

	start := x.start()
	if x.Reruns {
		start = x.runJob()
	}
	start = blamingImage(x.acceptingImage(start), x.e)

	if startsUnnamed {
		start = files.before(start)
	} else {
		rename = files.before(rename)
	}
	add(renaming, rename)
	if x.Running || x.Reruns {
		add(&s.start, start)
	}
	if x.Hides {
		add(&s.tidy, x.hide())
	}
	if x.FileRule.IsRead { // last, since the new container's start may make the same files
		add(&s.tidy, checkStep(keyListFiles, "list the files that stay in the old container", files.listFiles))
	}
	return s
}

// rearming gives the old container its restart policy before it starts again, since a rollback may end at that start.
func (x recreating) rearming(start func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		if old, err := x.old(ctx); err == nil && old.Policy != x.Policy {
			_ = x.e.SetPolicy(ctx, old.ID, x.Policy) // the policy's own step tries again, and reports
		}
		return start(ctx, pr)
	}
}

func (r recreation) leftStopped() string {
	return "The old container is " + r.Old.Name + " again; it was not running, and stays stopped."
}

// recreating builds the steps of a recreate.
type recreating struct {
	recreation
	e *docker.Engine
	p *actions.Plan

	peers      []member // of its group, in an update
	turnName   summary.Turn
	neighbours *following
	launcher   *launcher // nil if it starts alone
}

// old returns the old container. A rollback is impossible without it, so its absence must
// be detected before the new one is touched.
func (x recreating) old(ctx context.Context) (*docker.Container, error) {
	c, err := x.e.Get(ctx, x.Old.ID)
	if !docker.IsNotFound(err) {
		return c, err
	}

	copies, err := x.copies(ctx)
	if len(copies) == 0 {
		return nil, cmp.Or(err, errors.New("the old container has been removed"))
	}
	return copies[0], nil
}

// fresh returns the new container, or nil if it does not exist.
func (x recreating) fresh(ctx context.Context) (*docker.Container, error) {
	list, err := x.e.Labelled(ctx, labelRecreated+"="+x.Token)
	if len(list) == 0 {
		return nil, err
	}
	if isHidden(list[0]) {
		return nil, errors.New("a later run has recreated the container again; roll that run back first")
	}
	return list[0], nil
}

type finder func(context.Context) (*docker.Container, error)

// is returns a check that applies test to the container returned by find. The container may
// be nil.
func is(find finder, test func(*docker.Container) bool) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		c, err := find(ctx)
		if err != nil || test(c) {
			return err == nil, err
		}
		if c == nil {
			return false, actions.Observed("there is no new container")
		}
		if c.State == docker.Created { // a step would show that for as long as it waits
			return false, nil
		}
		return false, actions.Observed(describe(c))
	}
}

// with returns an operation on the container that find returns, provided that the old container
// still exists.
func (x recreating) with(find finder, do func(context.Context, actions.Progress, *docker.Container) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		if _, err := x.old(ctx); err != nil {
			return actions.NothingDone(err)
		}
		c, err := find(ctx)
		if c == nil && err == nil {
			err = errors.New("the new container has been removed")
		}
		if err != nil {
			return actions.NothingDone(err)
		}
		return do(ctx, pr, c)
	}
}

// hasImage reports whether the reference points to the image shown in the plan.
func (x recreating) hasImage(ctx context.Context) (bool, error) {
	id, digests, err := x.e.Image(ctx, x.Ref)
	if docker.IsNotFound(err) {
		return false, nil
	}
	return err == nil && (id == x.ImageID || hasDigest(digests, x.Digest)), err
}

var errMoved = errors.New("the tag has moved since the plan was made; make a new plan")

func (x recreating) pull() actions.Step {
	return actions.Step{Key: "pull", Name: "pull " + x.Ref, Timeout: pullLimit, Done: x.hasImage,
		Do: func(ctx context.Context, pr actions.Progress) error {
			digest, err := pullAndKeep(ctx, pr, x.e, x.Ref)
			if err == nil && digest != x.Digest {
				return errMoved
			}
			return err
		},
		// A rollback leaves the image on the engine, where it does no harm.
		Undo: undoNothing, Undone: alwaysTrue}
}

func (x recreating) create() actions.Step {
	return actions.Step{Key: "create", Name: "create the new container as " + x.staged(), Requires: []actions.Precondition{x.unclaimed()},
		Done: is(x.fresh, func(c *docker.Container) bool {
			return c != nil && !slices.ContainsFunc(x.Networks, func(n string) bool { return !slices.Contains(c.Networks, n) })
		}),
		Do: func(ctx context.Context, pr actions.Progress) error {
			was, err := x.old(ctx)
			if err != nil {
				return actions.NothingDone(err)
			}
			old, err := x.e.Original(ctx, was.ID)
			if err != nil {
				return actions.NothingDone(err)
			}
			spec := old.Successor(x.Ref, x.Keep)
			c, err := x.fresh(ctx)
			if c == nil && err == nil {
				c, err = x.make(ctx, pr, old, spec)
			}
			if err != nil {
				return err
			}
			return x.e.Attach(ctx, c, spec)
		},
		UndoEffects:  []actions.Effect{{Verb: actions.Destroys, Target: x.Old, Manner: actions.ByReplacement}},
		UndoRequires: []actions.Precondition{{Text: "the new container is no longer needed", Holds: x.spare}},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			c, err := x.fresh(ctx)
			if err != nil {
				return actions.NothingDone(err)
			}
			if c == nil {
				return nil
			}
			x.rejectImage(ctx, pr, c)
			x.returnTag(ctx, pr, c)
			return carryover.Remove(ctx, pr, x.e, c.ID, true, false)
		},
		Undone: is(x.fresh, func(c *docker.Container) bool { return c == nil })}
}

// spare returns nil if the new container never ran, or the old one has taken its place again.
// A rollback removes the new container last, so this never delays the old one's return.
func (x recreating) spare(ctx context.Context) error {
	c, err := x.fresh(ctx)
	if c == nil {
		return err
	}
	old, err := x.old(ctx)
	switch {
	case err != nil:
		return err
	case c.State == docker.Created:
		return nil
	case old.Name != x.Old.Name:
		return errors.New("the old container is still named " + old.Name)
	case (x.Running || lives(c)) && !lives(old):
		return fmt.Errorf("the old container is not running; start it and roll back again, or remove %s yourself", c.Name)
	}
	return nil
}

func (x recreating) make(ctx context.Context, pr actions.Progress, old *docker.Original, spec docker.Spec) (*docker.Container, error) {
	if err := x.reclaimTag(ctx); err != nil {
		return nil, actions.NothingDone(err)
	}
	if ok, err := x.hasImage(ctx); err != nil {
		return nil, err
	} else if !ok {
		return nil, errMoved
	}
	if err := x.asShown(ctx, pr, old); err != nil {
		return nil, actions.NothingDone(err)
	}
	if err := x.adaptToImage(ctx, &spec); err != nil {
		return nil, actions.NothingDone(err)
	}
	return x.createStaged(ctx, pr, spec)
}

func (x recreating) createStaged(ctx context.Context, pr actions.Progress, spec docker.Spec) (*docker.Container, error) {
	delete(spec.Config.Labels, docker.LabelCopyOf)
	delete(spec.Config.Labels, labelCopies)
	before := strings.Fields(fmt.Sprintf("%.12s %s", x.Old.ID, spec.Config.Labels[labelReplaces]))
	spec.SetLabel(labelReplaces, strings.Join(before[:min(len(before), 20)], " "))
	spec.SetLabel(labelRecreated, x.Token)
	x.FileRule.LabelConfigs(&spec)
	for _, o := range x.Owners {
		spec.Join(o.Kind, o.ID)
		spec.SetLabel(labelJoins+o.Kind, o.Name)
	}
	for from, to := range x.Relinks {
		spec.Relink(from, to)
	}
	if err := x.followPeers(ctx, &spec); err != nil {
		return nil, actions.NothingDone(err)
	}

	id, warnings, err := x.e.Create(ctx, x.staged(), spec)
	if err != nil {
		return nil, err
	}
	for _, w := range warnings {
		pr.Log("%s", w)
	}
	return x.e.Get(ctx, id)
}

// restoreWatch is the longest that a rollback watches the old container.
const restoreWatch = 5 * time.Second

func (x recreating) stop() actions.Step {
	s := &stopper{e: x.e, id: x.Old.ID, started: x.Started, grace: x.Grace, watch: min(x.Watch, restoreWatch), plan: x.p, key: "stop"}
	s.find, s.neighbours = x.old, x.neighbours

	step := actions.Step{Key: s.key, Name: "stop the old container", Timeout: stopLimit(params{}, x.Grace),
		Done: is(x.old, func(c *docker.Container) bool { return !lives(c) }), Do: s.stop, Undo: s.undo, Undone: s.undone,
		UndoRequires: []actions.Precondition{x.unrivalled(x.old, "roll back again")}, RestoredIfSkipped: x.leftStopped(),
		RestoredIfUnreached: "This run did not touch the old container."}
	awaitBeforeUndo(&step, x.e, x.Awaits)
	return step
}

// change returns a step that changes one property of a container.
func (x recreating) change(key, name string, find finder, to, from string, get func(*docker.Container) string, set func(ctx context.Context, id, value string) error) actions.Step {
	setTo := func(value string) func(context.Context, actions.Progress) error {
		return x.with(find, func(ctx context.Context, _ actions.Progress, c *docker.Container) error { return set(ctx, c.ID, value) })
	}
	return actions.Step{Key: key, Name: name, Done: is(find, func(c *docker.Container) bool { return c != nil && get(c) == to }), Do: setTo(to), Undo: setTo(from)}
}

// fit reports whether a new container is up, has never crashed, and passes its health check.
func fit(c *docker.Container) bool {
	return c != nil && c.State == docker.Running && c.Restarts == 0 && (c.Health == "" || c.Health == docker.Healthy)
}

func (x recreating) start() actions.Step {
	owesWatch := false // since an attempt was cut short
	isProven := func(c *docker.Container) bool { return fit(c) && !owesWatch }

	return actions.Step{Key: "start", Name: "start the new container and check that it stays up", Timeout: max(health.StartLimit(x.StartPeriod)+x.Watch, stopLimit(params{}, x.Grace)),
		ShowsWithin: actions.DefaultStepTimeout,
		Done:        is(x.fresh, isProven), Requires: []actions.Precondition{x.unrivalled(x.fresh, "resume or roll back this run")},
		Do: x.with(x.fresh, func(ctx context.Context, pr actions.Progress, c *docker.Container) error {
			owesWatch = true
			upFor, err := x.launcher.start(ctx, x.e, x.Old, c.ID)
			if err != nil {
				if now, _ := x.fresh(ctx); !fit(now) { // otherwise only the response was lost
					return err
				}
			}
			return x.neighbours.followDuring(ctx, pr, x.p, func() error {
				err := health.AwaitStarts(ctx, x.e, health.Start{Container: c.ID, IsNew: true, MayMigrate: true, Watch: max(0, x.Watch-upFor)})
				owesWatch = err != nil
				return x.explainStart(ctx, err)
			})
		}),
		Undo: x.with(x.fresh, func(ctx context.Context, _ actions.Progress, c *docker.Container) error {
			if x.p.Undo { // on request, a container that works is not given up for one that cannot start
				if err := x.canReturn(ctx); err != nil {
					return actions.NothingDone(err)
				}
			}
			return x.e.Stop(ctx, c.ID, nil)
		}),
		Undone: is(x.fresh, func(c *docker.Container) bool { return !lives(c) })}
}

// explainStart words a failed start without the new container's name, which the old one is about to get back.
func (x recreating) explainStart(ctx context.Context, err error) error {
	failure, isJudged := errors.AsType[*health.StartError](err)
	switch {
	case !isJudged:
		return err
	case failure.Container.State != docker.Running || failure.Container.Restarts > 0:
		return errors.New("the new container " + x.describeCrash(ctx, failure.Container))
	}

	x.e.KeepLog(ctx, failure.Container.ID, "the new "+x.Old.Name)
	return errors.New("the new container " + failure.How)
}

// describeCrash quotes the last line of the log, which usually has the cause.
func (x recreating) describeCrash(ctx context.Context, c *docker.Container) string {
	text := "did not stay up"
	if c.Restarts > 0 {
		text += ", and Docker keeps restarting it"
	}

	log, _ := x.e.FailureLog(ctx, c.ID) // the run reports this error when it saves the log
	lines := log.Lines
	if len(lines) == 0 {
		return text
	}
	telling := lines[len(lines)-1]
	for _, line := range lines[max(0, len(lines)-10):] {
		if fatalLine.MatchString(line) {
			telling = line
		}
	}

	quoted := fmt.Sprintf(" (its log: %.200s)", telling)
	evidence.Keep(ctx, evidence.Output{Source: "the new " + x.Old.Name, Lines: lines, Quoted: quoted, More: log.More})
	return text + quoted
}

var fatalLine = lazyregexp.New(`(?i)\b(fatal|panic|emerg)\b`)

// runJob is the start of a container that others wait for until it exits.
func (x recreating) runJob() actions.Step {
	step := x.start()
	step.Name, step.Timeout, step.Done = "run the new container until it has completed", jobLimit, is(x.fresh, completed)
	step.Do = x.with(x.fresh, func(ctx context.Context, _ actions.Progress, c *docker.Container) error {
		if _, err := x.launcher.start(ctx, x.e, x.Old, c.ID); err != nil {
			return err
		}
		if err := await(ctx, x.e, condition{c.Name, docker.WhenCompleted}); advice.Of(err) == nil {
			return err
		}
		return errors.New("the job failed; its log is saved with this run") // that name is about to be the old container's
	})
	return step
}
