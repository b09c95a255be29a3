package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/proxies"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/impact"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// reach is how neighbours found a container when the plan was made.
type reach struct {
	Addresses map[string]string `json:"addresses,omitempty"` // by network
	Fronts    []fleet.Target    `json:"fronts,omitempty"`    // the neighbours that may remember them

	proxies []func() proxies.Examination // itself, or in front of it; only while the plan is made
}

// pictureOf returns the latest reading of an engine, or else a new one.
func pictureOf(ctx context.Context, env *actions.Env, e *docker.Engine) (sharing.Picture, error) {
	if facts, known := docker.Latest(env.State(), e.Spec().Name); !known.IsStale(env.Now()) {
		if facts != nil && len(facts.Containers) > 0 {
			return sharing.Of(facts), nil
		}
	}

	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()
	return sharing.Inspect(ctx, e)
}

// readReach returns that of each target, by its ID.
func readReach(ctx context.Context, env *actions.Env, engines Engines, containers []*docker.Container) (map[string]reach, error) {
	byEngine := map[string][]*docker.Container{}
	for _, c := range containers {
		byEngine[c.Engine] = append(byEngine[c.Engine], c)
	}

	found := map[string]reach{}
	for name, own := range byEngine {
		e, known := engines.Engine(name)
		if !known {
			continue
		}
		all, err := pictureOf(ctx, env, e)
		if err != nil {
			return nil, fmt.Errorf("cannot read the containers that connect to it: %w", err)
		}

		around := proxies.Around(ctx, e, all, own)
		for _, c := range own {
			if fronts := findFronts(ctx, env, c, all, around); fronts != nil {
				found[c.ID] = reach{Addresses: sharing.AddressesOf(c), Fronts: fronts}
			}
		}
		addExaminations(ctx, env, found, around, own)
	}
	return found, nil
}

// readReachAhead begins with the containers as they were shown, which saves a round trip. Its result
// must be called with them as they are.
func readReachAhead(ctx context.Context, env *actions.Env, engines Engines, shown map[string]*docker.Container) func([]*docker.Container) (map[string]reach, error) {
	var found map[string]reach
	var err error
	var wg safe.Group
	wg.Go("find proxies", func() { found, err = readReach(ctx, env, engines, slices.Collect(maps.Values(shown))) })

	return func(now []*docker.Container) (map[string]reach, error) {
		wg.Wait()
		differs := func(c *docker.Container) bool {
			return shown[c.ID] == nil || !slices.Equal(shown[c.ID].Addresses, c.Addresses)
		}
		if err != nil || slices.ContainsFunc(now, differs) {
			return readReach(ctx, env, engines, now)
		}
		return found, nil
	}
}

func findFronts(ctx context.Context, env *actions.Env, c *docker.Container, all sharing.Picture, around []proxies.Proxy) (fronts []fleet.Target) {
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()

	for _, p := range around {
		// Only a hold is worth running a command while planning: it would block the plan.
		t := p.Container.Target()
		if p.MayRemember(c) && (!isHeld(ctx, env, t) || p.MayPassTo(ctx, c)) {
			fronts = append(fronts, t)
		}
	}
	for _, n := range all.Containers {
		if n.ID != c.ID && lives(n) && slices.ContainsFunc(c.Addresses, n.Mentions.Has) {
			fronts = append(fronts, n.Target())
		}
	}
	return fronts
}

// isHeld leaves it to the guard to report holds that cannot be read.
func isHeld(ctx context.Context, env *actions.Env, t fleet.Target) bool {
	return actions.HasFinding(guards.Held(ctx, env, []fleet.Target{t}), "hold/held")
}

// followLimit is the timeout for testing and reloading the proxies of one engine.
const followLimit = 2 * time.Minute

// following makes neighbours follow the containers that start together on one engine.
type following struct {
	e      *docker.Engine
	last   fleet.Target
	before proxies.Addresses
	fronts []fleet.Target

	isGated bool
	reloads proxies.Reloads // nil if the steps may run in parallel
}

// newGroupFollowing is for a group that is replaced, whose steps run one at a time.
func newGroupFollowing() *following { return &following{reloads: proxies.Reloads{}} }

func (f *following) add(e *docker.Engine, t fleet.Target, r reach) {
	if r.Fronts == nil {
		return
	}
	if f.before == nil {
		f.before = proxies.Addresses{}
	}

	f.e, f.last = e, t
	f.before[t.Name] = r.Addresses
	for _, front := range r.Fronts {
		if !slices.Contains(f.fronts, front) {
			f.fronts = append(f.fronts, front)
		}
	}
}

// follow reloads the proxies if an address differs from the plan's. In a resume or a rollback it always
// does, since they may have learned other addresses in between.
func (f following) follow(ctx context.Context, pr actions.Progress, p *actions.Plan) error {
	return proxies.Follow(ctx, f.e, proxies.Before{Addresses: f.before, Outdated: p.Continues(), Reloads: f.reloads}, pr.Log)
}

// followDuring reloads the proxies while a container that has just started is watched. A watch that
// fails does not wait for them.
func (f *following) followDuring(ctx context.Context, pr actions.Progress, p *actions.Plan, watch func() error) error {
	if f == nil || f.fronts == nil {
		return watch()
	}
	ctx, cancel := context.WithTimeout(ctx, followLimit)
	defer cancel()

	var wg safe.Group
	wg.Go("reload proxies", func() {
		_ = f.follow(ctx, pr, p) // other upstreams may still be down; the group's last step tries again, and reports
	})
	err := watch()
	if err != nil {
		cancel()
	}
	wg.Wait()
	return err
}

// steps returns the step that ends a series, if there is anybody to follow.
func (f following) steps(p *actions.Plan, series string) []actions.Step {
	if f.fronts == nil {
		return nil
	}
	var names []string
	for _, t := range f.fronts {
		names = append(names, t.Name)
	}
	someRan := slices.ContainsFunc(slices.Collect(maps.Values(f.before)), func(was map[string]string) bool { return len(was) > 0 })

	followed := false
	return []actions.Step{{Key: "follow", Target: f.last, Unbroken: series, Timeout: followLimit, Effects: actions.Changes.On(f.fronts...),
		Name: "test and reload " + human.Few(names, 3) + ", if an upstream's address has changed",
		Done: func(context.Context) (bool, error) { return followed, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := f.follow(ctx, pr, p)
			switch followed = err == nil; {
			case followed:
				return nil
			case f.hasPaused(p): // a resume accepts what the run paused for
				return actions.LeftOut(err)
			case !someRan: // nothing was lost, and nginx refuses a reload until all its upstreams run
				return actions.LeftOut(err)
			}
			return actions.NothingDone(&actions.BrokenError{Why: err.Error()})
		},
		Undo: undoNothing, Undone: alwaysTrue,
	}}
}

func (f following) hasPaused(p *actions.Plan) bool {
	return p.Origin != nil && slices.ContainsFunc(p.Origin.Steps, func(s actions.StepRecord) bool {
		isOwn := (s.Key == "follow" || s.Key == "followed") && s.Target.ID == f.last.ID
		return isOwn && s.Notes[actions.NoteBroke] != nil
	})
}

func undoNothing(context.Context, actions.Progress) error { return nil }
func alwaysTrue(context.Context) (bool, error)            { return true, nil }

// afterUndoOf makes the neighbours follow once the undo of a stop has started the last container.
func (f following) afterUndoOf(p *actions.Plan, stop *actions.Step, failed func(actions.Progress, error) error) {
	start, started := stop.Undo, stop.Undone
	if f.fronts == nil || start == nil {
		return
	}

	var stranded error
	stop.Timeout += followLimit
	stop.Undo = func(ctx context.Context, pr actions.Progress) error {
		notStarted := start(ctx, pr) // the others of its group may have moved all the same
		if stranded = f.follow(ctx, pr, p); stranded != nil {
			stranded = failed(pr, stranded)
		}
		return cmp.Or(notStarted, stranded)
	}
	stop.Undone = func(ctx context.Context) (bool, error) {
		if stranded != nil {
			return false, actions.Observed("started again")
		}
		return started(ctx)
	}
}

// logFailure suits containers that come back one by one: a proxy's test may pass only after the last.
func logFailure(pr actions.Progress, err error) error {
	pr.Log("%v", err)
	return nil
}

// addTo completes the steps of a group that is replaced.
func (f following) addTo(s *phases, p *actions.Plan, group string) {
	first := slices.IndexFunc(s.stop, func(step actions.Step) bool { return step.Key == "stop" })
	if first < 0 {
		return
	}

	f.afterUndoOf(p, &s.stop[first], func(_ actions.Progress, err error) error { return err })
	for _, step := range f.steps(p, group) {
		if s.tidy != nil || f.isGated { // the run must not pause before the gate, or while Compose can see the old containers
			s.tidy = append(s.tidy, postponeFailure(&step))
		}
		s.start = append(s.start, step)
	}
}

// postponeFailure returns a later step that fails instead of the given one.
func postponeFailure(step *actions.Step) actions.Step {
	var failure error
	do, checked := step.Do, false
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		err := do(ctx, pr)
		if err == nil || errors.Is(err, actions.ErrLeftOut) {
			return err
		}
		failure = err
		return actions.LeftOut(errors.New("not possible"))
	}

	return actions.Step{Key: "followed", Target: step.Target, Name: "check that no neighbour keeps an old address", Looks: true, Undo: undoNothing, Undone: alwaysTrue,
		Done: func(context.Context) (bool, error) { return checked, nil },
		Do: func(context.Context, actions.Progress) error {
			checked = failure == nil
			return failure
		},
	}
}

// addFollowing completes a plan that starts or stops containers.
func (a act) addFollowing(plan *actions.Plan, engines Engines, p params) {
	if len(plan.Steps) == 0 {
		return
	}
	stage := plan.Steps[len(plan.Steps)-1].Stage + 1

	for _, name := range impact.EnginesOf(plan.Targets) {
		e, _ := engines.Engine(name)
		var f following
		for _, s := range p.Targets {
			if s.Scope == name {
				f.add(e, s.Target, s.reach)
			}
		}

		for i, step := range plan.Steps {
			if step.Target.Scope == name && (a.verb == "stop" || step.Key == "stop") {
				f.afterUndoOf(plan, &plan.Steps[i], logFailure)
			}
		}
		if !a.starts() {
			continue
		}
		for _, step := range f.steps(plan, "restart") {
			if step.Stage = stage; a.final != "" {
				step.Undo, step.Final = nil, "it loads its current configuration"
			}
			plan.Steps = append(plan.Steps, step)
		}
	}
}
