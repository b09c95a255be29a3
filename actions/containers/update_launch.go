package containers

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

const keyLaunch = "launch"

// launchLimit is how long a launch waits for dependencies. After that, the containers start one by one.
const launchLimit = 10 * time.Minute

// launcher starts the containers of one turn as early as Compose would, so that their watches overlap.
// It judges nothing: their start steps follow, in the same order, and start whatever it has not.
type launcher struct {
	e     *docker.Engine
	p     *actions.Plan
	parts []*launchedPart

	prepare map[fleet.Target]func(context.Context, actions.Progress) error // what must precede a container's start
}

// hasOwnAlias reports whether a container of Compose has its name as an alias in each network that resolves names.
func hasOwnAlias(c *docker.Container, spec docker.Spec) bool {
	for name, endpoint := range spec.Networks {
		resolvesNames := !slices.Contains([]string{"bridge", "host", "none"}, name)
		if resolvesNames && (endpoint == nil || !slices.Contains(endpoint.Aliases, c.Name)) {
			return false
		}
	}
	return c.Project != "" && c.Links == nil
}

// launchedPart is one container of a launcher.
type launchedPart struct {
	position
	target     fleet.Target
	oldStarted time.Time // before the update
	find       finder

	isTried     bool      // its launch step has run in this process
	launchedAt  time.Time // zero unless that step has started it
	refusal     error     // of the engine, to start it
	isTakenOver bool      // by its start step
}

// addTo puts a launch before the start steps of a turn, and keeps its bookkeeping out of the outage.
func (l *launcher) addTo(steps *phases, members []member) {
	var launches []actions.Step
	for i, start := range steps.start {
		if start.Key != "start" {
			continue
		}
		m := members[slices.IndexFunc(members, func(m member) bool { return m.target() == start.Target })]
		part := l.newPart(m)
		l.parts = append(l.parts, part)

		launches = append(launches, l.launchStep(part, start))
		steps.start[i].Done = func(ctx context.Context) (bool, error) {
			if !part.isTakenOver && !hasSucceeded(l.p, start.Key, start.Target) {
				return false, nil // it may run, but nobody has watched it
			}
			return start.Done(ctx)
		}
	}
	steps.stop = append(steps.beforeStop, steps.stop...)
	steps.start = slices.Concat(launches, steps.afterLaunch, steps.start)
}

func (l *launcher) newPart(m member) *launchedPart {
	part := &launchedPart{target: m.target()}
	if m.Recreates != nil {
		part.position = m.Recreates.position
		part.oldStarted = m.Recreates.Started
		part.find = recreating{recreation: *m.Recreates, e: l.e}.fresh
	} else {
		part.position = m.Restarts.position
		part.oldStarted = m.Restarts.Started
		part.find = func(ctx context.Context) (*docker.Container, error) { return l.e.Get(ctx, m.Restarts.ID) }
	}
	return part
}

// launchStep has the preconditions, the effects and the undo of the container's start step.
func (l *launcher) launchStep(part *launchedPart, start actions.Step) actions.Step {
	step := start
	step.Key = keyLaunch
	step.Name = part.target.String() + ": start it as soon as its dependencies allow"
	step.Timeout = launchLimit + start.Timeout
	step.Done = func(context.Context) (bool, error) {
		return part.isTried || hasSucceeded(l.p, keyLaunch, part.target), nil
	}
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		part.isTried = true
		part.launchedAt = time.Time{}
		part.refusal = nil
		if prepare := l.prepare[part.target]; prepare != nil && prepare(ctx, pr) != nil {
			return ctx.Err() // its start step tries again, and reports
		}
		if !l.awaitEarlier(ctx, part) {
			return ctx.Err()
		}

		c, _ := part.find(ctx) // its start step looks again, and reports
		if c == nil {
			return ctx.Err()
		}
		err := l.e.Start(ctx, c.ID)
		if err == nil {
			part.launchedAt = time.Now()
		} else if _, _, lost := l.e.Ping(ctx); lost == nil { // a lost connection is no refusal
			part.refusal = err
		}
		return ctx.Err()
	}
	return step
}

// awaitEarlier reports whether all earlier containers run, and meet the conditions of a part.
func (l *launcher) awaitEarlier(ctx context.Context, part *launchedPart) bool {
	ctx, cancel := context.WithTimeout(ctx, launchLimit)
	defer cancel()

	for {
		mustWait := false
		for _, earlier := range l.parts[:slices.Index(l.parts, part)] {
			c, _ := earlier.find(ctx)
			if earlier.launchedAt.IsZero() || !earlier.isOnItsWay(c) {
				return false
			}

			needsHealth := slices.Contains(part.Awaits, condition{earlier.target.Name, docker.WhenHealthy})
			needsExit := slices.Contains(part.Awaits, condition{earlier.target.Name, docker.WhenCompleted})
			if (needsHealth && c.Health == docker.Starting) || (needsExit && !completed(c)) {
				mustWait = true
			}
		}

		if !mustWait {
			return true
		}
		if !retry.Rest(ctx, watchPace, nil) {
			return false
		}
	}
}

// isOnItsWay reports whether nothing has gone wrong since the launch.
func (part *launchedPart) isOnItsWay(c *docker.Container) bool {
	if c == nil || c.Health == docker.Unhealthy {
		return false
	}
	isUp := c.State == docker.Running && c.Restarts == 0
	return isUp || (part.Job && completed(c))
}

// start starts a container, unless its launch has. It returns how long the container has been up since then.
// l is nil if the turn has no launch.
func (l *launcher) start(ctx context.Context, e *docker.Engine, t fleet.Target, id string) (upFor time.Duration, _ error) {
	if l == nil {
		return 0, e.Start(ctx, id)
	}

	i := slices.IndexFunc(l.parts, func(part *launchedPart) bool { return part.target == t })
	part := l.parts[i]
	part.isTakenOver = true
	if refusal := part.refusal; refusal != nil {
		part.refusal = nil // a retry of the step asks the engine again
		return 0, refusal
	}

	c, err := e.Get(ctx, id)
	if err != nil {
		return 0, err
	}

	// It may have crashed only because a dependency was not ready. By now, that has passed its watch.
	hasCrashed := c.State != docker.Running || c.Restarts > 0
	getsSecondStart := hasCrashed && i > 0 && !part.Job
	hasCompletedEarlier := part.Job && completed(c) && c.Started.After(part.oldStarted)

	switch {
	case getsSecondStart:
		if err := e.Stop(ctx, id, nil); err != nil {
			return 0, err
		}
	case !part.launchedAt.IsZero():
		return time.Since(part.launchedAt), nil
	case hasCompletedEarlier && l.p.Continues():
		return 0, nil
	}
	return 0, e.Start(ctx, id)
}
