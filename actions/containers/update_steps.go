package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/summary"
	"ringside/actions/running/health"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// update holds the parameters of a recreate of several containers.
type update struct {
	// Groups are changed one after another, and each is all-or-nothing. The members of a group depend
	// on each other or have one image, and are in the order in which they start.
	Groups  [][]member `json:"groups"`
	Project string     `json:"project,omitempty"`
	Expired []expired  `json:"expired,omitempty"`
}

// member is a container that is either recreated, or only stopped while its dependencies are.
type member struct {
	Recreates *recreation `json:"recreates,omitempty"`
	Restarts  *seen       `json:"restarts,omitempty"`
	Healthy   bool        `json:"healthy,omitempty"` // it must be so again after the restart
	turn
}

func (m member) target() fleet.Target {
	if m.Recreates != nil {
		return m.Recreates.Old
	}
	return m.Restarts.Target
}

// plan stops each group from its dependents down, and starts it from its dependencies up. A rollback
// runs backwards, and so has the same order.
func (u update) plan(env *actions.Env, engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(u)
	if err != nil {
		return nil, err
	}
	p := &actions.Plan{Kind: RecreateID, Params: raw, Parallel: 1, SpansEnvironments: true,
		Restored: "That container and the containers stopped with it are back in their previous state."}

	var replaced []fleet.Target
	var groupOf []int // by step
	for i, group := range u.Groups {
		g := newGroupGate(env, engines, p, fmt.Sprint("recreate ", i+1), group)
		steps, err := g.planSteps()
		if err != nil {
			return nil, err
		}
		for _, m := range group {
			p.Targets = append(p.Targets, m.target())
			if m.Recreates != nil {
				replaced = append(replaced, m.target())
			}
		}

		heading := describeGroup(group)
		for k := range steps {
			steps[k].Heading = heading
		}
		p.Steps = append(p.Steps, steps...)
		groupOf = append(groupOf, slices.Repeat([]int{i}, len(p.Steps)-len(groupOf))...)
	}

	keepOrder(p.Steps)
	p.Title = "recreate " + subject(replaced, "container") + inProject(u.Project)
	if replaced == nil {
		p.Title = "remove what earlier updates kept"
	}

	removals := addFreeing(p, engines, u.Expired)
	p.Unaffected = func(failed, later int) bool {
		return failed < removals || areUnrelated(u.Groups[groupOf[failed-removals]], u.Groups[groupOf[later-removals]])
	}
	return p, nil
}

// describeGroup says in one line what happens to an application.
func describeGroup(group []member) string {
	var changes []string
	names := map[string][]string{}
	for _, m := range group {
		change := "restarts"
		if m.Recreates != nil {
			change = cmp.Or(m.Recreates.Change, docker.ShortImage(m.Recreates.Ref))
		}
		if names[change] == nil {
			changes = append(changes, change)
		}
		names[change] = append(names[change], m.target().Name)
	}

	var parts []string
	for _, change := range changes {
		parts = append(parts, fleet.Fold(names[change])+": "+change)
	}
	return group[0].target().Scope + "/" + strings.Join(parts, "; ")
}

// keepOrder begins a stage whenever the target changes, since a stage gathers each target's steps.
func keepOrder(steps []actions.Step) {
	for i := 1; i < len(steps); i++ {
		steps[i].Stage = steps[i-1].Stage
		if steps[i].Target != steps[i-1].Target {
			steps[i].Stage++
		}
	}
}

// planSteps returns all steps of a group in an update.
func (g *groupGate) planSteps() ([]actions.Step, error) {
	if t := g.members[0].target(); g.e == nil {
		return nil, fmt.Errorf("engine %s of container %s is not in the fleet any more", t.Scope, t.Name)
	}

	var all phases
	var recreates []recreating
	turns := splitTurns(g.members)
	for i, members := range turns {
		steps, own := g.planTurn(members)
		isJudged := slices.ContainsFunc(own, func(x recreating) bool { return x.Gated && x.Running })
		if isJudged && i < len(turns)-1 {
			steps.start = append(steps.start, g.turnStep(members, own))
		}
		all.addTurn(steps)
		recreates = append(recreates, own...)
	}

	g.addTo(&all, recreates)
	for _, steps := range [][]actions.Step{all.start, all.tidy} {
		for i := range steps {
			steps[i].UndoRequires = append(steps[i].UndoRequires, allCanReturn(g.p, recreates))
		}
	}
	return all.inOrder(), nil
}

// planTurn returns the steps of the members that are down together.
func (g *groupGate) planTurn(members []member) (steps phases, recreates []recreating) {
	var early *launcher
	if len(members) > 1 {
		early = &launcher{e: g.e, p: g.p, prepare: map[fleet.Target]func(context.Context, actions.Progress) error{}}
	}

	for _, m := range members {
		if m.Recreates == nil {
			g.neighbours.add(g.e, m.target(), m.Restarts.reach)
			steps.add(m.restartPhases(g.p, g.e, g.name, g.neighbours, early))
			continue
		}

		g.neighbours.add(g.e, m.target(), m.Recreates.reach)
		x := recreating{recreation: *m.Recreates, e: g.e, p: g.p, peers: g.members, neighbours: g.neighbours, launcher: early}
		x.turnName = summary.Turn(fmt.Sprint(g.name, "/", m.Turn))
		recreates = append(recreates, x)
		steps.add(x.phases(g.name).naming(m.target()))
	}

	if early != nil {
		early.addTo(&steps, members)
	}
	return steps, recreates
}

// addTurn takes the steps of containers that stop only when the earlier ones run again.
func (s *phases) addTurn(next phases) {
	if slices.ContainsFunc(s.stop, func(step actions.Step) bool { return step.Key == "stop" }) {
		next.start = slices.Concat(next.stop, next.start)
		next.stop = nil
	}
	s.add(next)
}

// areUnrelated reports whether a group may be updated after another has failed: they have no image in
// common, and the failure was no trial for production.
func areUnrelated(failed, later []member) bool {
	for _, a := range failed {
		for _, b := range later {
			sameImage := a.Recreates != nil && b.Recreates != nil && a.Recreates.getsSameImage(*b.Recreates)
			wasTrial := !fleet.IsProduction(a.target().Environment) && fleet.IsProduction(b.target().Environment)
			if sameImage || wasTrial {
				return false
			}
		}
	}
	return true
}

// getsSameImage reports whether the new images have one name, or one digest in whichever registry.
func (r recreation) getsSameImage(other recreation) bool {
	hasSameDigest := r.Offered != "" && r.Offered == other.Offered
	hasSameID := r.ImageID != "" && r.ImageID == other.ImageID
	return hasSameDigest || hasSameID || fullName(r.Ref) == fullName(other.Ref)
}

// allCanReturn keeps a requested rollback from stopping any container of a group that it could not finish.
func allCanReturn(p *actions.Plan, group []recreating) actions.Precondition {
	return actions.Precondition{Text: "the old containers can start", Holds: func(ctx context.Context) error {
		if !p.Undo {
			return nil
		}
		for _, x := range group {
			_, superseded := x.fresh(ctx)
			if err := cmp.Or(superseded, x.unclaimed().Holds(ctx), x.canReturn(ctx)); err != nil {
				return fmt.Errorf("%s: %w", x.Old.Name, err)
			}
		}
		return nil
	}}
}

// add takes the steps of a container that starts after the earlier ones.
func (s *phases) add(next phases) {
	s.pull = append(s.pull, next.pull...)
	s.create = append(s.create, next.create...)
	s.stop = append(next.stop, s.stop...)
	s.start = append(s.start, next.start...)
	s.tidy = append(next.tidy, s.tidy...)
	s.beforeStop = append(s.beforeStop, next.beforeStop...)
	s.afterLaunch = append(s.afterLaunch, next.afterLaunch...)
}

// naming adapts the texts of a single recreate to a plan of several.
func (s phases) naming(t fleet.Target) phases {
	for _, steps := range [][]actions.Step{s.pull, s.create, s.beforeStop, s.stop, s.afterLaunch, s.start, s.tidy} {
		for i := range steps {
			steps[i].Name = t.String() + ": " + steps[i].Name
			steps[i].RestoredIfSkipped, steps[i].RestoredIfUnreached = "", ""
		}
	}
	return s
}

func (m member) restartPhases(p *actions.Plan, e *docker.Engine, group string, neighbours *following, early *launcher) phases {
	s := *m.Restarts
	stop := stopForRestart(p, e, s, params{})
	stop.Name, stop.Together = s.Target.String()+": stop it while its dependencies change", group

	ready := condition{s.Name, docker.WhenHealthy}
	if s.Job {
		ready.When = docker.WhenCompleted
	}

	start := actions.Step{Key: "start", Target: s.Target, Name: s.Target.String() + ": start it again", Together: group, Timeout: stopLimit(params{}, s.Grace),
		Requires: []actions.Precondition{noTwinRuns(e, s.ID)}, Effects: actions.Starts.On(s.Target), UndoEffects: stop.Effects,
		Done: holdsFor(e, s.ID, func(c *docker.Container) bool { return c != nil && c.State == docker.Running }),
		Do: func(ctx context.Context, _ actions.Progress) error {
			_, err := early.start(ctx, e, s.Target, s.ID)
			return err
		},
		Undo: func(ctx context.Context, _ actions.Progress) error { return e.Stop(ctx, s.ID, nil) },
	}
	decideAtOnce(&start, e, s)

	steps := phases{stop: []actions.Step{stop}, start: []actions.Step{blamingImage(start, e)}}
	if m.Healthy || s.Job {
		wait := awaitStep(e, "await", s.Target, ready)
		if !s.Job { // it may be unhealthy for as long as its dependency migrates
			wait = checkStep(wait.Key, wait.Name, func(ctx context.Context, _ actions.Progress) error {
				return health.AwaitStarts(ctx, e, health.Start{Container: s.ID, MayMigrate: true})
			})
			wait.Target = s.Target
			wait.Timeout = jobLimit
		}
		wait.Together = group

		untilReady := wait.Do
		wait.Do = func(ctx context.Context, pr actions.Progress) error {
			return neighbours.followDuring(ctx, pr, p, func() error { return untilReady(ctx, pr) })
		}
		steps.start = append(steps.start, blamingImage(wait, e))
	}
	return steps
}

// followPeers ties a new container to the successors of those that the old one is tied to.
func (x recreating) followPeers(ctx context.Context, spec *docker.Spec) error {
	for _, m := range x.peers {
		if m.Recreates == nil {
			continue
		}
		peer := recreating{recreation: *m.Recreates, e: x.e}
		if peer.Old == x.Old || (x.Owners == nil && spec.Host.Links == nil) {
			break
		}

		successor, err := peer.fresh(ctx)
		if successor == nil {
			return cmp.Or(err, errors.New("the new "+peer.Old.Name+" has been removed"))
		}
		spec.Relink(peer.Old.Name, successor.Name)
		for _, o := range x.Owners {
			if o.ID == peer.Old.ID {
				spec.Join(o.Kind, successor.ID)
			}
		}
	}
	return nil
}

// returnsWith reports whether the same rollback starts the container with the given ID or name.
func (x recreating) returnsWith(ref string) bool {
	return slices.ContainsFunc(x.peers, func(m member) bool { return (&docker.Container{ID: m.target().ID, Name: m.target().Name}).Is(ref) })
}
